using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>
/// The files of <c>--records</c> as one sequence of lines with their metadata and their virtual time. Opening reads and validates all
/// files, and keeps the lines in temporary files.
/// </summary>
internal sealed class RecordInput : IDisposable
{
    private const long YearMs = 366 * 86_400_000L;

    private readonly List<IDisposable> owned = [];
    private readonly List<IEnumerable<RecordedLine>> sources = [];
    private readonly Dictionary<string, FrameRecords> logs = new(StringComparer.Ordinal);
    private readonly List<ReceiptTimes> receipts = [];
    private readonly TopicGroups groups;
    private bool isSorted;

    // True if a file that is not a table begins with a record without a timestamp.
    private bool hasUntimedRecords;
    private long position;

    private RecordInput(TopicGroups groups) => this.groups = groups;

    /// <summary>The name of the only file, for messages. Null if there are several files.</summary>
    public string? Name { get; private set; }

    /// <summary>The number of lines and rows in the files.</summary>
    public long Count { get; private set; }

    /// <summary>True if a file does not say when its OCPP messages were received.</summary>
    public bool HasUntimedMessages { get; private set; }

    /// <summary>What the readers of OCPP messages have assumed and found.</summary>
    public IEnumerable<LogNotes> Notes => Logs.Select(log => log.Notes).Concat(receipts.Select(times => times.Notes));

    /// <summary>The time zones of the times of receipt that have no offset.</summary>
    public IEnumerable<ChosenZone> Zones => Logs.Select(log => log.Zone).Concat(receipts.Select(times => times.Zone)).OfType<ChosenZone>();

    /// <summary>The frames of the logs, for each topic.</summary>
    public IEnumerable<FrameRecords> Logs => logs.Values;

    /// <summary>The lines in processing order. They can be enumerated several times.</summary>
    public IEnumerable<RecordedLine> Lines
    {
        get
        {
            position = 0;
            foreach (var line in sources.Count == 1 && !isSorted ? sources[0] : Merge())
            {
                position++;
                yield return line;
            }
        }
    }

    /// <param name="files">Each entry is <c>FILE</c> or <c>TOPIC=FILE</c>.</param>
    /// <param name="first">The first file, if it is already open. A pipe cannot be opened twice. The entries must then be expanded.</param>
    /// <exception cref="BadArgumentsException">A file cannot be read. The message names the place and the cause.</exception>
    public static RecordInput Open(
        PipelineConfiguration pipeline, IReadOnlyList<string> files, FileSettings settings, InputFile? first = null)
    {
        var input = new RecordInput(pipeline.Groups);
        try
        {
            var paths = first is null ? Expand(files, settings) : files.Select(Split).ToList();
            foreach (var (topic, path) in paths)
            {
                using var file = first ?? InputFile.Open(path, settings.Encoding);
                first = null;
                input.Name = paths.Count == 1 ? file.Name : null;
                input.Add(pipeline, path, settings with { Topic = topic ?? settings.Topic }, file);
            }

            foreach (var log in input.logs.Values)
            {
                log.Complete();
                input.hasUntimedRecords |= !log.HasTimes;
                input.HasUntimedMessages |= !log.HasTimes;
                if (log.HasTimes) input.AddSorted(log.Records(), log.Count);
                else input.AddWithDefaults(pipeline, input.Name ?? log.Topic, settings, log.Records());
            }

            return input;
        }
        catch
        {
            input.Dispose();
            throw;
        }
    }

    /// <summary>Replaces each folder of logs with its files, and removes the rotations of a log that have no frames.</summary>
    public static List<(string? Topic, string Path)> Expand(IEnumerable<string> entries, FileSettings settings)
    {
        var files = entries.Select(Split)
            .SelectMany(entry => LogPaths.Expand(entry.Path, settings).Select(path => (entry.Topic, Path: path))).ToList();
        var kept = LogPaths.WithoutIdleRotations(files.ConvertAll(file => file.Path), settings).ToHashSet(StringComparer.Ordinal);
        return files.FindAll(file => kept.Contains(file.Path));
    }

