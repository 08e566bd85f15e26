using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline.Items;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Transforms;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>
/// Reads one topic of the pipeline file. Every key is validated, even if another key is invalid. A key that has no effect in combination
/// with the other keys is rejected, because its author expects an effect.
/// </summary>
internal static class TopicReader
{
    public const string TopicNameForm = "1 to 249 letters, digits, dots, hyphens and underscores (Kafka's naming rule)";

    private const int WindowMax = 1_000_000;

    public static bool IsTopicName(string name) =>
        name.Length is > 0 and <= 249 && name is not ("." or "..") && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');

    /// <summary>Returns true if the text is a dot-separated field path without empty segments.</summary>
    public static bool IsPath(string path) => path.Split('.').All(segment => segment.Trim().Length > 0);

    /// <summary>Returns the default configuration of a module's output topic, whose records are batch uploads or single results.</summary>
    public static TopicConfiguration Output(string name, string module, IDeviceProtocol protocol) => new()
    {
        Name = name,
        Protocol = protocol,
        Envelope = [new(EnvelopeKind.Member, "stations"), new(EnvelopeKind.Member, "results"), new(EnvelopeKind.Output)],
        StationPaths = ["station_id", "stationId"],
        Mode = UpdateMode.Append,
        Shape = ShapeKind.Flat,
        OutputOf = module,
        HasUploadFormat = true,
    };

    public static TopicConfiguration Read(
        string name, ConfigurationObject section, string? outputOf, IReadOnlyDictionary<string, TopicConfiguration> lookups,
        LocalClock? pipelineTimeZone, IDeviceProtocol protocol)
    {
        var view = protocol.ReadView(section);
        var entries = protocol.ReadFormat(section);
        section.Forbid("format", !section.Has(protocol.Key), "applies only to an OCPP view");
        var defaults = outputOf is null
            ? new TopicConfiguration { Name = name, Protocol = protocol, Envelope = [new(EnvelopeKind.Object)], StationPaths = ["stationId", "station_id"] }
            : Output(name, outputOf, protocol);
        var scope = section.Find("scope")?.Choice(("station", TopicScope.Station), ("global", TopicScope.Global)) ?? defaults.Scope;
        var isKeyed = ReadKeyed(section, scope, outputOf);
        var station = section.Find("station");
        var (lookup, by) = station?.Kind == JsonValueKind.Object
            ? LookupReader.ReadReference(station.Section()!, lookups, protocol, view is not null)
            : default;
        var stationPaths = by is not null ? [by] : station is { Kind: not JsonValueKind.Object }
            ? ReadPaths(station) : defaults.StationPaths;
        section.Forbid("station", view is not null && station?.Kind != JsonValueKind.Object,
            "must be { \"lookup\": NAME, \"by\": \"charger\" } for an OCPP view. Without a lookup, each charger is a station");
        section.Forbid(
            "station", scope == TopicScope.Global, "a global topic has no station id. Remove \"station\" or set \"scope\" to \"station\"");

        var modeValue = section.Find("mode");
        var mode = modeValue?.Choice(
            ("append", UpdateMode.Append), ("merge", UpdateMode.Merge), ("replace", UpdateMode.Replace), ("device", UpdateMode.Device),
            ("second", UpdateMode.Second)) ?? ShapeReader.DefaultMode(section, defaults.Mode);
        if (scope == TopicScope.Global && mode is (UpdateMode.Device or UpdateMode.Second))
        {
            modeValue!.Reject("a global topic must have mode \"append\", \"merge\" or \"replace\"");
        }

        var device = section.Find("device")?.Text("the name of the field that identifies the device");
        var window = (int)(section.Find("window")?.Integer(1, WindowMax) ?? defaults.Window);
        var shape = ShapeReader.Read(section, mode, defaults.Shape);
        var hasDevices = mode == UpdateMode.Device || (mode == UpdateMode.Merge && shape.Kind == ShapeKind.Devices);
        section.Forbid("device", !hasDevices, "applies only to mode \"device\", or to mode \"merge\" with shape \"devices\"");
        if (hasDevices && !section.Has("device"))
            section.ReportMissing("device",
                $"is required for {(mode == UpdateMode.Device ? "mode \"device\"" : "shape \"devices\"")}. Name the field that identifies the device");
        section.Forbid(
            "window", mode == UpdateMode.Device, "mode \"device\" keeps only the latest payload of each device. Remove \"window\"");
        section.Forbid("window", mode == UpdateMode.Merge && shape.Kind != ShapeKind.Grid && window > 1,
            "mode \"merge\" keeps a single entry. Remove \"window\" or use mode \"append\"");
        var period = section.Find("period")?.Duration();
        var align = section.Find("align")?.Choice(
            ("period", GridAlignment.Period), ("newest", GridAlignment.Newest), ("end", GridAlignment.End))
            ?? defaults.Align;
        section.Forbid("period", shape.Kind != ShapeKind.Grid, "applies only to shape \"grid\"");
        section.Forbid("align", shape.Kind != ShapeKind.Grid, "applies only to shape \"grid\"");
        if (shape.Kind == ShapeKind.Grid && !section.Has("period"))
            section.ReportMissing("period", "is required for shape \"grid\". Set the length of a period, such as \"1h\"");

