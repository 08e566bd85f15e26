namespace Analytics.Actors.Core.Suspensions;

/// <summary>Tracks whether the current code of a module has worked, and whether a suspension is the fault of this code.</summary>
/// <remarks>Invariant: if a suspension began with earlier code or with weak evidence, the code is not blamed until its own probes have failed.</remarks>
internal sealed class CodeVerdict
{
    // Probes alternate between the oldest and the newest input, and either may be a bad record.
    private const int ProbesNeeded = 2;

    private int failedProbes;

    public bool IsReplacement { get; init; }
    public bool WasCalled { get; set; }
    public long Successes { get; private set; }
    public long Failures { get; set; }

    /// <summary>The error for which the code was suspended, or null. A success clears it.</summary>
    public string? Error { get; set; }

    public bool IsUnproven => IsReplacement && Successes == 0;

    public void Succeeded() => (Successes, Error, failedProbes) = (Successes + 1, null, 0);

    public void ProbeFailed(string error) => Error = ++failedProbes >= ProbesNeeded ? error : Error;
}

/// <summary>The <see cref="CodeVerdict"/> of one module or batch handler, and its counts since the node started.</summary>
/// <param name="RepeatedCalls">The attempts that have failed or were canceled, and whose calls stayed pending.</param>
internal readonly record struct CodeStatus(bool WasCalled, long Successes, long Failures, string? Error, long RepeatedCalls, long FailedCalls)
{
    public bool HasWorked => Successes > 0;
}