    /// <summary>Splits <c>TOPIC=FILE</c>. An existing path, such as <c>day=1/rows.csv</c>, is never split.</summary>
    public static (string? Topic, string Path) Split(string entry) =>
        !Path.Exists(entry) && entry.Split('=', 2) is [{ Length: > 0 } topic, { Length: > 0 } path]
            && !topic.AsSpan().ContainsAny('/', '\\')
            ? (topic, path)
            : (null, entry);

    /// <summary>Returns the fraction of the lines that the latest enumeration has read.</summary>
    public double? Progress() => Count == 0 ? null : (double)position / Count;

    public void Dispose() => owned.Concat(logs.Values).ToList().ForEach(part => part.Dispose());

    private void Add(PipelineConfiguration pipeline, string path, FileSettings settings, InputFile file)
    {
        var format = file.Format(settings.Separator);
        if (format != FileFormat.Json && settings.Topic is { } topic && !pipeline.Topics.ContainsKey(topic)
            && !pipeline.Sources.ContainsKey(topic))
            throw new BadArgumentsException(
                $"{file.Name}: the pipeline has no topic {topic}. Its topics are {string.Join(", ", pipeline.Topics.Keys)}.");
        if (FileRecords.Read(pipeline, file, format, settings, logs) is not { } records)
        {
            using var text = RecordedLines.FromText(file.Text());
            using var parsed = new RecordSorter();
            Copy(new RecordedLines(path, settings.Topic).Read(text), parsed, $"{file.Name}: reading", settings);
            if (ListDocument.SplitSessions(pipeline, parsed.Read()) is not { } sessions)
            {
                ListDocument.WarnOfUndivided(pipeline, parsed.Read(), file.Name, settings.Error);
                using var timed = new RecordSorter();
                var times = FindReceipts(pipeline, file.Name, parsed.Read(), settings);
                times?.CopyTo(timed, sorts: false);
                AddWithDefaults(pipeline, path, settings, (times is null ? parsed : timed).Read());
                return;
            }

            var sorted = new RecordSorter();
            owned.Add(sorted);
            Copy(sessions, sorted, $"{file.Name}: sorting", settings, sorts: true);
            ListDocument.WarnOfUndivided(pipeline, sessions, file.Name, settings.Error);
            AddSorted(sorted.Read(), sorted.Count);
            return;
        }

        if (records is FrameRecords) return;
        owned.Add(records);
        if (records is TableRecords { Receipts: { } column }) receipts.Add(column);
        else HasUntimedMessages |= ReceiptTimes.ReaderOf(pipeline, records.Topic) is not null;
        if (records is TableRecords) AddSorted(records.Records(), records.Count);
        else AddWithDefaults(pipeline, path, settings, records.Records());
    }

    // Saved records have their own timestamps, and directives set the time themselves.
    private ReceiptTimes? FindReceipts(PipelineConfiguration pipeline, string file, IEnumerable<RecordedLine> lines, FileSettings settings)
    {
        if (!pipeline.Sources.Keys.Any(source => ReceiptTimes.ReaderOf(pipeline, source) is not null)) return null;
        var inferred = new Lazy<string?>(() => RecordDefaults.InferTopic(pipeline, lines.Where(line => line is { IsRecord: true, Topic: null })));
        if (lines.FirstOrDefault(line => line.IsRecord && ReaderOf(line) is not null) is not { TimestampMs: null } first) return null;
        var arePlain = lines.All(line => line is { IsRecord: true, TimestampMs: null, AgoMs: null } && line.Topic == first.Topic);
        var found = arePlain ? ReceiptTimes.Find(file, lines, ReaderOf(first)!.TimeZone ?? pipeline.TimeZone, settings) : null;
        if (found is null) HasUntimedMessages = true;
        else receipts.Add(found);
        return found;

        TopicConfiguration? ReaderOf(RecordedLine line) => ReceiptTimes.ReaderOf(pipeline, line.Topic ?? inferred.Value);
    }

    private void AddSorted(IEnumerable<RecordedLine> lines, long count)
    {
        sources.Add(HoldClock(lines));
        Count += count;
        isSorted = true;
    }

