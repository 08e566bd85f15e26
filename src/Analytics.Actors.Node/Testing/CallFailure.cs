namespace Analytics.Actors.Node.Testing;

/// <summary>A call of a <see cref="PipelineRun"/> that has timed out, or has failed in its last attempt.</summary>
public sealed class CallFailure
{
    internal CallFailure(string module, string station, string reason, Exception? exception)
    {
        Module = module;
        Station = station;
        Reason = reason;
        Exception = exception;
    }

    /// <summary>Gets the name of the module, or <c>MODULE.handler</c> for its batch handler.</summary>
    public string Module { get; }

    /// <summary>Gets the station id, or the batch id for a batch handler.</summary>
    public string Station { get; }

    /// <summary>Gets the error as a dead letter has it, with the inner exceptions.</summary>
    public string Reason { get; }

    /// <summary>Gets what the code threw. Null if the call timed out, or returned an invalid result or state.</summary>
    public Exception? Exception { get; }

    /// <inheritdoc />
    public override string ToString() => $"A call of {Module} for {Station} failed: {Reason}";
}
