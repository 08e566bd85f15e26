using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks module calls for event-time windows. Each applied entry must be in the latest call for the window that contains its time, or be a dead
/// letter because it was late. No window revision occurs twice, and each result is sent once. The checker reads station activity from committed
/// events and the entries from the log.
/// </summary>
internal sealed class EventTimeChecker(Cluster cluster)
{
    // If windows accept corrections for this long, no entry of a run can be too late.
    private const long WholeRunMs = 60_000;

    private readonly Dictionary<(string Station, string Module), Gathered> all = [];
    private readonly Dictionary<(string Station, string Value), int> deadLetters = [];
    private readonly Dictionary<ShardId, long> versions = [];
    private readonly HashSet<string> paused = [];
    private int shards = cluster.Store.FirstShards;

    public void Verify(bool isAtRest, Action<Finding> report)
    {
        if (!Workload.HasReadings(cluster.Settings)) return;
        foreach (var entry in cluster.Store.Timeline)
        {
            if (entry is Resharded changed)
            {
                shards = changed.Shards;
                versions.Clear();
            }
            else if (entry is Committed committed) Walk(committed, report);
        }

        foreach (var ((station, module), gathered) in all) CheckOnce(station, module, gathered, report);
        if (isAtRest) CheckAll(report);
    }

    private void Walk(Committed committed, Action<Finding> report)
    {
        var version = cluster.Checkers.Versions[(committed.Shard, committed.Epoch)];
        var modules = Workload.GatheringIn(cluster.Settings.Pipeline, version).ToList();
        if (versions.GetValueOrDefault(committed.Shard) != version) Remove(committed.Shard, modules);
        versions[committed.Shard] = version;
        List<string> results = [];
        foreach (var happened in committed.Events)
        {
            switch (happened)
            {
                case EventApplied { IsRemoval: false } applied:
                    Apply(applied, modules, report);
                    break;
                case DeadLettered { DeadLetter: { Reason.Code: "late-entry" } deadLetter }:
                    Reject(deadLetter, report);
                    break;
                case DeadLettered { DeadLetter: { Reason.Code: "call-failed" } deadLetter }:
                    GiveUp(deadLetter);
                    break;
                case CallEnded { Span: { } span, IsFinal: true } ended:
                    var saw = End(committed, ended, span, report);
                    if (ended.Outcome == CallOutcomeKind.Result) results.Add($"{ended.Module} {ended.Station} {span.Start} {span.Revision} {saw}");
                    break;
                case StationCommandExecuted { Command: not StationCommand.ResetState } command:
                    ApplyCommand(command);
                    break;
            }
        }

        var sent = committed.Checkpoint.OutboxAdded.Where(entry => entry.Destination.Topic is "MODULE-OUTPUT-TALLY" or "MODULE-OUTPUT-REVISE"
            or "MODULE-OUTPUT-BOTH").Select(entry => DescribeUpload(entry.Value)).ToList();
        if (!sent.Order(StringComparer.Ordinal).SequenceEqual(results.Order(StringComparer.Ordinal)))
            report(new Finding(
                $"shard {committed.Shard}, checkpoint {committed.Checkpoint.Number}: it sends the results {string.Join(", ", sent)} of windows, its calls "
                    + $"gave {string.Join(", ", results)}", $"shard {committed.Shard}"));
    }

    // If a version lacks a module, the module's collected entries may be lost, or may be used by a later version that has the module.
    private void Remove(ShardId shard, List<ModuleConfiguration> modules)
    {
        foreach (var ((station, module), gathered) in all)
        {
            if (Murmur2.Partition(station, shards) == shard.Value && !modules.Exists(there => there.Name == module)) gathered.Excuse();
        }
    }

    private void Apply(EventApplied applied, List<ModuleConfiguration> modules, Action<Finding> report)
    {
        foreach (var module in modules.Where(module => module.SpanTopics.Contains(applied.Source.Topic)))
        {
            var gathered = Of(applied.Station, module.Name);
            gathered.NewestBefore = gathered.Newest;
            foreach (var entry in EntriesOf(applied.Source, applied.Place.Offset, applied.Source.Topic == Workload.Readings ? null : applied.Place.Index))
            {
                gathered.Entries[entry.Value] = entry;
                entry.IsExcused = paused.Contains(applied.Station);
                if (!(gathered.Newest?.TimeMs >= entry.TimeMs)) gathered.Newest = entry;
                var wasCalled = cluster.Store.Version == 1 && gathered.Calls.ContainsKey(entry.TimeMs - (entry.TimeMs % module.Span!.LengthMs));
                if (wasCalled && !MayBeLate(applied.Station, applied.Source, entry))
                    report(new Finding($"{module.Name} of {applied.Station} was called without {entry.Value}, which was sent in time", applied.Station));
            }
        }
    }

