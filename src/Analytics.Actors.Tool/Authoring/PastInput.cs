using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Pipeline.History;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.Terminal;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>Finds the input of one past call in an offline run: the call of a batch, or else the last call.</summary>
/// <param name="station">Null selects any station.</param>
/// <param name="batch">Null selects the last call.</param>
internal sealed class PastInput(
    PipelineConfiguration pipeline, ModuleConfiguration module, string? station, PastBatch? batch, PastCalls calls)
    : IOfflineObserver
{
    // A record's calls have long ended by then, even if they waited for dependencies.
    private const long RecordWaitMs = 3_600_000;
    private const int StationsMax = 10_000;

    private readonly HashSet<string> stations = new(StringComparer.Ordinal), manualModules = new(StringComparer.Ordinal);
    private IOfflineObserver? trace;
    private ModuleInput? latest, found;
    private string? whyNotCalled;
    private long endMs = long.MaxValue;
    private bool isClosed, hasReachedRecord;

    /// <summary>Runs the records and returns the input.</summary>
    /// <exception cref="BadArgumentsException">The records cause no such call.</exception>
    public ModuleInput Find(PastRecords past, TextWriter error, CancellationToken cancellation)
    {
        OfflineRun.Run(past with { Lines = Lines(past.Lines) }, this, error, cancellation);
        if (manualModules.Count == 0) return found ?? throw NotFound();

        // Only a trace lets calls wait for the "answer" lines of a file.
        manualModules.UnionWith(past.Lines.Select(ManualModuleOf).OfType<string>());
        found = null;
        latest = null;
        whyNotCalled = null;
        isClosed = false;
        TraceFile.RunTimed(pipeline, new Dictionary<string, IModule>(), past.File ?? "records", past.Lines, TextWriter.Null,
            settleMs: OfflineRunner.SettleMs, decorate: inner =>
            {
                trace = inner;
                return this;
            }, cancellation: cancellation);
        return found ?? throw NotFound();
    }

    public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
    {
        if (isClosed) return PastCalls.Skipped;
        var isWanted = call.Module.Name == module.Name;
        if (isWanted) Note(call.Input);
        // The dependencies of other stations do not run, so only their calls show these stations.
        var isOtherStation = station is not null && call.Input.Station != station;
        if (batch is null && isOtherStation && stations.Count < StationsMax) stations.Add(call.Input.Station);
        return trace is not null && manualModules.Contains(call.Module.Name) ? trace.OnCall(runner, call)
            : isWanted && !calls.IsCalledInLeadIn(module.Name) ? PastCalls.Skipped
            : calls.Run(call);
    }

    public void OnRecord(in LogRecord record) => hasReachedRecord |= batch?.Record == new RecordAddress(record.Partition, record.Offset);

    public void OnEvent(OfflineRunner runner, ShardEvent shardEvent)
    {
        if (isClosed || batch is not { IsFoundByTime: false } || shardEvent is not LocalOutcomeReported { Message: var outcome }) return;
        if (outcome.Module != module.Name || outcome.BatchId != batch.Id) return;
        if (stations.Count < StationsMax) stations.Add(outcome.Station);
        if (outcome.Station != station) return;
        // The outcome belongs to the station's latest call, which may have served several batches.
        if (outcome.Attempt > 0)
            Found(latest!, outcome.HasWindowStartMs ? LeadIn.BatchSpanMs(module) + module.Batch.RetentionMs : null);
        else whyNotCalled = outcome.Reason;
    }

    private static string? ManualModuleOf(RecordedLine line) =>
        line.Outcome is not { } outcome ? null
        : outcome.ValueKind == System.Text.Json.JsonValueKind.Object && outcome.TryGetProperty("module", out var name)
        ? name.ToString() : "";

    private void Note(ModuleInput input)
    {
        var isOfWindow = input.Span is { } span && batch?.Id == $"{module.Name}:{span.Start}";
        if ((batch is null || isOfWindow) && stations.Count < StationsMax) stations.Add(input.Station);
        if (input.Station != (station ?? input.Station)) return;
        latest = input;
        if (batch is null) found = input;
        else if (isOfWindow) Found(input, module.Span!.CorrectionMs);
        else if (batch.IsFoundByTime && input.TimeMs >= batch.TimeMs) Found(input, null);
    }

    // A later call replaces the result of a window, so the search continues for as long as one can follow.
    private void Found(ModuleInput input, long? replaceableMs)
    {
        found = input;
        isClosed = replaceableMs is null;
        endMs = Math.Min(endMs, input.TimeMs + (replaceableMs ?? 0));
    }

    private IEnumerable<RecordedLine> Lines(IEnumerable<RecordedLine> lines)
    {
        foreach (var line in lines)
        {
            if (ManualModuleOf(line) is { } name) manualModules.Add(name);
            isClosed |= manualModules.Count > 0 || line.VirtualTimeMs > endMs;
            if (isClosed) yield break;
            yield return line;
            if (hasReachedRecord) endMs = Math.Min(endMs, line.VirtualTimeMs + RecordWaitMs);
            hasReachedRecord = false;
        }

        yield return new RecordedLine(0, null, null) { AdvanceMs = OfflineRunner.SettleMs };
        // The records may end before their first period does.
        if (found is null
            && pipeline.Topics.Values.Where(topic => topic.Grid is { IsSampled: true }).Max(topic => topic.PeriodMs) is { } periodMs)
            yield return new RecordedLine(0, null, null) { AdvanceMs = periodMs };
        isClosed = true;
    }

    private BadArgumentsException NotFound()
    {
        if (batch is null)
        {
            return new BadArgumentsException(stations.Count == 0
                ? $"These records do not trigger {module.Name}, which reads {string.Join(", ", module.Topics)}. "
                    + "Run \"analytics trace\" to see how they are processed."
                : $"These records do not trigger {module.Name} for station {station}.{NameHint.DidYouMean(station!, stations)}");
        }

        var named = string.Join(", ", stations.Order(StringComparer.Ordinal).Take(10).Select(id => Visible(id)))
            + (stations.Count > 10 ? ", ..." : "");
        return PastBatch.Refused(batch.Id,
            whyNotCalled is not null
                ? $"Station {Visible(station!)} is in this batch, but {module.Name} was not called for it: {Visible(whyNotCalled)}"
            : stations.Count > 0 ? $"Station {Visible(station!)} is not in this batch. Its stations are {named}."
            : $"The records open no such batch of {module.Name}. The record may be a dead letter, its topic may not trigger the module, or retention may "
                + "have removed it.");
    }
}
