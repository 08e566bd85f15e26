using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Suggest.Ocpp;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>The suggested declarations of a Kafka topic, tested against its sample records.</summary>
/// <param name="Text">The entries for the pipeline file.</param>
/// <param name="Names">The names of the declarations.</param>
/// <param name="Inputs">For each declaration, the module inputs of a few stations after the last record.</param>
internal sealed record SuggestedTopic(
    string Text, IReadOnlyList<string> Names, IReadOnlyList<(string Declaration, ModuleInput Input)> Inputs)
{
    private const int Indent = 4, StationsMax = 3, TriedBytesMax = 4 * 1024 * 1024;

    // A grid of samples shows an hour only after the hour has closed.
    private const long SettleMs = 60_000, PeriodSettleMs = 65 * 60_000;

    /// <summary>The names of the declarations that are OCPP views.</summary>
    public IReadOnlyList<string> OcppViews { get; private init; } = [];

    /// <summary>The parts of <see cref="Text"/>, one for each of the <see cref="Names"/>.</summary>
    public IReadOnlyList<string> Entries { get; private init; } = [];

    /// <summary>
    /// The entry of <c>sources</c> with what all OCPP views share. Null if they share nothing, or not all entries are views.
    /// </summary>
    public string? Source { get; private init; }

    /// <summary>The <see cref="Entries"/> without the keys that say how OCPP messages are read.</summary>
    public IReadOnlyList<string> ShortEntries { get; private init; } = [];

    /// <summary>The sampled records, and how many frames the suggested views find in them.</summary>
    private (IReadOnlyList<RecordedLine> Records, int FrameCount) Tried { get; init; } = ([], 0);

    /// <summary>The text for the user: the entries of <c>topics</c>, or both sections if there is a <see cref="Source"/>.</summary>
    public string Sections => Source is null ? Text
        : $"  \"sources\": {{\n{Source}\n  }},\n  \"topics\": {{\n{string.Join(",\n", ShortEntries)}\n  }}";

    /// <summary>The doubts and proposals that the command prints after the declarations.</summary>
    public IReadOnlyList<(string Declaration, string Text)> Advice { get; private init; } = [];

    /// <summary>The lines that name the chosen columns of sessions, and the doubts about them.</summary>
    public IReadOnlyList<string> Summary { get; private init; } = [];

    /// <summary>The declaration and the series that have the power of sessions, or null if the records are not sessions.</summary>
    public (string Declaration, string Series)? SessionPower { get; private init; }

    /// <summary>The local time zone that the records show, or null if they show none.</summary>
    public PipelineZone? Zone { get; private init; }

    /// <summary>What the <see cref="Modules"/> read, for messages.</summary>
    public string Content => SessionPower is null ? "OCPP" : "sessions";

    /// <summary>Returns the entries of the shipped modules that need no other data.</summary>
    /// <param name="nameOf">Returns the name that a declaration has in the pipeline.</param>
    public List<(string Name, DeclaredValue Entry)> Modules(Func<string, string> nameOf) => SessionPower is var (declaration, series)
        ? [OcppModules.LoadPrediction(nameOf(declaration), series)]
        : [.. OcppModules.For([.. OcppViews.Select(nameOf)])];

    /// <summary>Returns the OCPP views of a pipeline that find the sample's frames, with whichever transform or format.</summary>
    public List<string> ViewsThatRead(PipelineConfiguration pipeline, string topic) =>
    [
        .. FrameCounts(pipeline, topic, Tried.Records).Where(reader => reader.Value * 10 >= Tried.FrameCount * 9)
            .SelectMany(reader => pipeline.DeviceWindows[reader.Key].Views.Select(view => view.Name)),
    ];

    /// <param name="clock">The time zone of the pipeline.</param>
    public static SuggestedTopic Of(
        string topic, IReadOnlyList<RecordedLine> records, LocalClock clock, SuggestionSettings? settings = null)
    {
        settings ??= new SuggestionSettings();
        var sample = new RecordSample(records);
        var declarations = new SourceSuggestion(topic, sample, clock, settings).Declare();
        if (declarations.Count == 0) throw new BadArgumentsException($"{topic}: {ExplainNoObjects(sample)}");
        if (declarations.SelectMany(declaration => declaration.OpenChoices).Select(choice => $"\"{choice.Key}\"").Distinct().ToList() is [_, ..] open)
        {
            throw new BadArgumentsException($"{topic}: the sample does not show which field is the {string.Join(" and the ", open)}. Choose one of the "
                + $"candidates in this draft. A \"transform\" can take it from the key, a header or an attribute.\n{Write(declarations)}");
        }

        var sessions = declarations.Find(declaration => declaration.PowerSeries is not null);
        if (sessions is null && settings.Choices.AreSessions)
        {
            throw new BadArgumentsException(
                $"{topic}: the records are not recognized as sessions, so the options that name columns do not apply. "
                + "Pass --start, --end and --energy, or remove these options.");
        }

        if (settings.OwnZone is { } own)
        {
            foreach (var declaration in declarations.Where(declaration => !declaration.Has("timeZone")))
                declaration.SetBeforeTime("timeZone", own.Zone.Text, $"This is {own.Origin}. Modules get their times in this zone.");
        }

        // A global declaration triggers no module, and has no window per station.
        var readers = declarations.Where(declaration => !declaration.Has("scope"))
            .Select((declaration, index) => new LastInputs($"window{index}", declaration.Name!)).ToList();
        // The preview needs no call for each idle hour.
        var pipeline = Pipeline(Write(declarations, omitted: "triggers"), readers, clock);
        var topics = declarations.ConvertAll(declaration => pipeline.Topics[declaration.Name!]);
        var tried = Newest(topics[0].IsDerived ? WithTimestamps(sample, topics[0].TimeZone ?? clock) : sample.Records, topic);
        // In the time after the sample, every charger would go offline.
        if (topics.Find(declared => declared.Ocpp == OcppView.Availability) is { } states)
            readers.Find(reader => reader.Declaration == states.Name)!.UntilMs = tried.Max(record => record.TimestampMs);
        using var deadLetters = new DeadLetters();
        TraceFile.Run(pipeline, readers.ToDictionary(reader => reader.Name, reader => (IModule)reader), topic, tried, deadLetters,
            settleMs: topics.Exists(declared => declared.TriggersOnPeriod) ? PeriodSettleMs : SettleMs, isLive: true);
        foreach (var (declaration, declared) in declarations.Zip(topics))
        {
            var rejected = deadLetters.Of(declared.Name);
            // The dead letters of an OCPP frame name only the first view.
            if (rejected.Count == 0 && declared.Ocpp is not null && declared != topics.Find(view => view.Ocpp is not null)) continue;
            declaration.Remark(declared.IsDerived ? DescribeRejected(tried.Count, rejected) : DescribeUsable(declared, sample, rejected));
        }

        List<(string Declaration, string Text)> advice = [];
        foreach (var (declaration, declared) in declarations.Zip(topics))
            if (MissingMessages.Describe(pipeline, declared, sample.Records.Concat(settings.Log?.Examples ?? [])) is { } doubt)
                advice.Add((declared.Name, doubt));
        if (StationKeys.Describe(pipeline, topic, records, settings) is { } keyed) advice.Add((topics[0].Name, keyed));
        foreach (var (name, text) in advice) declarations.Find(declaration => declaration.Name == name)!.Remark(text);

        return new SuggestedTopic(Write(declarations), [.. topics.Select(declared => declared.Name)],
            [.. readers.SelectMany(reader => reader.ByStation.Values.Take(StationsMax).Select(input => (reader.Declaration, input)))])
        {
            Entries = declarations.ConvertAll(declaration => declaration.Write(Indent)),
            Source = topics.TrueForAll(declared => declared.Ocpp is not null) ? declarations[0].ToSource()?.Write(Indent) : null,
            ShortEntries = [.. declarations.Zip(topics, (entry, declared) => entry.Write(Indent, declared.Ocpp is null ? [] : Declaration.ReadingKeys))],
            Tried = (tried, FrameCounts(pipeline, topic, tried).Select(reader => reader.Value).FirstOrDefault()),
            Advice = advice,
            Summary = [.. declarations.SelectMany(declaration => declaration.Summary)],
            SessionPower = sessions is null ? null : (sessions.Name!, sessions.PowerSeries!),
            OcppViews = [.. topics.Where(declared => declared.Ocpp is not null).Select(declared => declared.Name)],
            Zone = declarations.Find(declaration => declaration.Zone is not null)?.Zone ?? PipelineZone.OfOffsets(sample),
        };
    }

    private static IEnumerable<KeyValuePair<string, int>> FrameCounts(
        PipelineConfiguration pipeline, string topic, IEnumerable<RecordedLine> records)
    {
        var items = new SourceItems(pipeline);
        var reader = new OcppReader();
        return records.SelectMany(record => items.Of(topic, record))
            .Where(item => item.Reader.Views.Count > 0 && reader.Read(item.Json.Span) is null).CountBy(item => item.Reader.Name);
    }

    private static string Write(List<Declaration> declarations, params string[] omitted) =>
        string.Join(",\n", declarations.Select(declaration => declaration.Write(Indent, omitted)));

    /// <summary>Builds a pipeline of the declarations, with a module for each of them.</summary>
    private static PipelineConfiguration Pipeline(string declarations, List<LastInputs> readers, LocalClock clock)
    {
        var modules = new DeclaredValue.ObjectBuilder();
        foreach (var reader in readers)
        {
            var module = new DeclaredValue.ObjectBuilder().With("topics", DeclaredValue.List([reader.Declaration])).With("batch", "none");
            modules.With(reader.Name, module.Inline());
        }

        var text = $$"""
            { "timeZone": "Z", "topics": {
            {{declarations}} },
              "modules": {{modules.Inline()}} }
            """;
        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "the suggested topic");
        return reading.Configuration is { } pipeline
            ? pipeline with { TimeZone = clock }
            : throw new BadArgumentsException(
                $"Cannot generate a valid declaration for these records. Correct this draft by hand:\n{declarations}\n{string.Join('\n', reading.Problems)}");
    }

    // A file of bare values has no timestamps. Without them, the trial run would find all event times too far in the future.
    private static List<RecordedLine> WithTimestamps(RecordSample sample, LocalClock clock)
    {
        return [.. sample.Records.Zip(sample.Documents, (record, document) => record with { TimestampMs = record.TimestampMs ?? NewestTime("", document) })];

        long? NewestTime(string name, JsonElement value) => OcppSuggestion.Unquoted(value) switch
        {
            { ValueKind: JsonValueKind.Object } fields => fields.EnumerateObject().Max(property => NewestTime(property.Name, property.Value)),
            { ValueKind: JsonValueKind.Array } list => list.EnumerateArray().Max(entry => NewestTime(name, entry)),
            _ => FieldProfile.IsTime(name, value) && FieldProfile.TimeOf(value) is { } time ? time.IsUtc
                ? time.Ms : clock.ToUtcMs(time.Ms) : null,
        };
    }

    private static string DescribeRejected(int records, ILookup<int, string> deadLetters) =>
        string.Create(CultureInfo.InvariantCulture, $"This declaration rejects {deadLetters.Count:#,0} of {records:#,0} sampled records")
        + string.Concat(deadLetters.SelectMany(reasons => reasons.Distinct()).Order(StringComparer.Ordinal).CountBy(reason => reason)
            .Select(reason => string.Create(CultureInfo.InvariantCulture, $"; {reason.Value:#,0} with reason {reason.Key}"))) + ".";

    private static string ExplainNoObjects(RecordSample sample)
    {
        var split = new SplitRecord();
        RecordSplitter.Split(RecordSample.DefaultTopic, sample.Records[0].Value, split);
        return $"none of the {sample.Records.Count:#,0} sampled records contains a JSON object"
            + (split.Rejected is [var first, ..] ? $". The first record was rejected: {first.Reason}" : "");
    }

    // Reports how many records are usable with this declaration, and why the others are not.
    private static string DescribeUsable(TopicConfiguration topic, RecordSample sample, ILookup<int, string> deadLetters)
    {
        var split = new SplitRecord();
        var rejected = new SortedDictionary<string, int>(StringComparer.Ordinal);
        var usable = 0;
        for (var at = 0; at < sample.Records.Count; at++)
        {
            RecordSplitter.Split(topic, sample.Records[at].Value, split, key: sample.Records[at].Key);
            // The reasons include those of the record itself and those of its window's rejections.
            if (split.Events.Count > 0 && deadLetters[at].Count() - split.Rejected.Count < split.Items.Count) usable++;
            foreach (var reason in split.Rejected.Select(item => item.Reason.Code).Union(deadLetters[at]))
                rejected[reason] = rejected.GetValueOrDefault(reason) + 1;
        }

        return string.Create(
            CultureInfo.InvariantCulture, $"This declaration accepts {usable:#,0} of {sample.Records.Count:#,0} sampled records")
            + string.Concat(rejected.Select(
                reason => string.Create(CultureInfo.InvariantCulture, $"; {reason.Value:#,0} with reason {reason.Key}"))) + ".";
    }

    private static List<RecordedLine> Newest(List<RecordedLine> records, string topic)
    {
        var from = records.Count;
        var bytes = 0L;
        while (from > 0 && (bytes += records[from - 1].Value?.Length ?? 0) < TriedBytesMax) from--;
        return [.. records.Index().Skip(from).Select(record => record.Item with { Topic = topic, Partition = 0, Offset = record.Index })];
    }

    /// <summary>Collects the dead-letter reasons from a trace's output, by record offset.</summary>
    private sealed class DeadLetters : StringWriter
    {
        private readonly List<(string Declaration, int Record, string Reason)> deadLetters = [];

        public ILookup<int, string> Of(string declaration) =>
            deadLetters.Where(deadLetter => deadLetter.Declaration == declaration)
                .ToLookup(deadLetter => deadLetter.Record, deadLetter => deadLetter.Reason);

        public override void Write(string? value)
        {
            if (value?.StartsWith("""{"event":"dead-letter",""", StringComparison.Ordinal) != true) return;
            var deadLetter = JsonNode.Parse(value)!;
            deadLetters.Add(((string)deadLetter["topic"]!, (int)deadLetter["offset"]!, (string)deadLetter["reason"]!));
        }

        public override void Write(char value)
        {
        }
    }

    private sealed class LastInputs(string name, string declaration) : SynchronousModule
    {
        public OrderedDictionary<string, ModuleInput> ByStation { get; } = new(StringComparer.Ordinal);

        public override string Name => name;

        public string Declaration => declaration;

        /// <summary>Later inputs are ignored. Null if all inputs count.</summary>
        public long? UntilMs { get; set; }

        public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
        {
            if (UntilMs is null || input.TimeMs <= UntilMs) ByStation[input.Station] = input;
            return ModuleResult.Nothing;
        }
    }
}
