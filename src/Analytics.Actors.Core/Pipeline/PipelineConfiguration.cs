using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Pipeline;

// The validated model of cluster-config/pipeline.json. The pipeline reader builds it, so other code need not validate it again.

/// <summary>The immutable configuration of a pipeline: its topics, its modules and their defaults.</summary>
internal sealed record PipelineConfiguration
{
    /// <summary>The protocol of the devices, which defines the views.</summary>
    public required IDeviceProtocol Protocol { get; init; }

    /// <summary>The original text of the pipeline file.</summary>
    public string Text { get; init; } = "";

    /// <summary>Where the code of the modules comes from. Only a pipeline from the store has deployed code.</summary>
    public Deployment Deployment { get; init; } = Deployment.None;

    /// <summary>
    /// True for a stored version that nodes of release 0.10 have run or may run. Such nodes place each batch by the hash of its id, and keep all
    /// event-time windows of a topic in one row.
    /// </summary>
    public bool PrecedesUpgrade { get; private init; }

    /// <summary>Values in the file that are valid but probably unintended.</summary>
    public IReadOnlyList<ConfigurationProblem> Warnings { get; init; } = [];

    /// <summary>The time zone for timestamps without a zone, and for aligning periods and event-time windows. UTC if none is needed.</summary>
    public required LocalClock TimeZone { get; init; }

    /// <summary>The topic and field that provide each station's time zone. If null, all stations use the topic's time zone.</summary>
    public StationZoneSource? StationTimeZone { get; init; }

    /// <summary>How the letter case of station ids is treated.</summary>
    public IdCase IdCase { get; init; }

    /// <summary>The validated tables of the section <c>fleet</c> as JSON, or null. The engine only passes them on.</summary>
    public string? Fleet { get; init; }

    /// <summary>All topics by name, in file order: first the declared topics, then the output topics of modules.</summary>
    public required IReadOnlyDictionary<string, TopicConfiguration> Topics { get; init; }

    /// <summary>
    /// The configurations of the windows that collect a topic's entries into a module's event-time windows (spans). The key is the window
    /// name, <c>topic@module</c>.
    /// </summary>
    public IReadOnlyDictionary<string, TopicConfiguration> Spans { get; init; } = new Dictionary<string, TopicConfiguration>();

    /// <summary>Returns this pipeline with <see cref="PrecedesUpgrade"/>.</summary>
    public PipelineConfiguration BeforeUpgrade() => this with
    {
        PrecedesUpgrade = true,
        Spans = Spans.ToDictionary(span => span.Key, span => span.Value with { Span = span.Value.Span! with { HasOneRow = true } }, StringComparer.Ordinal),
    };

    /// <summary>Returns the configuration of the window with this name, or null if the pipeline has no such window.</summary>
    public TopicConfiguration? FindWindow(string name) =>
        Topics.GetValueOrDefault(name) ?? Spans.GetValueOrDefault(name) ?? DeviceWindows.GetValueOrDefault(name);

    /// <summary>
    /// The configurations of the windows in which devices keep their lookup entries and their protocol state. Modules never see them.
    /// </summary>
    public IReadOnlyDictionary<string, TopicConfiguration> DeviceWindows { get; init; } = new Dictionary<string, TopicConfiguration>();

    /// <summary>The Kafka topics whose readers are derived. See <see cref="TopicConfiguration.IsDerived"/>.</summary>
    public IReadOnlyDictionary<string, SourceConfiguration> Sources { get; init; } = new Dictionary<string, SourceConfiguration>();

    /// <summary>The settings of all Kafka topics that the pipeline reads or writes, under their Kafka names.</summary>
    public IEnumerable<TopicConfiguration> KafkaTopics =>
        Topics.Values.Where(topic => topic.IsInKafka).Concat(Sources.Values.Select(source => source.Topic));

    /// <summary>Returns the settings of the Kafka topic with this name, or null if the pipeline does not use it.</summary>
    public TopicConfiguration? FindKafkaTopic(string name) =>
        Topics.TryGetValue(name, out var topic) && topic.IsInKafka ? topic : Sources.GetValueOrDefault(name)?.Topic;

