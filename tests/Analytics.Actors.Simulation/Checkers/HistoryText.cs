using Analytics.Actors.Core;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>Formats shard events as searchable lines for the simulation history.</summary>
internal static class HistoryText
{
    public static string Of(ShardEvent happened) => happened switch
    {
        EventApplied applied => $"{applied.Source} {applied.Place} applied to {(applied.Station.Length > 0 ? applied.Station : "all stations")}",
        DuplicateDropped repeated => $"{repeated.Source} {repeated.Place} is a repeat",
        CallEnded ended => $"{ended.Module} of {ended.Station}: {ended.Outcome} {ended.Reason}{(ended.IsFinal ? "" : ", tried again")}",
        BatchOpened opened => $"batch {opened.Module} {opened.BatchId} opened for {opened.Expected}",
        OutcomeAccepted accepted => $"batch {accepted.Module} {accepted.BatchId} answered by {accepted.Station}",
        BatchCompleted completed => $"batch {completed.Module} {completed.BatchId} complete with {completed.Results} of {completed.Expected} results",
        BatchTimedOut timedOut => $"batch {timedOut.Module} {timedOut.BatchId} at its deadline with {timedOut.Results} of {timedOut.Expected} results",
        OutcomeLate late => $"late answer of {late.Station} to batch {late.Module} {late.BatchId}",
        StationCommandExecuted executed => $"{executed.Command} of {executed.Station}, order {executed.Number}",
        TimerFired fired => $"timer {fired.Kind} of {fired.Entity}",
        DeadLettered rejected =>
            $"dead letter of {rejected.DeadLetter.Source} {rejected.DeadLetter.Offset}, {rejected.DeadLetter.Station}: {rejected.DeadLetter.Reason}",
        HandlerCallQueued queued => $"revision {queued.Revision} of batch {queued.Module} {queued.BatchId} waits for its handler",
        HandlerCallEnded ended =>
            $"{ended.Handler} of {ended.BatchId}, revision {ended.Revision}: {ended.Outcome} {ended.Reason}{(ended.IsFinal ? "" : ", retrying")}",
        Uploaded uploaded => $"{uploaded.Topic} {uploaded.Key} {System.Text.Encoding.UTF8.GetString(uploaded.Value.Span)}",
        _ => happened.ToString(),
    };
}
