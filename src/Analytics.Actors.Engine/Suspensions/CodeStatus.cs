namespace Analytics.Actors.Engine.Suspensions;

/// <summary>The calls of the current code of one module or batch handler. The last two counts cover all code since the node started.</summary>
/// <param name="FirstRecordMs">The timestamp of the record of the code's first call, or null if it has not been called.</param>
/// <param name="RepeatedCalls">The attempts that have failed or were canceled, and whose calls stayed pending.</param>
internal readonly record struct CodeStatus(long? FirstRecordMs, long Successes, long Failures, long RepeatedCalls, long FailedCalls)
{
    public bool WasCalled => FirstRecordMs is not null;

    public bool HasWorked => Successes > 0;
}