    /// <summary>True if the arrival times of a Kafka topic are estimated from the neighbors of each record.</summary>
    public bool HasEstimatedOrder(string source) => FindKafkaTopic(source)?.Order == RecordOrder.Estimated;

    /// <summary>The Kafka topics with the entries of lookups.</summary>
    public IEnumerable<string> LookupSources =>
        DeviceWindows.Values.Where(window => window is { Lookup: not null, Source: not null }).Select(window => window.SourceName).Distinct();

    /// <summary>All modules by name, in the file's order.</summary>
    public required IReadOnlyDictionary<string, ModuleConfiguration> Modules { get; init; }

    /// <summary>The batch handlers of the enabled modules.</summary>
    public IEnumerable<ModuleConfiguration> Handlers =>
        Modules.Values.Where(module => module.Enabled).Select(module => module.Handler).OfType<ModuleConfiguration>();

    /// <summary>The enabled modules, followed by their batch handlers.</summary>
    public IEnumerable<ModuleConfiguration> Callables => Modules.Values.Where(module => module.Enabled).Concat(Handlers);

    /// <summary>
    /// The code tables by name. Each table maps codes to their assumed meaning, such as the tariff kinds of <c>feeNo</c>.
    /// </summary>
    public IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> CodeTables { get; init; } =
        new Dictionary<string, IReadOnlyDictionary<string, string>>();

    private ExecutionPlans? plans;
    private TopicGroups? groups;

    /// <summary>The execution plans, which define the modules that each topic triggers and their order.</summary>
    public ExecutionPlans Plans => plans?.BelongTo(this) == true ? plans : plans = new ExecutionPlans(this);

    /// <summary>The groups of related topics.</summary>
    public TopicGroups Groups => groups?.BelongTo(this) == true ? groups : groups = new TopicGroups(this);

    /// <summary>
    /// True if the topic is the output of an enabled module whose results go directly into the window of the producing station, without
    /// being read back from Kafka. This does not apply if every shard needs the results, or if the topic splits its records differently
    /// from how uploads are built.
    /// </summary>
    public bool IsLocalOutput(string topic) =>
        Topics[topic] is { OutputOf: { } module, Scope: TopicScope.Station, Mode: not UpdateMode.Second, HasUploadFormat: true }
        && Modules[module].Enabled;

    /// <summary>
    /// True if the topic is the output of an enabled module, and names another field as the station id. Each result then becomes an item for that key.
    /// The results must pass through Kafka if anything else writes the records, or if the records open window batches.
    /// </summary>
    public bool IsRekeyedOutput(string topic) =>
        Topics[topic] is { OutputOf: { } writer, IsRekeyed: true } && Modules[writer] is { Enabled: true, Batch.HasHandler: false } && !PrecedesUpgrade;

    /// <summary>True for a declaration that receives items from modules, with <c>from</c> or as a re-keyed output.</summary>
    public bool IsItemTopic(string name) => Topics.TryGetValue(name, out var topic) && (topic.From.Count > 0 || IsRekeyedOutput(name));

    /// <summary>Returns the enabled modules whose items or re-keyed results a topic receives.</summary>
    public IEnumerable<ModuleConfiguration> SendersOf(string topic) =>
        IsRekeyedOutput(topic) ? [Modules[Topics[topic].OutputOf!]] : Topics[topic].From.Select(name => Modules[name]).Where(module => module.Enabled);

    /// <summary>Explains to users why an output topic is among the <see cref="SourceTopics"/>.</summary>
    public string ConsumeReason(TopicConfiguration output) =>
        !Modules[output.OutputOf!].Enabled ? $"module {output.OutputOf} is disabled in this pipeline, so other producers write the topic"
        : output.External ? "other producers also write to the topic (\"external\": true)"
        : output.Scope == TopicScope.Global ? "every station receives its records (scope \"global\")"
        : output.IsRekeyed ? "a batch handler writes its records"
        : "the topic's declared record format differs from the upload format";

    /// <summary>True if new data in the topic triggers the module.</summary>
    public bool Triggers(string topic, ModuleConfiguration module) => Topics[topic].Triggers && module.IsTriggeredBy(topic);

