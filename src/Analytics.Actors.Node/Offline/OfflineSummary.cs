using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Node.Offline;

/// <summary>
/// Counts the dead letters and the failed calls of an offline run, for the summary that every offline command prints on standard error. It keeps one
/// example per reason, so its size does not depend on the number of records.
/// </summary>
/// <param name="file">The name of the records' file, or null if the records come from Kafka.</param>
internal sealed class OfflineSummary(PipelineConfiguration pipeline, string? file)
{
    private const int FailureKindsMax = 20, ExampleLengthMax = 300;

    private readonly SortedDictionary<string, Tally> deadLetters = new(StringComparer.Ordinal);
    private readonly OrderedDictionary<(string Module, string Kind), Tally> failures = [];
    private readonly HashSet<string> called = new(StringComparer.Ordinal), recorded = new(StringComparer.Ordinal), applied = new(StringComparer.Ordinal);
    private RecordAddress current;
    private WarningsRaised? firstLate;
    private long lateSessions;

    /// <summary>The file line of the record that is being applied. Set it before each record, so that examples name the line instead of the offset.</summary>
    public long Line { get; set; }

    /// <summary>True if examples must not name the partitions and offsets that the records of files were given.</summary>
    public bool IsFromFiles { get; init; }

    public long DeadLetters => deadLetters.Values.Sum(tally => tally.Count);

    /// <summary>The dead letters by reason, each with the place and the detail of its first example.</summary>
    public IEnumerable<(string Reason, long Count, string Example)> DeadLettersByReason =>
        deadLetters.Select(entry => (entry.Key, entry.Value.Count, entry.Value.Example));

    /// <summary>Returns an observer that counts for this summary and passes everything on.</summary>
    public IOfflineObserver Watch(IOfflineObserver observer) => new CountingObserver(this, observer);

