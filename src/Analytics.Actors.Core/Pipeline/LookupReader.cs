using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>Reads the section <c>lookups</c>, and the key <c>station</c> of the topics that use a lookup.</summary>
internal static class LookupReader
{
    public const string IdField = "id", StationField = "station";

    /// <summary>Returns the configuration of each lookup's device window, by the name of the lookup.</summary>
    public static OrderedDictionary<string, TopicConfiguration> ReadAll(
        ConfigurationObject section, LocalClock? timeZone, IdCase idCase, IDeviceProtocol protocol)
    {
        var lookups = new OrderedDictionary<string, TopicConfiguration>(StringComparer.Ordinal);
        foreach (var name in section.Keys)
        {
            var value = section.Find(name)!;
            if (!TopicReader.IsTopicName(name)) value.Reject($"a lookup name must be {TopicReader.TopicNameForm}");
            if (value.Section() is { } lookup) lookups.Add(name, Read(name, lookup, timeZone, idCase, protocol));
        }

        return lookups;
    }

    /// <summary>Reads <c>{ "lookup": NAME, "by": PATH }</c>.</summary>
    /// <param name="isView">Null for a source, whose declarations may be views or not.</param>
    public static (LookupConfiguration? Lookup, string? By) ReadReference(
        ConfigurationObject station, IReadOnlyDictionary<string, TopicConfiguration> lookups, IDeviceProtocol protocol, bool? isView)
    {
        var named = station.Find("lookup");
        var by = station.Find("by");
        if (named is null) station.ReportMissing("lookup", "must be the name of an entry of \"lookups\"");
        if (by is null && isView == false) station.ReportMissing("by", "must be the path of the device id in an item");
        station.Close();
        var path = by is null ? null : FieldReader.Path(by);
        var deviceField = protocol.DeviceField;
        if (isView == true && path is not null && path != deviceField) by!.Reject($"must be \"{deviceField}\" for an OCPP view");
        if (named?.Text("the name of a lookup") is not { } name) return (null, path);
        var known = lookups.Count == 0 ? "Declare it in \"lookups\"" : $"The lookups are \"{string.Join("\", \"", lookups.Keys)}\"";
        if (!lookups.TryGetValue(name, out var window)) named.Reject($"unknown lookup. {known}{NearestName.Suggest(name, lookups.Keys)}");
        return (window?.Lookup, path);
    }

    /// <summary>
    /// Makes the device part of the keys of a grid, because the devices of a station often use the same connector numbers.
    /// </summary>
    public static TopicConfiguration SeparateDevices(TopicConfiguration topic, string by, ConfigurationValue station)
    {
        if (topic.Grid is not { } grid) return topic;
        var mayShareStation = topic.Lookup?.Entries is not { } entries || entries.Values.Distinct().Count() < entries.Count;
        if (mayShareStation && grid.RowSeries.Any(series => grid.Keys is null || series.Sampling?.Kind != SeriesKind.Delta))
        {
            station.RejectUnlessStored("the devices of a station would overwrite each other in \"rowSeries\". To keep them apart, "
                + (grid.Keys is null ? $"declare \"keys\": \"{by}\" and " : "") + "move these series to \"series\"");
        }

        if (grid.Keys is null || grid.Keys == by || grid.KeyParts.Contains(by)) return topic;
        return topic with { Grid = grid with { KeyParts = [by, .. grid.KeyParts] } };
    }

    private static TopicConfiguration Read(string name, ConfigurationObject section, LocalClock? timeZone, IdCase idCase, IDeviceProtocol protocol)
    {
        var file = section.Find("file");
        var isTable = file is not null || section.Has("entries");
        if (isTable == section.Has("source")) section.ReportMissing("source", "must have either \"source\", or \"file\" or \"entries\"");
        if (file?.Text("the path of a CSV file", lengthMax: 4096) is not null && !section.Has("entries"))
            file.Reject("has not been loaded. Apply the pipeline with \"analytics config apply\", which adds the file's content as \"entries\"");
        foreach (var key in (string[])["transform", "unwrap", "start", "startFallback", "warm", "outOfRange", "order", "schemaRegistry",
            "keyFormat", "headerFormat"])
            section.Forbid(key, isTable, "applies only to a lookup with a \"source\"");

        var defaults = new LookupConfiguration(name);
        var lookup = defaults with
        {
            Entries = section.Find("entries")?.Section() is { } entries ? ReadEntries(entries, idCase) : null,
            HoldMs = section.Find("hold")?.Duration() ?? defaults.HoldMs,
            HoldItems = (int)(section.Find("holdItems")?.Integer(1, 100_000) ?? defaults.HoldItems),
        };
        var window = new TopicConfiguration
        {
            Name = lookup.WindowName, Envelope = [new(EnvelopeKind.Object), new(EnvelopeKind.List)], StationPaths = [IdField],
            Protocol = protocol, IdCase = idCase,
            Lookup = lookup, IsDeviceWindow = true, IsDerived = true, Triggers = false, Start = new StartPosition(StartKind.Earliest),
        };
        window = TopicReader.ReadSource(section, window, timeZone);
        section.Close();
        return window;
    }

    private static Dictionary<string, string> ReadEntries(ConfigurationObject section, IdCase idCase)
    {
        var entries = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (device, value) in section.Fields())
        {
            var station = value.Kind == JsonValueKind.Number ? value.Display : value.Text("the id of a station")?.Trim();
            if (station is null) continue;
            if (station.Length == 0 || station.Any(char.IsControl)) value.Reject("must be the id of a station, without control characters");
            else if (!entries.TryAdd(InCase(device.Trim()), InCase(station))) value.Reject("names a device that already has an entry");
        }

        return entries;

        string InCase(string id) => idCase switch { IdCase.Upper => id.ToUpperInvariant(), IdCase.Lower => id.ToLowerInvariant(), _ => id };
    }
}