    /// <summary>True if the records of a topic cause calls of a module, at once or when their event-time window closes.</summary>
    public bool Calls(string topic, ModuleConfiguration module) => Triggers(topic, module) || module.SpanTopics.Contains(topic);

    /// <summary>
    /// The topics that nodes consume. An output topic is included only if an enabled module depends on it, and either other producers write
    /// to it or its results cannot be applied locally.
    /// </summary>
    public IEnumerable<TopicConfiguration> SourceTopics
    {
        get
        {
            var wanted = Modules.Values.Where(module => module.Enabled).SelectMany(module => module.Topics)
                .ToHashSet(StringComparer.Ordinal);
            return KafkaTopics.Where(topic => topic.OutputOf is null || (wanted.Contains(topic.Name) && IsReadBack(topic)));

            bool IsReadBack(TopicConfiguration output) => output.External || !(IsLocalOutput(output.Name) || IsRekeyedOutput(output.Name));
        }
    }

    /// <summary>
    /// Returns the consumed Kafka topics that the data of these topics comes from: directly, through a lookup, or through modules.
    /// </summary>
    public HashSet<string> UpstreamSources(IEnumerable<string> topics)
    {
        var sources = new HashSet<string>(StringComparer.Ordinal);
        var seen = new HashSet<string>(topics, StringComparer.Ordinal);
        var pending = new Stack<string>(seen);
        while (pending.TryPop(out var name))
        {
            var topic = Topics[name];
            sources.Add(topic.SourceName);
            if (topic.Lookup is { } lookup && DeviceWindows[lookup.WindowName].Source is { } entries) sources.Add(entries);
            foreach (var input in topic.Writers.Select(writer => Modules[writer]).Where(writer => writer.Enabled).SelectMany(writer => writer.Topics))
                if (seen.Add(input)) pending.Push(input);
        }

        sources.IntersectWith(SourceTopics.Select(topic => topic.Name));
        return sources;
    }
}

/// <summary>The topic, and the field of its newest entry, that holds a station's time zone.</summary>
internal sealed record StationZoneSource(string Topic, string Member);

/// <summary>Whether station ids that differ in letter case are different stations, or are converted to one case.</summary>
internal enum IdCase { Sensitive, Upper, Lower }

/// <summary>The parts of a record that are looked up in a schema registry.</summary>
[Flags]
internal enum RegistryUse { None = 0, Key = 1, Value = 2, Both = Key | Value }

/// <summary>Whether a topic's records belong to individual stations or apply to all stations.</summary>
internal enum TopicScope { Station, Global }

/// <summary>Whether a topic is merged with its related topics by Kafka timestamp, or is applied as soon as it is fetched.</summary>
internal enum RecordOrder { Timestamp, Arrival, Estimated }

/// <summary>How a station event updates its window.</summary>
internal enum UpdateMode
{
    /// <summary>Each item becomes an entry. The window keeps the newest <see cref="TopicConfiguration.Window"/> entries.</summary>
    Append,
    /// <summary>The event updates the values that it contains. All other values remain.</summary>
    Merge,
    /// <summary>The event's items replace the window. In a grid, they replace the periods from their first row to their last.</summary>
    Replace,
    /// <summary>The window keeps the latest item of each device.</summary>
    Device,
    /// <summary>Items (charging orders) are grouped by the second of their event time. A second is delivered when it closes.</summary>
    Second,
}

/// <summary>How grid rows are assigned to periods.</summary>
internal enum GridAlignment
{
    /// <summary>A row belongs to the period that contains its time.</summary>
    Period,
    /// <summary>Periods are aligned to end at the minute of the newest row.</summary>
    Newest,
    /// <summary>A row belongs to the period that ends at its time.</summary>
    End,
}

/// <summary>
/// How missing values in a series are filled. Strings are never interpolated, so linear filling acts as forward filling for them.
/// </summary>
internal enum FillStrategy { Zero, Forward, Linear, Missing }

/// <summary>Whether a selected field that is absent from the payload is omitted or becomes null.</summary>
internal enum AbsentFields { Omit, Null }

