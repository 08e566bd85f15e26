using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>The final outcome of a module call.</summary>
/// <param name="Result">Empty unless the outcome is a result.</param>
internal readonly record struct EndedCall(long AtMs, Outcome Outcome, string Reason, ReadOnlyMemory<byte> Result = default)
{
    /// <param name="isTooLarge">True if the result fits into no record, so that its batch receives an error.</param>
    public static EndedCall Of(in CallOutcome outcome, bool isTooLarge, long nowMs) => outcome.Kind switch
    {
        CallOutcomeKind.Result when isTooLarge => new(nowMs, Outcome.Error, "the result exceeds maxRecordBytes"),
        CallOutcomeKind.Result => new(nowMs, Outcome.Result, "", outcome.Json),
        CallOutcomeKind.Nothing => new(nowMs, Outcome.Nothing, outcome.Reason.Length > 0 ? outcome.Reason : CallOutcome.NoReason),
        _ => new(nowMs, Outcome.Error, outcome.Reason),
    };
}
