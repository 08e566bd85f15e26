using System.Runtime.CompilerServices;
using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Lenient;

namespace Analytics.Actors.Core.Records;

/// <summary>
/// A topic's envelope forms and station id paths, compiled once per configuration for the record splitter. The rank of a form is its
/// position in the configuration. The matching form with the lowest rank wins.
/// </summary>
internal sealed class EnvelopePlan
{
    public const int NoRank = int.MaxValue;

    /// <summary>
    /// The maximum number of id paths whose working memory is allocated on the stack. Real configurations have fewer paths.
    /// </summary>
    public const int PathsOnStack = 8;

    private static readonly ConditionalWeakTable<TopicConfiguration, EnvelopePlan> Plans = new();

    private readonly TopicConfiguration topic;
    private readonly List<(byte[] Name, int Rank)> listFields = [];
    private EnvelopePlan? asList;
    private ValueSchema? schema;

    private EnvelopePlan(TopicConfiguration topic)
    {
        this.topic = topic;
        for (var rank = 0; rank < topic.Envelope.Count; rank++)
        {
            var form = topic.Envelope[rank];
            switch (form.Kind)
            {
                case EnvelopeKind.Object:
                    ObjectRank = Math.Min(ObjectRank, rank);
                    break;
                case EnvelopeKind.List:
                    AllowsList = true;
                    break;
                case EnvelopeKind.Output:
                    OutputRank = Math.Min(OutputRank, rank);
                    break;
                case EnvelopeKind.Member:
                    listFields.Add((Encoding.UTF8.GetBytes(form.Member ?? ""), rank));
                    break;
            }
        }

        // Every object matches the object form, so forms with a later rank are never reached.
        listFields.RemoveAll(field => field.Rank > ObjectRank);
        IsGlobal = topic.Scope == TopicScope.Global;
        StationNames = topic.StationPaths.Where(path => !path.Contains('.')).Select(Encoding.UTF8.GetBytes).ToArray();
        NestedStations = StationNames.Length == topic.StationPaths.Count ? null : new FieldLocator(topic.StationPaths);
        StationPaths = topic.StationPaths;
        var subject = topic.Lookup is not null ? "device" : topic.Views.Count > 0 ? topic.Protocol.DeviceField : "station";
        NoId = new Rejection("no-id",
            $"No {subject} id was found in the item, the enclosing record or the record key (expected field: {string.Join(", ", StationPaths)}).");
        NullId = new Rejection(
            "invalid-id", $"The {subject} id is null, and no other id was found (expected field: {string.Join(", ", StationPaths)}).");
        Order = topic.OrderField is null ? null : new FieldLocator([topic.OrderField]);
        var output = OutputRank == NoRank ? [] : new[] { "output"u8.ToArray() };
        Roles = [.. StationNames.Concat(listFields.Select(field => field.Name)).Concat(output).Select(RoleOf)
            .DistinctBy(role => Encoding.UTF8.GetString(role.Name))];
        RecordNames = new FieldNameCache([.. Roles.Select((role, place) => (role.Name, place))]);
        ItemNames = new FieldNameCache([.. Roles.Where(role => role.Station >= 0).Select(role => (role.Name, role.Station))]);
        OutputNames = new FieldNameCache([]);
        Expected = string.Join(", or ", topic.Envelope.Select(Describe));
    }

    public static EnvelopePlan For(TopicConfiguration topic) => Plans.GetValue(topic, static topic => new EnvelopePlan(topic));

    public bool IsGlobal { get; }

    /// <summary>The topic reads this field of an item, or of the envelope around it.</summary>
    public bool ReadsField(string name) => ReadFields.Of(topic).Contains(name) || ReadsEnvelopeField(name);

    /// <summary>The field holds the record's items or names their station.</summary>
    public bool ReadsEnvelopeField(string name) =>
        Roles.Select(role => Encoding.UTF8.GetString(role.Name)).Concat(StationPaths.Select(ReadFields.FirstName))
            .Contains(name.Trim(), StringComparer.OrdinalIgnoreCase);

    /// <summary>True if a record can be a single item that has its station id in a top-level field.</summary>
    public bool AllowsFastPath => !IsGlobal && ObjectRank != NoRank && NestedStations is null && topic.Unwrap.Count == 0;