/// <summary>How a window's content is converted to fields of the module input.</summary>
internal enum ShapeKind
{
    /// <summary>The selected fields of the entries. Each field is a list if the window holds more than one entry.</summary>
    Fields,
    /// <summary>A list of objects in the newest entry, transposed into one list per field.</summary>
    Columns,
    /// <summary>Rows on a regular grid of periods; see <see cref="GridConfiguration"/>.</summary>
    Grid,
    /// <summary>Lists per key (guns), aligned over all entries; see <see cref="AlignedConfiguration"/>.</summary>
    Aligned,
    /// <summary>A list with the latest payload of each device, sorted by device code as text.</summary>
    Devices,
    /// <summary>The selected fields, and a series of numbered fields (feeNo1 to feeNo48) as one list.</summary>
    Tariff,
    /// <summary>The complete items of the most recently closed second.</summary>
    Orders,
    /// <summary>All fields of the newest entry, as top-level fields.</summary>
    Flat,
}

/// <summary>How a record holds its items. A topic's alternatives are tried in the configured order.</summary>
internal enum EnvelopeKind
{
    /// <summary>The record is one object, which is the item.</summary>
    Object,
    /// <summary>The record is a list of objects.</summary>
    List,
    /// <summary>A field of the record holds the list of items.</summary>
    Member,
    /// <summary>The record is a single module result. The station id is in the record, and the item is its field <c>output</c>.</summary>
    Output,
}

/// <summary>One way in which a record may hold its items. <see cref="Member"/> is set for <see cref="EnvelopeKind.Member"/> only.</summary>
internal sealed record EnvelopeForm(EnvelopeKind Kind, string? Member = null);

/// <summary>The required type of a field. A field may always be null or absent.</summary>
internal enum FieldType
{
    Any, Text, Number, Boolean, List, Object,

    /// <summary>An unambiguous timestamp. Modules receive it in its original format.</summary>
    Time,

    /// <summary>
    /// An unambiguous timestamp. Modules receive it as <c>yyyy-MM-dd HH:mm:ss</c> in the time zone of the station or topic.
    /// </summary>
    LocalTime,
}

/// <summary>
/// A field that is selected from the payload. <see cref="Source"/> is its dotted path in the payload, and <see cref="Name"/> is its name in
/// the module input.
/// </summary>
internal sealed record FieldSelection(string Source, string Name)
{
    /// <summary>
    /// The JSON value to use if the field is absent (columns, aligned lists). If null, <see cref="TopicConfiguration.Absent"/> applies.
    /// </summary>
    public string? Default { get; init; }

    /// <summary>
    /// For a computed field, the path of a payload list. The field's value is 0, 1, 2, ... with the length of that list, as in the
    /// moduleIndex of a DCDC host.
    /// </summary>
    public string? IndexOf { get; init; }

    /// <summary>The required type. An item whose field has another type is rejected as <c>wrong-type</c>.</summary>
    public FieldType Type { get; init; }

    /// <summary>The valid range, sentinel values and scale of the field's numbers. If null, numbers are used unchanged.</summary>
    public NumberRules? Numbers { get; init; }

    /// <summary>For a series of a grid, what a sample means over time. Null if the series has no <c>kind</c>.</summary>
    public SeriesSampling? Sampling { get; init; }
}

/// <summary>The rules for scaling and validating a field's numbers. An invalid number is treated as missing.</summary>
/// <param name="None">Sentinel numbers that mean "no value".</param>
/// <param name="Scale">The factor by which all other numbers are multiplied.</param>
internal sealed record NumberRules(double? Min, double? Max, IReadOnlyList<double> None, double Scale)
{
    public override string ToString() => $"{Min} to {Max}, none {string.Join(' ', None)}, x {Scale}";

    /// <summary>Returns the scaled number, or NaN if it is a sentinel or out of range.</summary>
    /// <param name="isBeyond">True if the scaled number is below the minimum or above the maximum.</param>
    public double Apply(double number, out bool isBeyond)
    {
        isBeyond = false;
        if (None.Contains(number)) return double.NaN;
        if (Scale != 1) number = Scaled(number);
        isBeyond = number < Min || number > Max;
        return isBeyond ? double.NaN : number;
    }

