namespace Analytics.Actors.Core.Modules;

/// <summary>The kind of outcome of a module call.</summary>
internal enum CallOutcomeKind
{
    Result,
    Nothing,
    Error,
    Timeout,

    /// <summary>The call returns to its queue, and the attempt does not count. The outcome has a reason only if the code has run and failed.</summary>
    Deferred,
}

internal static class CallOutcomeKinds
{
    /// <summary>Returns the name that metrics and the HTTP API use for this outcome.</summary>
    public static string Label(this CallOutcomeKind kind) => kind switch
    {
        CallOutcomeKind.Result => "result",
        CallOutcomeKind.Nothing => "nothing",
        CallOutcomeKind.Error => "error",
        _ => "timeout",
    };
}

/// <summary>The outcome of one attempt at a module call: a result, no result, an error or a timeout.</summary>
/// <param name="Json">The result object as UTF-8 JSON. Empty unless the outcome is a result.</param>
/// <param name="Reason">Why there is no result.</param>
internal readonly record struct CallOutcome(CallOutcomeKind Kind, ReadOnlyMemory<byte> Json, string Reason)
{
    /// <summary>How long the module's code ran, in microseconds. At most the call timeout.</summary>
    public long DurationUs { get; init; }

    /// <summary><see cref="DurationUs"/> in whole milliseconds.</summary>
    public long DurationMs { get => DurationUs / 1_000; init => DurationUs = value * 1_000; }

    /// <summary>The module's new private state as a JSON object. Empty if the state is unchanged.</summary>
    public ReadOnlyMemory<byte> State { get; init; }

    /// <summary>Null if the attempt has failed, or if the module takes no <see cref="CallContext"/>.</summary>
    public CallEffects? Effects { get; init; }

    /// <summary>The version of the code that produced the outcome, or null if it is unknown.</summary>
    public string? Version { get; init; }

    /// <summary>True for the error of a call whose code cannot be loaded.</summary>
    public bool IsUnloadable { get; init; }

    /// <summary>True for a success in an instance that other calls do not get. Such a success does not show that the shared instance works.</summary>
    public bool IsInconclusive { get; init; }

    public bool IsSuccess => Kind is CallOutcomeKind.Result or CallOutcomeKind.Nothing;

    /// <summary>The outcome of a call that was withdrawn before its code ran.</summary>
    public static CallOutcome Deferred { get; } = new(CallOutcomeKind.Deferred, default, "");

    /// <summary>The reason that is reported for an enabled module that has neither built-in code nor user code.</summary>
    public const string NoCode = "no-code";

    /// <summary>The reason why a batch handler without code cannot run.</summary>
    public const string NoHandler = "no batch handler is registered for the module. Register an IBatchHandler service, or set batch.handler to its code";

    /// <summary>The reason that is reported for a module that returned no result and gave no reason.</summary>
    public const string NoReason = "the module returned no result";

    /// <summary>The outcome for a module without code. It is "no result", because a result must not be invented and a retry would not help.</summary>
    public static CallOutcome WithoutCode { get; } = new(CallOutcomeKind.Nothing, default, NoCode);

    /// <summary>Returns the outcome of a call for which there is no code. A handler call fails, so that its results become a dead letter.</summary>
    public static CallOutcome WithoutCodeFor(ModuleCall call) =>
        call.Module.HandlerOf is null ? WithoutCode : new CallOutcome(CallOutcomeKind.Error, default, NoHandler);

    /// <summary>Validates a module's return value and converts it to an outcome. An invalid result or state becomes an error.</summary>
    public static CallOutcome Of(ModuleResult result)
    {
        if (ModuleResult.ValidateState(result.State.Span) is { } invalid) return new CallOutcome(CallOutcomeKind.Error, default, invalid);
        if (!result.IsNothing && ModuleResult.Validate(result.Json.Span) is { } problem) return new CallOutcome(CallOutcomeKind.Error, default, problem);
        return new CallOutcome(result.IsNothing ? CallOutcomeKind.Nothing : CallOutcomeKind.Result, result.Json, result.Reason ?? "")
        {
            State = result.State,
            Effects = result.Effects,
            Version = result.Version,
        };
    }
}