    private string End(Committed committed, CallEnded ended, EventSpan span, Action<Finding> report)
    {
        void Wrong(string text) =>
            report(new Finding($"{ended.Module} of {ended.Station}, window {span.Start} to {span.End}, revision {span.Revision}: {text}", ended.Station));
        var gathered = Of(ended.Station, ended.Module);
        var (saw, values) = cluster.Checkers.Seen[(committed.Shard, committed.Epoch, ended.Trigger)];
        if (!gathered.Calls.TryGetValue(span.StartMs, out var revisions)) gathered.Calls.Add(span.StartMs, revisions = []);
        if (!revisions.TryAdd(span.Revision, values))
            Wrong($"it was called twice, with {string.Join(" ", revisions[span.Revision])} and with {string.Join(" ", values)}");
        var lengthMs = cluster.Settings.Pipeline.Modules.GetValueOrDefault(ended.Module)?.Span?.LengthMs ?? 0;
        // If versions differ in window length, a window may be cut short by its neighbors.
        if (cluster.Store.Version == 1 && (span.StartMs % lengthMs != 0 || span.EndMs != span.StartMs + lengthMs)) Wrong($"it is to have {lengthMs} ms");
        Entry? before = null;
        foreach (var value in values)
        {
            if (!gathered.Entries.TryGetValue(value, out var entry))
            {
                Wrong($"it saw {value}, which was not applied to the station");
                continue;
            }

            if (entry.TimeMs < span.StartMs || entry.TimeMs >= span.EndMs)
                Wrong($"it saw {value}, whose time is {entry.TimeMs - span.StartMs} ms after the start");
            if (entry.Topic == before?.Topic && entry.TimeMs < before.TimeMs)
                Wrong($"it saw {string.Join(" ", values)}, which are not in the order of their times");
            before = entry;
        }

        return saw;
    }

    private bool IsForwarded(string station, SourcePartition source) =>
        cluster.Settings.ReaderOf(new TopicPartition(source.Topic, source.Partition)) is { } reader
        && reader.Value != Murmur2.Partition(station, cluster.Settings.ShardCount);

    // Each dead letter means that one module did not receive the entry.
    private void Reject(DeadLetter deadLetter, Action<Finding> report)
    {
        if (deadLetter.Form == RejectedForm.Items)
        {
            foreach (var item in RejectedItems.Of(deadLetter)) Reject(item, report);
            return;
        }

        var entry = EntriesOf(deadLetter.Source, deadLetter.Offset, deadLetter.Index).Single();
        var key = (deadLetter.Station, entry.Value);
        deadLetters[key] = deadLetters.GetValueOrDefault(key) + 1;
        if (MayBeLate(deadLetter.Station, deadLetter.Source, entry)) return;
        report(new Finding($"{entry.Value} of {deadLetter.Station} is a dead letter, and was sent before its window was over: {deadLetter.Reason.Detail}",
            deadLetter.Station));
    }

    // The window may have closed under an earlier version. Also, an entry that another shard forwards may arrive after an outage.
    private bool MayBeLate(string station, SourcePartition source, Entry entry) => !cluster.HasExactClocks || IsForwarded(station, source)
        || Enumerable.Range(1, 2).SelectMany(version => Workload.GatheringIn(cluster.Settings.Pipeline, version))
            .Any(module => module.SpanTopics.Contains(source.Topic) && IsLate(station, module, entry));

    // An entry is late if a newer entry, or the time that passed between the newest entry and this one, has closed its window.
    private bool IsLate(string station, ModuleConfiguration module, Entry entry)
    {
        var span = module.Span!;
        var overMs = entry.TimeMs - (entry.TimeMs % span.LengthMs) + span.LengthMs + span.LatenessMs;
        return Of(station, module.Name).NewestBefore is { } newest && newest.TimeMs + Math.Max(0, entry.SentMs - newest.SentMs) >= overMs;
    }

    // Handles a call that was given up because the process terminated during every attempt.
    private void GiveUp(DeadLetter deadLetter)
    {
        foreach (var ((station, module), gathered) in all)
        {
            if (station == deadLetter.Station && deadLetter.Reason.Detail.StartsWith(module + ": the process terminated", StringComparison.Ordinal))
                gathered.Excuse();
        }
    }

    private void ApplyCommand(StationCommandExecuted command)
    {
        if (command.Command == StationCommand.Pause) paused.Add(command.Station);
        else paused.Remove(command.Station);
        if (command.Command == StationCommand.Resume) return;
        foreach (var ((station, _), gathered) in all)
        {
            if (station != command.Station) continue;
            gathered.Excuse();
            if (command.Command == StationCommand.Forget) gathered.Forget();
        }
    }