    // Decimal arithmetic avoids binary rounding errors, so 12345.6 W becomes exactly 12.3456 kW.
    private double Scaled(double number)
    {
        var fitsDecimal = Math.Abs(number) < DecimalNumber.Limit && Math.Abs(Scale) is < 1e9 and > 1e-9;
        return fitsDecimal ? (double)(DecimalNumber.Of(number) * DecimalNumber.Of(Scale)) : number * Scale;
    }
}

/// <summary>The fields that a grid reads from each row.</summary>
/// <param name="Keys">The path of the row's list of keys (gun numbers). Null for a grid without keyed series.</param>
/// <param name="KeysName">The name of the key list in the input.</param>
/// <param name="TimesName">The name of the list of period times in the input.</param>
/// <param name="KeyedSeries">Lists with one value per key. The input indexes them as [period][key].</param>
/// <param name="RowSeries">Fields with one value per row. The input indexes them as [period], and omits a series that no row has.</param>
internal sealed record GridConfiguration(
    string? Keys, string? KeysName, string TimesName,
    IReadOnlyList<FieldSelection> KeyedSeries, IReadOnlyList<FieldSelection> RowSeries)
{
    /// <summary>
    /// The fields that prefix each key when keys alone are not unique, as with cabinets that use the same gun numbers. Each field holds one
    /// value, or one value per key.
    /// </summary>
    public IReadOnlyList<string> KeyParts { get; init; } = [];

    /// <summary>True if a series has a <c>kind</c>. The grid is then computed from samples.</summary>
    public bool IsSampled { get; } = KeyedSeries.Concat(RowSeries).Any(series => series.Sampling is not null);
}

/// <summary>
/// The configuration of lists that are aligned by a list of keys (guns). Keys are in order of first appearance in the window. A missing
/// value takes the nearest earlier value, then the nearest later value, then the field's default.
/// </summary>
internal sealed record AlignedConfiguration(string Keys, string KeysName, string TimesName, IReadOnlyList<FieldSelection> Series);

/// <summary>
/// The configuration of a tariff. The numbered fields from Prefix1 to PrefixCount form one list named <paramref name="Name"/>, with null
/// for absent fields. A count of 0 means that the tariff has no numbered fields.
/// </summary>
internal sealed record TariffConfiguration(string Prefix, string Name, int Count)
{
    /// <summary>
    /// The field that holds the start of the tariff's validity; <see cref="Until"/> names the field for its end. A tariff without a start
    /// date is valid immediately.
    /// </summary>
    public string From { get; init; } = "startTime";
    public string Until { get; init; } = "endTime";

    /// <summary>The input field that holds the next tariff, if one has been announced.</summary>
    public string Next { get; init; } = "next";
}

/// <summary>How a start offset is chosen. <see cref="Stop"/> chooses none and waits for an operator's decision.</summary>
internal enum StartKind { Latest, Earliest, Timestamp, Group, Stop }

/// <summary>Where consumption starts if there is no stored position, or resumes if the stored position is out of range.</summary>
/// <param name="Kind">How the first offset is chosen.</param>
/// <param name="TimestampMs">For a start by timestamp, the time in Unix milliseconds.</param>
/// <param name="Group">For a start by group, the consumer group whose committed offsets are adopted.</param>
/// <param name="Fallback">For a start by group, where a partition without a committed offset starts: earliest or latest.</param>
internal sealed record StartPosition(StartKind Kind, long TimestampMs = 0, string? Group = null, StartKind Fallback = StartKind.Earliest);

/// <summary>The configuration of one topic. Durations are in milliseconds.</summary>
internal sealed record TopicConfiguration
{
    public required string Name { get; init; }

    /// <inheritdoc cref="PipelineConfiguration.Protocol"/>
    public required IDeviceProtocol Protocol { get; init; }

    /// <summary>The Kafka topic that the declaration reads. Null if it is the topic of the same name.</summary>
    public string? Source { get; init; }
    public string SourceName => Source ?? Name;

    /// <summary>The JMESPath expression that turns a record into items, or null.</summary>
    public string? Transform { get; init; }

    /// <summary>For a view or its device window, the reader of records that are log entries. Null for other records.</summary>
    public EntryFormat? Entries { get; init; }