    /// <summary>The part of the record schema that splitting needs. It is built when the first record needs lenient parsing.</summary>
    public ValueSchema Schema => schema ??= RecordSchema();

    /// <summary>The plan for a record that is a list although the topic expects one object.</summary>
    public EnvelopePlan AsList => asList ??= new EnvelopePlan(topic with { Envelope = [new EnvelopeForm(EnvelopeKind.List)] });
    public int ObjectRank { get; } = NoRank;
    public int OutputRank { get; } = NoRank;
    public bool AllowsList { get; }

    /// <summary>The id paths that are plain field names. They are used if no path is nested.</summary>
    public byte[][] StationNames { get; }

    /// <summary>The record's fields that hold its items or its ids.</summary>
    public FieldRole[] Roles { get; }

    /// <summary>The field name cache for a record that is an object. Its slots are indexes into <see cref="Roles"/>.</summary>
    public FieldNameCache RecordNames { get; }

    /// <summary>The field name cache for the items of a list. Its slots are indexes into <see cref="StationNames"/>.</summary>
    public FieldNameCache ItemNames { get; }

    /// <summary>The field name cache for the object in the field <c>output</c>.</summary>
    public FieldNameCache OutputNames { get; }

    /// <summary>The locator that finds ids in a second pass; null unless an id path leads into nested objects.</summary>
    public FieldLocator? NestedStations { get; }
    public IReadOnlyList<string> StationPaths { get; }

    /// <summary>The rejection for an item without a station id.</summary>
    public Rejection NoId { get; }

    /// <summary>The rejection for an item whose id field is present but null.</summary>
    public Rejection NullId { get; }

    public TopicConfiguration Topic => topic;

    /// <summary>The locator of the time field by which the items of a station event are sorted.</summary>
    public FieldLocator? Order { get; }

    /// <summary>A description of the envelope, for rejection messages.</summary>
    public string Expected { get; }

    private ValueSchema RecordSchema()
    {
        var isList = AllowsList && ObjectRank == NoRank && OutputRank == NoRank && listFields.Count == 0;
        if (isList) return ListSchema(0);
        var record = new ValueSchema(
            FieldType.Object) { ListForm = !IsGlobal && (AllowsList || ObjectRank != NoRank) ? ListSchema(0) : null };
        foreach (var (name, rank) in listFields) record.GetOrAddField(name, ListSchema(rank));
        if (OutputRank != NoRank) record.Add("output", FieldType.Object);
        if (!IsGlobal) AddStations(record);
        return record;
    }

    // A global record is not split, so none of its items can be rejected individually.
    private ValueSchema ListSchema(int rank)
    {
        if (IsGlobal) return new ValueSchema(FieldType.List);
        var item = new ValueSchema(FieldType.Object);
        AddStations(item);
        return new ValueSchema(FieldType.List) { Rank = rank, Element = item };
    }

    private void AddStations(ValueSchema item)
    {
        foreach (var path in StationPaths) item.Add(path, FieldType.Any);
    }

    private FieldRole RoleOf(byte[] name)
    {
        bool Is(byte[] other) => other.AsSpan().SequenceEqual(name);
        return new FieldRole(
            name,
            listFields.Where(field => Is(field.Name)).Select(field => field.Rank).DefaultIfEmpty(NoRank).Min(),
            OutputRank != NoRank && name.AsSpan().SequenceEqual("output"u8),
            Array.FindIndex(StationNames, Is));
    }

    private static string Describe(EnvelopeForm form) => form.Kind switch
    {
        EnvelopeKind.Object => "an object",
        EnvelopeKind.List => "a list",
        EnvelopeKind.Output => "an object with the field 'output'",
        _ => $"an object with the list '{form.Member}'",
    };
}

/// <summary>The role of a top-level record field in the envelope.</summary>
/// <param name="Rank">The rank of the item list that the field holds, or <see cref="EnvelopePlan.NoRank"/> if it holds none.</param>
/// <param name="IsOutput">True if the field holds a single module result.</param>
/// <param name="Station">The index among the station id paths, or -1 if the field is not a station id.</param>
internal readonly record struct FieldRole(byte[] Name, int Rank, bool IsOutput, int Station);
