using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>A suggested topic declaration that has been tested against its sample records.</summary>
/// <param name="Text">The entry for the pipeline file.</param>
/// <param name="Inputs">The module inputs of a few stations after the last record.</param>
internal sealed record SuggestedTopic(string Text, IReadOnlyList<ModuleInput> Inputs)
{
    private const int Indent = 4, StationsMax = 3, TriedBytesMax = 4 * 1024 * 1024;
    private const string Module = "window";

    /// <param name="clock">The pipeline's.</param>
    public static SuggestedTopic Of(string topic, IReadOnlyList<RecordedLine> records, LocalClock clock)
    {
        var sample = new Sample(records);
        if (!sample.HasObjects) throw new BadArgumentsException($"{topic}: {ExplainNoObjects(sample)}");
        var declaration = TopicSuggestion.Of(topic, sample, clock);
        // What counts for all stations calls no module, and has no window of one.
        var pipeline = Pipeline(declaration.Write(Indent), topic, clock, hasWindows: !declaration.Has("scope"));
        var last = new LastInputs();
        using var letters = new DeadLetters();
        TraceFile.Run(pipeline, new Dictionary<string, IModule> { [Module] = last }, topic, Newest(sample.Records, topic), letters, settleMs: 60_000);
        declaration.Remark(DescribeUsable(pipeline.Topics[topic], sample, letters.OfRecords));
        return new SuggestedTopic(declaration.Write(Indent), [.. last.ByStation.Values.Take(StationsMax)]);
    }

    /// <summary>A pipeline of this one topic, and a module that reads it.</summary>
    private static PipelineConfiguration Pipeline(string declaration, string topic, LocalClock clock, bool hasWindows)
    {
        var module = hasWindows ? $$""" "{{Module}}": { "topics": [{{Declaration.Text(topic)}}], "batch": "none" } """ : "";
        var text = $$"""
            { "topics": {
            {{declaration}} },
              "modules": { {{module}} } }
            """;
        var reading = PipelineReader.Read(Encoding.UTF8.GetBytes(text), "the suggested topic");
        return reading.Configuration is { } pipeline
            ? pipeline with { TimeZone = clock }
            : throw new InvalidOperationException($"{string.Join('\n', reading.Problems)}\n{declaration}");
    }

    private static string ExplainNoObjects(Sample sample)
    {
        var split = new SplitRecord();
        RecordSplitter.Split(Sample.DefaultTopic, sample.Records[0].Value, split);
        return $"none of the {sample.Records.Count:#,0} sampled records contains a JSON object"
            + (split.Rejected is [var first, ..] ? $". The first record was rejected: {first.Reason}" : "");
    }

    // Reports how many records are usable with this declaration, and why the others are not.
    private static string DescribeUsable(TopicConfiguration topic, Sample sample, ILookup<int, string> letters)
    {
        var split = new SplitRecord();
        var rejected = new SortedDictionary<string, int>(StringComparer.Ordinal);
        var usable = 0;
        for (var at = 0; at < sample.Records.Count; at++)
        {
            RecordSplitter.Split(topic, sample.Records[at].Value, split, key: sample.Records[at].Key);
            // Those of the record itself, and those that its window refuses.
            if (split.Events.Count > 0 && letters[at].Count() - split.Rejected.Count < split.Items.Count) usable++;
            foreach (var reason in split.Rejected.Select(item => item.Reason.Code).Union(letters[at]))
                rejected[reason] = rejected.GetValueOrDefault(reason) + 1;
        }

        return string.Create(CultureInfo.InvariantCulture, $"This declaration accepts {usable:#,0} of {sample.Records.Count:#,0} sampled records")
            + string.Concat(rejected.Select(reason => string.Create(CultureInfo.InvariantCulture, $"; {reason.Value:#,0} with reason {reason.Key}"))) + ".";
    }

    private static List<RecordedLine> Newest(IReadOnlyList<RecordedLine> records, string topic)
    {
        var (from, bytes) = (records.Count, 0L);
        while (from > 0 && (bytes += records[from - 1].Value?.Length ?? 0) < TriedBytesMax) from--;
        return [.. records.Index().Skip(from).Select(record => record.Item with { Topic = topic, Partition = 0, Offset = record.Index })];
    }

    /// <summary>Collects the dead-letter reasons from a trace's output, by record offset.</summary>
    private sealed class DeadLetters : StringWriter
    {
        private readonly List<(int Record, string Reason)> letters = [];

        public ILookup<int, string> OfRecords => letters.ToLookup(letter => letter.Record, letter => letter.Reason);

        public override void Write(string? value)
        {
            if (value?.StartsWith("""{"event":"dead-letter",""", StringComparison.Ordinal) != true) return;
            var letter = JsonNode.Parse(value)!;
            letters.Add(((int)letter["offset"]!, (string)letter["reason"]!));
        }

        public override void Write(char value)
        {
        }
    }

    private sealed class LastInputs : SynchronousModule
    {
        public OrderedDictionary<string, ModuleInput> ByStation { get; } = new(StringComparer.Ordinal);

        public override string Name => Module;

        public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
        {
            ByStation[input.Station] = input;
            return ModuleResult.Nothing;
        }
    }
}