    /// <summary>
    /// True if the declaration has its own source name, a transform, a lookup or a view, or shares its source. Its items then travel with
    /// the name of the declaration.
    /// </summary>
    public bool IsDerived { get; init; }

    /// <summary>
    /// For a declaration, the lookup that finds the station; <see cref="StationPaths"/> then locates the device id. For a device window,
    /// the lookup whose entry it holds.
    /// </summary>
    public LookupConfiguration? Lookup { get; init; }

    /// <summary>The view of the device protocol that supplies the declaration's items, or null.</summary>
    public ProtocolView? View { get; init; }

    /// <summary>For a device window of the protocol, the declarations that it feeds.</summary>
    public IReadOnlyList<TopicConfiguration> Views { get; init; } = [];

    /// <summary>True if this configuration is one of the <see cref="PipelineConfiguration.DeviceWindows"/>.</summary>
    public bool IsDeviceWindow { get; init; }

    /// <summary>
    /// True if records of the source open the batches of this topic. Otherwise each station opens its own batches when modules are
    /// triggered.
    /// </summary>
    public bool BatchesByRecord => !TriggersOnPeriod && Lookup is null && View is null && !IsDeviceWindow;

    /// <summary>For a sampled grid, the path of the id by which a new version of a sample replaces the previous one.</summary>
    public string? IdField { get; init; }

    /// <summary>For a sampled grid, how far a sample may be behind the newest sample of the station.</summary>
    public long LatenessMs { get; init; } = 24 * 3_600_000;

    /// <summary>For a sampled grid, whether the input includes the period that is still running.</summary>
    public bool IncludesOpenPeriod { get; init; }

    /// <summary>For a sampled grid, whether modules are triggered only when periods close.</summary>
    public bool TriggersOnPeriod { get; init; }

    /// <summary>For a sampled grid, whether every period closes on time, also if the station sends nothing.</summary>
    public bool ClosesByClock { get; init; }

    public required IReadOnlyList<EnvelopeForm> Envelope { get; init; }

    /// <summary>The layers to remove from a value before it is parsed, outermost first.</summary>
    public IReadOnlyList<Wrapping> Unwrap { get; init; } = [];

    /// <summary>True if the transform gets the record value as a string.</summary>
    public bool ReadsText => Unwrap is [.., Wrapping.Text];

    /// <summary>True if the records are changes of the rows of a table. The windows then follow those rows.</summary>
    public bool IsTable => View is null && Views.Count == 0 && OutputOf is null && Unwrap.Any(Wrappings.IsChangeEvent);

    /// <summary>For the device window that keeps the rows of a table, the declaration or lookup that reads the table.</summary>
    public TopicConfiguration? RowsOf { get; init; }

    /// <summary>True for the device window in which the actor of a row's key keeps the stations of that row.</summary>
    public bool IsKeyIndex { get; init; }

    public KeyFormat KeyFormat { get; init; }

    public HeaderFormat HeaderFormat { get; init; }

    /// <summary>Whether the key, the value or both may use the wire format of the node's schema registry.</summary>
    public RegistryUse Registry { get; init; } = RegistryUse.Both;

    /// <summary>Paths of the station id in an item, tried in order.</summary>
    public required IReadOnlyList<string> StationPaths { get; init; }

    /// <summary>The pipeline's <c>stationIdCase</c>.</summary>
    public IdCase IdCase { get; init; }

    /// <summary>
    /// The field that names the station's time zone, in the topic that the pipeline's <c>stationTimeZone</c> names; otherwise null.
    /// </summary>
    public string? TimeZoneField { get; init; }
    public TopicScope Scope { get; init; }

    /// <summary>
    /// True if the record keys are station ids and the topic has one partition per shard. Each partition is then read only by the shard
    /// with the same number.
    /// </summary>
    public bool Keyed { get; init; }

    /// <summary>The item field that holds the event time. If null, the record timestamp is used.</summary>
    public string? TimeField { get; init; }

    /// <summary>The time zone for the topic's timestamps without a zone. If null, the pipeline's time zone applies.</summary>
    public LocalClock? TimeZone { get; init; }

    /// <summary>True if neither the topic nor the pipeline names a time zone. An event time without an offset is then invalid.</summary>
    public bool LacksTimeZone { get; init; }