    private static void CheckOnce(string station, string module, Gathered gathered, Action<Finding> report)
    {
        foreach (var (startMs, revisions) in gathered.Calls)
        {
            foreach (var value in revisions[revisions.Keys.Max()])
            {
                if (!gathered.Entries.TryGetValue(value, out var entry)) continue;
                if (entry.IsReported)
                    report(new Finding($"{module} of {station}: {value} is in the results of two windows, {new EventSpan(startMs, 0, 0).Start} is one",
                        station));
                entry.IsReported = true;
            }
        }
    }

    private void CheckAll(Action<Finding> report)
    {
        var missing = all.SelectMany(gathered => gathered.Value.Entries.Values.Where(entry => !entry.IsReported)
            .Select(entry => (gathered.Key.Station, gathered.Key.Module, Entry: entry)))
            .ToLookup(missing => (missing.Station, missing.Entry.Value));
        foreach (var entry in missing)
        {
            var unexplained = entry.Where(one => !one.Entry.IsExcused).Select(one => one.Module).ToList();
            var rejected = deadLetters.GetValueOrDefault(entry.Key);
            if (unexplained.Count > rejected)
                report(new Finding(
                    $"{entry.Key.Value} of {entry.Key.Station} reached no call of {string.Join(" and ", unexplained)}, and {rejected} dead letters tell of it",
                    entry.Key.Station));
            if (rejected > entry.Count())
                report(new Finding($"{rejected} dead letters tell of {entry.Key.Value} of {entry.Key.Station}, which {entry.Count()} modules have not got",
                    entry.Key.Station));
            foreach (var module in unexplained.Where(module => cluster.Settings.Pipeline.Modules.GetValueOrDefault(module)?.Span?.CorrectionMs >= WholeRunMs))
                report(new Finding($"{entry.Key.Value} of {entry.Key.Station} is a dead letter, and {module} is to be called again for what is late",
                    entry.Key.Station));
        }

        foreach (var ((station, value), count) in deadLetters.Where(deadLetter => !missing.Contains(deadLetter.Key)))
            report(new Finding($"{count} dead letters tell of {value} of {station}, which all modules have got", station));
    }

    private Gathered Of(string station, string module)
    {
        if (!all.TryGetValue((station, module), out var gathered)) all.Add((station, module), gathered = new Gathered());
        return gathered;
    }

    private List<Entry> EntriesOf(SourcePartition source, long offset, int? index)
    {
        if (source.Topic is not (Workload.Readings or Workload.Meters)) return [];
        var record = cluster.Log.AllRecords(new TopicPartition(source.Topic, source.Partition))[(int)offset];
        using var read = JsonDocument.Parse(record.Value);
        return
        [
            .. read.RootElement.EnumerateArray().Where((_, at) => index is null || index == at).Select(item => new Entry(
                source.Topic,
                item.GetProperty(source.Topic == Workload.Readings ? "reading" : "value").GetString()!,
                item.TryGetProperty("at", out var at) ? new DateTimeOffset(at.GetDateTime()).ToUnixTimeMilliseconds() : record.TimestampMs,
                record.TimestampMs)),
        ];
    }

    private static string DescribeUpload(byte[] upload)
    {
        using var read = JsonDocument.Parse(upload);
        var (root, module) = (read.RootElement, read.RootElement.GetProperty("module").GetString()!);
        var saw = root.GetProperty("output").TryGetProperty(module + "_saw", out var reported) ? reported.GetString() : "nothing of its own";
        return root.TryGetProperty("window", out var window)
            ? $"{module} {root.GetProperty("station_id")} {window.GetProperty("start")} {window.GetProperty("revision")} {saw}"
            : $"{module} without a window: {saw}";
    }

    /// <summary>One entry of a station, tracked for one module.</summary>
    /// <param name="SentMs">When the producer sent the entry. The producer buffers entries while the brokers are down.</param>
    private sealed record Entry(string Topic, string Value, long TimeMs, long SentMs)
    {
        public bool IsReported { get; set; }

        /// <summary>True if a station command, a version without the module, or a call that killed its process may have removed the entry.</summary>
        public bool IsExcused { get; set; }
    }

    private sealed class Gathered
    {
        public Dictionary<string, Entry> Entries { get; } = [];
        public Entry? Newest { get; set; }

        /// <summary>The newest entry before the last applied station event.</summary>
        public Entry? NewestBefore { get; set; }

        /// <summary>The entries that the module received, by window start and revision.</summary>
        public Dictionary<long, Dictionary<int, IReadOnlyList<string>>> Calls { get; } = [];

        /// <summary>Resets the tracking after the station was forgotten.</summary>
        public void Forget()
        {
            Newest = null;
            Calls.Clear();
        }

        public void Excuse()
        {
            foreach (var entry in Entries.Values) entry.IsExcused = true;
        }
    }
}