        var pad = section.Find("pad")?.Flag() ?? false;
        section.Forbid("pad", pad && shape.Kind != ShapeKind.Fields, "applies only to shape \"fields\"");
        var fill = section.Find("fill")?.Choice(
            ("zero", FillStrategy.Zero), ("forward", FillStrategy.Forward), ("linear", FillStrategy.Linear),
            ("missing", FillStrategy.Missing))
            ?? defaults.Fill;
        section.Forbid("fill", shape.Kind != ShapeKind.Grid && !(shape.Kind == ShapeKind.Fields && (pad || window > 1)),
            "applies only to shape \"grid\", or to shape \"fields\" with \"window\" greater than 1 or \"pad\": true");

        var ownTimeZone = PipelineReader.ReadTimeZone(section);
        var timeZone = ownTimeZone ?? pipelineTimeZone;
        var topic = ReadSource(section, defaults, timeZone) with
        {
            Envelope = section.Find("envelope") is { } envelope ? ReadEnvelope(envelope) : defaults.Envelope,
            View = view,
            Entries = entries,
            Lookup = lookup,
            StationPaths = stationPaths,
            Scope = scope,
            Keyed = isKeyed,
            TimeField = ReadTimeField(section),
            TimeZone = ownTimeZone,
            AheadMaxMs = section.Find("maxAhead")?.Duration(),
            OrderField = ReadOrderField(section, scope),
            Mode = mode,
            DeviceField = hasDevices ? device : null,
            Window = window,
            PeriodMs = period,
            Align = align,
            Shape = shape.Kind,
            ShapeField = shape.Field,
            Grid = shape.Grid,
            Aligned = shape.Aligned,
            Tariff = shape.Tariff,
            ColumnsField = shape.ColumnsField,
            Fill = fill,
            Pad = pad,
            Fields = FieldReader.ReadSelected(section, shape.Kind),
            Absent = section.Find("absent")?.Choice(("omit", AbsentFields.Omit), ("null", AbsentFields.Null)) ?? defaults.Absent,
            TtlMs = section.Find("ttl")?.Duration(),
            External = section.Find("external")?.Flag() ?? false,
        };
        topic = ItemRules.ReadSenders(section, ReadSampling(section, topic));
        if (view is not null) topic = view.Complete(topic, section);
        if (lookup is not null && by is not null && view is null) topic = LookupReader.SeparateDevices(topic, by, station!);
        // A transform returns an item or a list of items.
        if (topic.Transform is not null && !section.Has("envelope"))
            topic = topic with { Envelope = [new(EnvelopeKind.Object), new(EnvelopeKind.List)] };
        if (topic.Tariff is { Count: 0 } && topic.Fields.Count == 0)
            section.ReportMissing("fields", "is required for a tariff without numbered fields");
        section.Forbid("external", outputOf is null, "applies only to a module's output topic that other producers also write to");
        var splitsUploads = defaults.HasUploadFormat && topic.Unwrap.Count == 0 && topic.Envelope.SequenceEqual(defaults.Envelope);
        var keepsStation = topic.StationPaths.SequenceEqual(defaults.StationPaths);
        topic = topic with { HasUploadFormat = splitsUploads && keepsStation, IsRekeyed = splitsUploads && !keepsStation && !topic.External };
        section.Forbid("absent", !FieldReader.Selects(shape.Kind) || shape.Kind == ShapeKind.Columns,
            "applies only to the shapes \"fields\", \"devices\" and \"tariff\". The shapes \"columns\" and \"aligned\" use the field's \"default\"");
        section.Close();
        return topic;
    }

    /// <summary>Validates an entry of the section <c>sources</c>.</summary>
    public static void ValidateShared(
        ConfigurationObject section, IReadOnlyDictionary<string, TopicConfiguration> lookups, LocalClock? pipelineTimeZone, IDeviceProtocol protocol)
    {
        protocol.ReadFormat(section);
        ReadKeyed(section, TopicScope.Station, null);
        section.Find("maxAhead")?.Duration();
        if (section.Find("station") is { } station)
        {
            if (station.Kind == JsonValueKind.Object) LookupReader.ReadReference(station.Section()!, lookups, protocol, isView: null);
            else ReadPaths(station);
        }

        var defaults = new TopicConfiguration { Name = "", Protocol = protocol, Envelope = [], StationPaths = [] };
        ReadDecoding(section, defaults, PipelineReader.ReadTimeZone(section) ?? pipelineTimeZone);
        section.Close();
    }

    /// <summary>Reads the keys that select and decode the records of a declaration or a lookup.</summary>
    public static TopicConfiguration ReadSource(ConfigurationObject section, TopicConfiguration defaults, LocalClock? timeZone)
    {
        var source = section.Find("source")?.Text("the name of a Kafka topic");
        section.Forbid("source", source is not null && !IsTopicName(source), $"must be {TopicNameForm}");
        return ReadDecoding(section, defaults with { Source = source }, timeZone);
    }

    private static TopicConfiguration ReadDecoding(ConfigurationObject section, TopicConfiguration defaults, LocalClock? timeZone)
    {
        var start = ReadStart(section, defaults.Start.Kind, timeZone);
        if (start.Kind == StartKind.Earliest && section.Find("warm") is { } warm)
            warm.Warn("has no effect, because no record precedes the start \"earliest\". Set \"start\" to \"latest\" or to a timestamp");
        return defaults with
        {
            Transform = ReadTransform(section.Find("transform")),
            Unwrap = Wrappings.Read(section),
            KeyFormat = KeyFormats.Read(section),
            HeaderFormat = KeyFormats.ReadForHeaders(section),
            Registry = section.Find("schemaRegistry")?.Choice(
                ("both", RegistryUse.Both), ("value", RegistryUse.Value), ("key", RegistryUse.Key), ("none", RegistryUse.None))
                ?? defaults.Registry,
            Start = start,
            WarmMs = section.Find("warm")?.Duration(zeroAllowed: true),
            AllowsZeroId = section.Find("allowZeroId")?.Flag() ?? false,
            OutOfRange = ReadOutOfRange(section, timeZone),
            Order = section.Find("order")?.Choice(
                ("timestamp", RecordOrder.Timestamp), ("estimated", RecordOrder.Estimated), ("arrival", RecordOrder.Arrival)) ?? RecordOrder.Timestamp,
        };
    }

    private static string? ReadTransform(ConfigurationValue? value)
    {
        if (value?.Text("a JMESPath expression", Transform.LengthMax) is not { } text) return null;
        try
        {
            Transform.Check(text);
        }
        catch (TransformException invalid)
        {
            value.Reject($"must be a JMESPath expression: {invalid.Message}");
        }

        return text;
    }

    private static TopicConfiguration ReadSampling(ConfigurationObject section, TopicConfiguration topic)
    {
        const string NeedsKind = "applies only to a grid with a series that has a \"kind\"";
        var isSampled = topic.Grid is { IsSampled: true };
        foreach (var key in (string[])["id", "lateness", "openPeriod"]) section.Forbid(key, !isSampled, NeedsKind);
        section.Forbid("mode", isSampled && topic.Mode != UpdateMode.Merge, "must be \"merge\" if a series has a \"kind\"");
        section.Forbid("align", isSampled && topic.Align != GridAlignment.Period, "must be \"period\" if a series has a \"kind\"");
        section.Forbid("scope", isSampled && topic.Scope == TopicScope.Global, "must be \"station\" if a series has a \"kind\"");

        var triggers = section.Find("triggers");
        var word = triggers is not null && triggers.TryString(out var text) ? text : null;
        var onPeriod = triggers is null ? isSampled : word is "period" or "clock";
        section.Forbid("triggers", onPeriod && !isSampled, $"\"{word}\" {NeedsKind}");
        var isOtherWord = !onPeriod && triggers is { Kind: not (JsonValueKind.True or JsonValueKind.False) };
        section.Forbid("triggers", isOtherWord,
            isSampled ? "must be \"period\", \"clock\", true or false"
                : "must be true or false, or \"period\" or \"clock\" if a series has a \"kind\"");
        return topic with
        {
            IdField = section.Find("id") is { } id ? FieldReader.Path(id) : null,
            LatenessMs = section.Find("lateness")?.Duration(zeroAllowed: true) ?? topic.LatenessMs,
            IncludesOpenPeriod = section.Find("openPeriod")?.Flag() ?? false,
            TriggersOnPeriod = onPeriod,
            ClosesByClock = word == "clock",
            // A global record concerns every station at once, so it triggers modules only on request.
            Triggers = onPeriod || isOtherWord || (triggers?.Flag() ?? topic.Scope != TopicScope.Global),
        };
    }

    // The value "station" is a synonym of true.
    private static bool ReadKeyed(ConfigurationObject section, TopicScope scope, string? outputOf)
    {
        if (section.Find("keyed") is not { } keyed) return false;
        var isKeyed = (keyed.TryString(out var text) && text == "station" ? true : keyed.Flag()) ?? false;
        if (isKeyed && scope == TopicScope.Global) keyed.Reject("a global record has no station id to use as its key. Remove \"keyed\"");
        if (isKeyed && outputOf is not null) keyed.Reject($"the uploads of module \"{outputOf}\" are keyed by batch. Remove \"keyed\"");
        return isKeyed;
    }

    private static List<string> ReadPaths(ConfigurationValue value)
    {
        var paths = new List<string>();
        foreach (var entry in TextOrList(value, "the path of the station id, or a list of such paths"))
        {
            if (entry.Text("the path of the station id") is not { } path) continue;
            if (!IsPath(path)) entry.Reject("must be a dot-separated field path without empty segments");
            else if (paths.Contains(path)) entry.Reject("is listed twice. Remove the duplicate");
            else paths.Add(path);
        }

        return paths;
    }

    private static List<EnvelopeForm> ReadEnvelope(ConfigurationValue value)
    {
        const string form =
            "\"object\", \"list\", the name of the field that contains the list, { \"member\": NAME }, { \"single\": \"output\" }, or a list of these";
        var forms = new List<EnvelopeForm>();
        foreach (var entry in TextOrList(value, form))
        {
            var envelope = entry.Kind switch
            {
                JsonValueKind.Object => ReadEnvelopeObject(entry.Section()!),
                JsonValueKind.String when entry.Text("a field name") is { } name => name switch
                {
                    "object" => new EnvelopeForm(EnvelopeKind.Object),
                    "list" => new EnvelopeForm(EnvelopeKind.List),
                    _ => new EnvelopeForm(EnvelopeKind.Member, name),
                },
                _ => null,
            };
            if (entry.Kind is not (JsonValueKind.Object or JsonValueKind.String)) entry.Reject($"must be {form}");
            if (envelope is null) continue;
            if (entry.Kind == JsonValueKind.String && envelope.Member is { } named) entry.WarnIfNearKeyword(named, "object", "list");
            if (forms.Contains(envelope)) entry.Reject("is listed twice. Remove the duplicate");
            else forms.Add(envelope);
        }

        return forms;
    }

    // The object form is needed for fields named "object" or "list", and for the single result of a module.
    private static EnvelopeForm? ReadEnvelopeObject(ConfigurationObject section)
    {
        var field = section.Find("member")?.Text("the name of the field that contains the list");
        var single = section.Find("single")?.Choice(("output", true));
        if (section.Has("member") == section.Has("single"))
            section.ReportMissing("member", "exactly one of \"member\" and \"single\" is required");
        section.Close();
        if (field is not null) return new EnvelopeForm(EnvelopeKind.Member, field);
        return single is null ? null : new EnvelopeForm(EnvelopeKind.Output);
    }

    // Accepts a single value or a non-empty list.
    private static IReadOnlyList<ConfigurationValue> TextOrList(ConfigurationValue value, string form)
    {
        if (value.Kind is JsonValueKind.String or JsonValueKind.Object) return [value];
        var entries = value.List(form) ?? [];
        if (value.Kind == JsonValueKind.Array && entries.Count == 0) value.Reject($"must not be empty. Specify {form}");
        return entries;
    }

    // The value "record" selects the record timestamp, which is also the default.
    private static string? ReadTimeField(ConfigurationObject section)
    {
        if (section.Find("time") is not { } value || value.Text("the name of the event-time field, or \"record\"") is not { } field)
            return null;
        if (field == "record") return null;
        if (!IsPath(field)) value.Reject("must be a dot-separated field path without empty segments, or \"record\"");
        else value.WarnIfNearKeyword(field, "record");
        return field;
    }

    private static string? ReadOrderField(ConfigurationObject section, TopicScope scope)
    {
        var field = section.Find("orderBy") is { } value ? FieldReader.Path(value) : null;
        section.Forbid("orderBy", scope == TopicScope.Global, "does not apply to a global topic, because each record is a single item");
        return field;
    }

    private static StartPosition ReadStart(ConfigurationObject section, StartKind usual, LocalClock? timeZone)
    {
        var start = ReadPosition(section, "start", usual, StartKind.Stop, timeZone,
            "must be \"latest\", \"earliest\", \"timestamp:TIME\" (TIME such as 2025-11-04T00:00:00+08:00) or \"group:NAME\"");
        var value = section.Find("startFallback");
        var fallback = value?.Choice(("earliest", StartKind.Earliest), ("latest", StartKind.Latest));
        if (start.Kind == StartKind.Group) return start with { Fallback = fallback ?? start.Fallback };
        value?.Warn("has no effect, because \"start\" is not \"group:NAME\"");
        return start;
    }

    private static StartPosition ReadOutOfRange(ConfigurationObject section, LocalClock? timeZone) =>
        ReadPosition(section, "outOfRange", StartKind.Stop, StartKind.Group, timeZone,
            "must be \"stop\", \"earliest\", \"latest\" or \"timestamp:TIME\" (TIME such as 2025-11-04T00:00:00+08:00)");

    /// <param name="refused">The one kind of position that this key does not accept.</param>
    private static StartPosition ReadPosition(
        ConfigurationObject section, string key, StartKind usual, StartKind refused, LocalClock? timeZone, string rule)
    {
        if (section.Find(key) is not { } value) return new StartPosition(usual);
        value.TryString(out var text);
        var place = PositionText.ReadConfigured(text, timeZone ?? LocalClock.Utc);
        var needsZone = timeZone is null && place != PositionText.ReadConfigured(text, LocalClock.Of(TimeSpan.FromHours(1)));
        if (needsZone) value.Reject("must end in an offset such as Z or +01:00, because the pipeline has no \"timeZone\"");
        else if (place is null || place.Kind == refused) value.Reject(rule);
        else return place;
        return new StartPosition(usual);
    }
}
