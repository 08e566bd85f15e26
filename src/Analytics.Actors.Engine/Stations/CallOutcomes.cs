using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations.Tables;

namespace Analytics.Actors.Engine.Stations;

/// <summary>
/// Delivers the outcome of a call exactly once to each batch that waits for it. If no batch waits, a result is produced as a single record.
/// </summary>
internal static class CallOutcomes
{
    /// <returns>The origin of the output record if the result was produced without a batch; otherwise null.</returns>
    public static Origin? Report(Station station, ModuleConfiguration module, Trigger trigger, in CallOutcome outcome, long nowMs)
    {
        var isAlone = trigger.Batches.Count == 0;
        switch (outcome.Kind)
        {
            case CallOutcomeKind.Result:
                var startMs = StationForecast.StartOf(module, trigger);
                var provenance = new Provenance(
                    outcome.Version, station.Context.Outcomes.PipelineVersion, trigger.RecordMs) { ForecastStartMs = startMs };
                var alone = isAlone ? station.Context.Outputs.UploadSingle(
                    module, station.Id,
                    UploadWriter.Single(station.Id, module.Name, outcome.Json, trigger.Span, provenance, nowMs),
                    trigger.Span is { } span ? $"{module.Name}:{span.Start}" : "", UploadVersion.Of(provenance), nowMs, trigger.Traces) : null;
                // The call may have started before its last row was deleted.
                if (isAlone) ObsoleteResults.Delete(station, module, nowMs);
                Report(station, trigger, Outcome.Result, outcome.Json, "", nowMs, outcome.DurationUs, outcome.Version, startMs);
                return alone;
            case CallOutcomeKind.Nothing:
                var reason = outcome.Reason.Length > 0 ? outcome.Reason : CallOutcome.NoReason;
                Report(station, trigger, Outcome.Nothing, default, reason, nowMs, outcome.DurationUs);
                return null;
            default:
                Report(station, trigger, Outcome.Error, default, outcome.Reason, nowMs, outcome.DurationUs);
                return null;
        }
    }

    public static void ReportNoResult(Station station, Trigger trigger, string reason, long nowMs) =>
        Report(station, trigger, Outcome.Nothing, default, reason, nowMs, 0);

    /// <summary>Reports to a batch that the station has no result, with the reason.</summary>
    public static void ReportNoResult(Station station, string module, in PendingBatch pending, string reason, long nowMs) =>
        station.Context.Outcomes.Route(station.Id, module, pending, Outcome.Nothing, default, reason, 0, nowMs);

    /// <summary>Reports no result to every batch of a station event.</summary>
    public static void ReportNoResult(OutcomeRouter outcomes, string station, in StationEvent stationEvent, string reason, long nowMs)
    {
        foreach (var batch in stationEvent.Batches.Span)
            outcomes.Route(station, batch.Module, stationEvent.Pending(batch), Outcome.Nothing, default, reason, 0, nowMs);
    }

    private static void Report(
        Station station, Trigger trigger, Outcome outcome, ReadOnlyMemory<byte> result, string reason, long nowMs, long tookUs,
        string? version = null,
        long? forecastStartMs = null)
    {
        var outputs = station.Context.Outputs;
        var outcomes = station.Context.Outcomes;
        CompletedCall? call = trigger is { Attempts: > 0, Captured: { } input }
            ? new CompletedCall(trigger.BeganMs, tookUs, input.Without) : null;
        foreach (var pending in trigger.Batches)
        {
            outcomes.Linger.CallEnded(trigger.Module, pending, nowMs);
            outcomes.Route(
                station.Id, trigger.Module, pending, outcome, result, reason, trigger.Attempts, nowMs, call, version, forecastStartMs,
                trigger.Times?.SlowestMs ?? 0);
        }

        if (trigger.Batches.Count == 0)
            outputs.Recent.Add(new RecentOutcome(nowMs, station.Id, trigger.Module, "", outcome, reason, trigger.Attempts, call));
    }
}
