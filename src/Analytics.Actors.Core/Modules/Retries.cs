using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Core.Modules;

/// <summary>Decides whether a failed attempt is repeated, and when.</summary>
internal static class Retries
{
    private const int DoublingsMax = 10;

    public static bool IsRetried(ModuleConfiguration module, int attempt, in CallOutcome outcome) =>
        outcome.Kind == CallOutcomeKind.Error && attempt <= module.Retries;

    /// <summary>Returns the delay after a failed attempt.</summary>
    /// <param name="jitter">From 0 to 1. It adds up to half of the delay, so that the calls of a record do not reach a service together again.</param>
    public static long RetryDelayMs(ModuleConfiguration module, int attempt, double jitter)
    {
        var delayMs = module.RetryDelayMs << Math.Min(attempt - 1, DoublingsMax);
        // A vectorized group must stay together.
        return module.MaxStations > 0 ? delayMs : delayMs + (long)(delayMs * jitter / 2);
    }
}
