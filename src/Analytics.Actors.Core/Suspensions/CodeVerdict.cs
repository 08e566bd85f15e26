namespace Analytics.Actors.Core.Suspensions;

/// <summary>Tracks whether the current code of a module has worked, and whether a suspension is the fault of this code.</summary>
/// <remarks>Invariant: code is not blamed for a suspension that began with earlier code, until its own probes have failed.</remarks>
internal sealed class CodeVerdict
{
    // Probes alternate between the oldest and the newest input, and either may be a bad record.
    private const int ProbesOfNewCode = 2;

    private int probesLeft;

    public bool WasCalled { get; set; }

    public bool HasWorked { get; private set; }

    /// <summary>The error for which the code was suspended, or null. A success clears it.</summary>
    public string? Failure { get; private set; }

    public void Replaced() => (WasCalled, HasWorked, Failure, probesLeft) = (false, false, null, ProbesOfNewCode);

    public void Succeeded() => (HasWorked, Failure) = (true, null);

    /// <param name="isConfirmed">False if the control call may still show that the stations are at fault.</param>
    public void Suspended(string error, bool isConfirmed) => (Failure, probesLeft) = (isConfirmed ? error : null, 1);

    public void ProbeFailed(string error)
    {
        if (--probesLeft <= 0) Failure = error;
    }
}

/// <summary>What a node knows about the calls of one module or batch handler.</summary>
/// <param name="HasWorked">See <see cref="CodeVerdict.HasWorked"/>.</param>
/// <param name="Failure">See <see cref="CodeVerdict.Failure"/>.</param>
/// <param name="RepeatedCalls">The attempts that have failed or were canceled since the node started, and whose calls stayed pending.</param>
/// <param name="FailedCalls">The calls that have ended with a failure since the node started.</param>
internal readonly record struct CodeStatus(bool HasWorked, string? Failure, long RepeatedCalls, long FailedCalls)
{
    /// <summary>True if a shard has requested a call of the current code.</summary>
    public bool WasCalled { get; init; }

    /// <summary>The calls that have succeeded since the node started.</summary>
    public long SucceededCalls { get; init; }
}
