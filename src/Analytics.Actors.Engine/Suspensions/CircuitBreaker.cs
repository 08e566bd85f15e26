using static Analytics.Actors.Engine.Suspensions.CircuitEvent;
using static Analytics.Actors.Engine.Suspensions.CircuitState;

namespace Analytics.Actors.Engine.Suspensions;

/// <summary>The states of one module on one node, and all transitions. <see cref="SupervisedModule"/> raises the events.</summary>
/// <remarks><code>
///              Suspected               Tripped           ProbeStarted
///   Closed ---------------> Verifying ----------> Open ----------------> HalfOpen
///      |                                          ^  ^                      |
///      +----------------- Tripped ----------------+  +----- ProbeEnded -----+
///
///   any state --- Succeeded ---> Closed        Verifying, Open, HalfOpen --- EvidenceExpired ---> Closed
///   any state --- GaveUp ------> Disabled      Verifying, Disabled --------- CodeReplaced ------> Closed
/// </code></remarks>
internal static class CircuitBreaker
{
    public static CircuitState Next(CircuitState state, CircuitEvent happened) => (state, happened) switch
    {
        (_, Succeeded) => Closed,
        (_, GaveUp) => Disabled,
        (Closed, Suspected) => Verifying,
        (Closed or Verifying, Tripped) => Open,
        (Open, ProbeStarted) => HalfOpen,
        (HalfOpen, ProbeEnded) => Open,
        (Verifying or Open or HalfOpen, EvidenceExpired) => Closed,
        // The held calls wait until a probe shows that the new code works.
        (Open or HalfOpen, CodeReplaced) => Open,
        (_, CodeReplaced) => Closed,
        _ => throw new InvalidOperationException($"The event {happened} cannot occur in the circuit state {state}."),
    };
}

internal enum CircuitState
{
    /// <summary>Calls run. A final failure waits briefly, because it may be the first of an outage.</summary>
    Closed,

    /// <summary>Calls run, and failures wait while a successful call is repeated. That shows whether the module or the records are at fault.</summary>
    Verifying,

    /// <summary>The module is suspended. Its calls stay pending in their shards.</summary>
    Open,

    /// <summary>The module is suspended, and a probe is running.</summary>
    HalfOpen,

    /// <summary>Calls run, and failures become dead letters at once.</summary>
    Disabled,
}

internal enum CircuitEvent { Suspected, Tripped, ProbeStarted, ProbeEnded, Succeeded, EvidenceExpired, GaveUp, CodeReplaced }
