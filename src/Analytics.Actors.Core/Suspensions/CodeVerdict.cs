namespace Analytics.Actors.Core.Suspensions;

/// <summary>Tracks whether the current code of a module has worked, and whether a suspension is the fault of this code.</summary>
/// <remarks>Invariant: code is not blamed for a suspension that began with earlier code, until its own probes have failed.</remarks>
internal sealed class CodeVerdict
{
    // Probes alternate between the oldest and the newest input, and either may be a bad record.
    private const int ProbesOfNewCode = 2;

    private int probesLeft;

    public bool WasCalled { get; set; }

    /// <summary>The successful calls and probes.</summary>
    public long Successes { get; private set; }

    /// <summary>The calls that have ended with a failure.</summary>
    public long Failures { get; set; }

    /// <summary>The error for which the code was suspended, or null. A success clears it.</summary>
    public string? Error { get; private set; }

    public void Replaced() => (WasCalled, Successes, Failures, Error, probesLeft) = (false, 0, 0, null, ProbesOfNewCode);

    public void Succeeded() => (Successes, Error) = (Successes + 1, null);

    /// <param name="isConfirmed">False if the control call may still show that the stations are at fault.</param>
    public void Suspended(string error, bool isConfirmed) => (Error, probesLeft) = (isConfirmed ? error : null, 1);

    public void ProbeFailed(string error)
    {
        if (--probesLeft <= 0) Error = error;
    }
}

/// <summary>What a node knows about the calls of one module or batch handler.</summary>
/// <param name="WasCalled">True if a shard has requested a call of the current code.</param>
/// <param name="Successes">The successful calls of the current code.</param>
/// <param name="Failures">The failed calls of the current code.</param>
/// <param name="Error">See <see cref="CodeVerdict.Error"/>.</param>
/// <param name="RepeatedCalls">The attempts that have failed or were canceled since the node started, and whose calls stayed pending.</param>
/// <param name="FailedCalls">The calls that have ended with a failure since the node started.</param>
internal readonly record struct CodeStatus(bool WasCalled, long Successes, long Failures, string? Error, long RepeatedCalls, long FailedCalls)
{
    public bool HasWorked => Successes > 0;
}