    private void AddWithDefaults(PipelineConfiguration pipeline, string path, FileSettings settings, IEnumerable<RecordedLine> lines)
    {
        var complete = new RecordSorter();
        owned.Add(complete);
        hasUntimedRecords |= lines.FirstOrDefault(line => line.IsRecord) is { TimestampMs: null };
        var sorts = settings.SortsByTime && !hasUntimedRecords;
        var isTimed = true;
        HashSet<long> twoTimes = [];
        lines = lines.Select(line =>
        {
            isTimed &= line is not { IsRecord: true, TimestampMs: null };
            if (twoTimes.Count < 2 && line.TimestampMs is { } timestamp) twoTimes.Add(timestamp);
            return line;
        });
        Copy(RecordDefaults.Apply(pipeline, path, lines), complete, $"{(path == "-" ? "standard input" : path)}: checking",
            settings, sorts);
        var timed = sorts ? HoldClock(complete.Read()) : RecordClock.Apply(pipeline, complete.Read(), DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        // If timestamps are missing or all the same, only the file can give the order.
        sources.Add(isTimed && twoTimes.Count > 1 ? TiedRecords.Sort(timed, groups) : timed);
        isSorted |= sorts;
        Count += complete.Count;
    }

    private static void Copy(IEnumerable<RecordedLine> lines, RecordSorter target, string action, FileSettings settings, bool sorts = false)
    {
        var progress = ProgressLine.ForStderr(settings.Error);
        var describe = () => string.Create(CultureInfo.InvariantCulture, $"{action} record {target.Count:N0}");
        try
        {
            foreach (var line in lines)
            {
                settings.Cancellation.ThrowIfCancellationRequested();
                target.Add(line, sorts ? line.VirtualTimeMs : 0);
                if (target.Count % 1024 == 0) progress.Report(describe);
            }
        }
        finally
        {
            progress.Clear();
        }
    }

    // Sorting puts a mistyped year last, where no later record can show that it is wrong. It must not fire the timers of all the years
    // between.
    public static IEnumerable<RecordedLine> HoldClock(IEnumerable<RecordedLine> rows)
    {
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var clockMs = RecordTimestamp.None;
        foreach (var row in rows)
        {
            var isAhead = clockMs != RecordTimestamp.None && row.VirtualTimeMs > Math.Max(nowMs, clockMs + YearMs);
            if (!isAhead) clockMs = row.VirtualTimeMs;
            yield return isAhead ? row with { ClockMs = clockMs } : row;
        }
    }

    // Each file keeps its order. Lines without a time come first, so a table of parameters precedes the measurements.
    private IEnumerable<RecordedLine> Merge()
    {
        var startMs = sources.Select(
            lines => lines.Select(line => (long?)line.VirtualTimeMs).FirstOrDefault(ms => ms != RecordTimestamp.None)).Min()
            ?? RecordDefaults.StartMs;
        Dictionary<TopicPartition, long> nextOffsets = [];
        var heads = new PriorityQueue<IEnumerator<RecordedLine>, (long ClockMs, int Rank, int File)>();
        for (var index = 0; index < sources.Count; index++) Advance(sources[index].GetEnumerator(), index);
        while (heads.TryDequeue(out var head, out var order))
        {
            var line = head.Current;
            if (line.IsRecord)
            {
                // Two files of one topic may use the same offsets.
                var partition = new TopicPartition(line.Topic!, line.Partition ?? 0);
                var offset = Math.Max(line.Offset ?? 0, nextOffsets.GetValueOrDefault(partition));
                nextOffsets[partition] = offset + 1;
                line = line with { Partition = partition.Partition, Offset = offset, TimestampMs = line.TimestampMs ?? startMs };
            }

            yield return line;
            Advance(head, order.File);
        }

        void Advance(IEnumerator<RecordedLine> lines, int file)
        {
            if (lines.MoveNext()) heads.Enqueue(lines, (lines.Current.VirtualTimeMs, RankOf(lines.Current), file));
            else lines.Dispose();
        }

        int RankOf(RecordedLine line) => line is { Topic: { } topic, TimestampMs: not null } && !hasUntimedRecords ? groups.RankOf(topic) : 0;
    }
}