    /// <summary>Writes the late sessions, the failed calls and then the dead letters, by reason. Writes nothing if there are none.</summary>
    public void WriteTo(TextWriter error)
    {
        if (firstLate is not null)
        {
            error.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"Warning late-session: labels and scores lack a part of {lateSessions:N0} sessions, first at station {OneLine(firstLate.Station)}. "
                + $"Set \"lateness\" of {firstLate.Topic} to more than the longest session."));
        }

        foreach (var ((module, _), tally) in failures)
            error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"Failed calls of {module}: {tally.Count:N0}, first {tally.Example}"));
        if (deadLetters.Count > 0) error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"Dead letters: {DeadLetters:N0}"));
        foreach (var (reason, tally) in deadLetters.OrderByDescending(entry => entry.Value.Count))
            error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  {tally.Count:N0} {reason}, first {tally.Example}"));
    }

    /// <summary>Writes one line for each enabled module that was never called, with the cause.</summary>
    public void WriteUncalled(TextWriter error)
    {
        foreach (var module in pipeline.Modules.Values.Where(module => module.Enabled && !called.Contains(module.Name)))
            error.WriteLine($"Module {module.Name} was never called. {WhyUncalled(module)}");
    }

    private string WhyUncalled(ModuleConfiguration module)
    {
        var read = module.Topics.Where(topic => topic != module.OutputTopic).ToList();
        if (!read.Exists(HasData))
        {
            var rejected = read.FindAll(topic => recorded.Contains(SourceOf(topic)));
            return rejected.Count > 0 ? $"All records of {string.Join(", ", rejected)} were rejected or filtered out."
                : $"There are no records of its topics ({string.Join(", ", read)}).";
        }

        var missing = module.RequiredTopics.Where(topic => !HasData(topic)).ToList();
        if (module.OnIncomplete == IncompletePolicy.Wait && !module.IsCompleteWithout(missing.Count))
            return $"It waits for data of its required topics {string.Join(", ", missing)}. Add records of these topics.";
        if (module.TriggerTopics is { } triggers && module.IntervalMs is null && !triggers.Any(HasData))
            return $"There are no records of the topics that trigger it ({string.Join(", ", triggers)}).";
        return "No station had both a trigger and data of the required topics. The records may be too few to complete a period, a window or an interval.";
    }

    private bool HasData(string topic) => applied.Contains(SourceOf(topic));

    private string SourceOf(string topic) => pipeline.Topics[topic].SourceName;

    private void Count(ShardEvent happened)
    {
        switch (happened)
        {
            case EventApplied { Source.Topic: var topic }:
                applied.Add(topic);
                break;
            case OutputStored { Topic: var topic }:
                applied.Add(topic);
                break;
            case DeadLettered { DeadLetter: var deadLetter }:
                if (!deadLetters.TryGetValue(deadLetter.Reason.Code, out var tally))
                    deadLetters.Add(deadLetter.Reason.Code, tally = new Tally($"{PlaceOf(deadLetter)}: {OneLine(deadLetter.Reason.Detail)}"));
                tally.Count++;
                break;
            case WarningsRaised { Warnings.LateSessions: > 0 } raised:
                firstLate ??= raised;
                lateSessions += raised.Warnings.LateSessions;
                break;
            case CallEnded { IsFinal: true, Outcome: CallOutcomeKind.Error or CallOutcomeKind.Timeout } ended:
                CountFailure(ended);
                break;
            default:
                break;
        }
    }

    // The text after an exception's type often contains values, so only the type identifies the kind of failure.
    private void CountFailure(CallEnded ended)
    {
        called.Add(ended.Module);
        var key = (ended.Module, Kind: ended.Reason.Split(':', 2)[0]);
        if (failures.Count >= FailureKindsMax && !failures.ContainsKey(key)) key.Kind = "";
        if (!failures.TryGetValue(key, out var tally))
            failures.Add(key, tally = new Tally($"for station {OneLine(ended.Station)}: {OneLine(ended.Reason)}"));
        tally.Count++;
    }

    private string PlaceOf(DeadLetter deadLetter)
    {
        if (deadLetter.Reason.Code == DeadLetter.HandlerFailed) return $"for {deadLetter.Source.Topic}";
        if (deadLetter.Offset < 0) return $"for station {OneLine(deadLetter.Station)}";
        var address = new RecordAddress(new TopicPartition(deadLetter.Source.Topic, deadLetter.Source.Partition), deadLetter.Offset);
        // The dead letter of a view names the view, but has the partition and the offset of the source record.
        var source = pipeline.Topics.GetValueOrDefault(deadLetter.Source.Topic)?.SourceName ?? deadLetter.Source.Topic;
        var isCurrent = address == current || new RecordAddress(new TopicPartition(source, deadLetter.Source.Partition), deadLetter.Offset) == current;
        if (file is not null && Line > 0 && isCurrent) return string.Create(CultureInfo.InvariantCulture, $"at {file}:{Line}");
        if (!IsFromFiles) return $"at {address}";
        return isCurrent && Line > 0
            ? string.Create(CultureInfo.InvariantCulture, $"in line {Line} of one of the files")
            : string.Create(CultureInfo.InvariantCulture, $"in message {deadLetter.Offset + 1:N0} of the input");
    }

    // The text comes from records and modules, and must not control the terminal.
    private static string OneLine(string text) =>
        string.Concat(text.Take(ExampleLengthMax).Select(character => char.IsControl(character) ? ' ' : character))
            + (text.Length > ExampleLengthMax ? "..." : "");

    private sealed class Tally(string example)
    {
        public string Example => example;
        public long Count { get; set; }
    }

    private sealed class CountingObserver(OfflineSummary summary, IOfflineObserver inner) : IOfflineObserver
    {
        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
        {
            summary.called.Add(call.Module.Name);
            return inner.OnCall(runner, call);
        }

        public void OnRecord(in LogRecord record)
        {
            summary.current = new RecordAddress(record.Partition, record.Offset);
            summary.recorded.Add(record.Partition.Topic);
            inner.OnRecord(record);
        }

        public void OnEvent(OfflineRunner runner, ShardEvent happened)
        {
            summary.Count(happened);
            inner.OnEvent(runner, happened);
        }
    }
}