    /// <summary>
    /// How far an event time may be ahead of the clock before it is treated as wrong, in milliseconds. If null, the node's limit applies.
    /// </summary>
    public long? AheadMaxMs { get; init; }

    /// <summary>
    /// The time field by which the items of one station event are sorted, oldest first, as needed for a tariff list that names a station
    /// twice. Items without a readable time come first. If null, the items keep their order in the record.
    /// </summary>
    public string? OrderField { get; init; }
    public UpdateMode Mode { get; init; }

    /// <summary>For <see cref="UpdateMode.Device"/>, the field that identifies the device.</summary>
    public string? DeviceField { get; init; }

    /// <summary>The number of entries, rows or seconds that the window keeps. At least 1.</summary>
    public int Window { get; init; } = 1;
    public long? PeriodMs { get; init; }
    public GridAlignment Align { get; init; }
    public ShapeKind Shape { get; init; }

    /// <summary>
    /// The input field that holds the whole shape, such as device_host_dcdc, car_order or car_price. If null, the shape's fields are at the
    /// top level.
    /// </summary>
    public string? ShapeField { get; init; }
    public GridConfiguration? Grid { get; init; }
    public AlignedConfiguration? Aligned { get; init; }
    public TariffConfiguration? Tariff { get; init; }

    /// <summary>For <see cref="ShapeKind.Columns"/>, the field of the entry that holds the list of objects.</summary>
    public string? ColumnsField { get; init; }
    public FillStrategy Fill { get; init; } = FillStrategy.Missing;

    /// <summary>
    /// For the shape <c>fields</c>, whether a window with fewer than <see cref="Window"/> entries is padded at the front according to
    /// <see cref="Fill"/>.
    /// </summary>
    public bool Pad { get; init; }

    /// <summary>The selected fields. An empty list selects all fields.</summary>
    public IReadOnlyList<FieldSelection> Fields { get; init; } = [];
    public AbsentFields Absent { get; init; }
    public long? TtlMs { get; init; }
    public bool Triggers { get; init; } = true;
    public StartPosition Start { get; init; } = new(StartKind.Latest);

    /// <summary>How much history before <see cref="Start"/> fills the windows without calling modules. Null if the windows decide.</summary>
    public long? WarmMs { get; init; }

    /// <summary>True if <c>0</c> is a valid station id in this topic. Otherwise, it counts as a placeholder.</summary>
    public bool AllowsZeroId { get; init; }
    public StartPosition OutOfRange { get; init; } = new(StartKind.Stop);

    public RecordOrder Order { get; init; }

    /// <summary>
    /// Set if this configuration describes the window that collects entries into a module's event-time windows. See
    /// <see cref="PipelineConfiguration.Spans"/>.
    /// </summary>
    public SpanConfiguration? Span { get; init; }

    /// <summary>The names of the windows that collect the module's other topics into the same event-time windows.</summary>
    public IReadOnlyList<string> SpanSiblings { get; init; } = [];

    /// <summary>True if this configuration describes the entries of a single event-time window.</summary>
    public bool IsSpanContent { get; init; }

    /// <summary>The modules that may send items to this declaration. If there are any, it has no Kafka topic.</summary>
    public IReadOnlyList<string> From { get; init; } = [];

    /// <summary>True if a Kafka topic has the name of this declaration.</summary>
    public bool IsInKafka => !IsDerived && From.Count == 0;

    /// <summary>The modules whose results or items are the data of this topic.</summary>
    public IReadOnlyList<string> Writers => OutputOf is null ? From : [OutputOf];

    /// <summary>The part of <see cref="PipelineConfiguration.IsRekeyedOutput"/> that does not depend on which modules run.</summary>
    public bool IsRekeyed { get; init; }

    /// <summary>The module that writes to this topic, or null if the topic is not an output topic.</summary>
    public string? OutputOf { get; init; }

    /// <summary>For an output topic, true if producers outside this cluster also write to it.</summary>
    public bool External { get; init; }

    /// <summary>
    /// For an output topic, true if its records are split in the same way that uploads are built. Each result then belongs to the station
    /// that produced it.
    /// </summary>
    public bool HasUploadFormat { get; init; }
}
