using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Node.Http.Stations;

/// <summary>Captures and describes the lookup entries of a device. Its windows are internal, and never appear as topics.</summary>
internal static class DeviceViews
{
    /// <summary>Loads the entries of a device from its stored rows.</summary>
    public static List<DeviceEntry> Load(PipelineConfiguration pipeline, string id, IReadOnlyList<EntityState> rows)
    {
        var device = new DeviceWindows(new WindowContexts(pipeline.TimeZone, long.MaxValue));
        foreach (var topic in pipeline.DeviceWindows.Values)
        {
            var key = StationRows.WindowKey(id, topic.Name);
            if (rows.FirstOrDefault(row => row.Kind == EntityKind.Window && row.Key == key) is { State: { } state }) device.Restore(topic, state);
        }

        return device.EntriesOf(id);
    }

    /// <summary>Returns all entries of an id. An entry of a fixed table needs no window, so it comes from the pipeline.</summary>
    public static List<DeviceEntry> EntriesOf(PipelineConfiguration pipeline, CapturedStation captured) =>
    [
        .. captured.DeviceEntries.Concat(pipeline.DeviceWindows.Values.Select(window => window.Lookup).OfType<LookupConfiguration>()
                .Where(lookup => lookup.Entries?.ContainsKey(captured.Id) == true)
                .Select(lookup => new DeviceEntry(lookup.Name, lookup.Entries![captured.Id], 0)))
            .DistinctBy(entry => entry.Lookup),
    ];

    /// <summary>Returns a sentence that says where the items of a device go.</summary>
    public static string Describe(string id, DeviceEntry entry) => entry.Station is { } station
        ? $"Device \"{id}\" belongs to station \"{station}\" in lookup \"{entry.Lookup}\"."
        : $"Device \"{id}\" has no entry in lookup \"{entry.Lookup}\" and holds {entry.HeldItems} {(entry.HeldItems == 1 ? "item" : "items")}.";

    /// <summary>Returns the advice for a device without an entry, and the command to run next.</summary>
    public static (string Detail, string Next) Advice(PipelineConfiguration pipeline, DeviceEntry entry)
    {
        var window = pipeline.DeviceWindows.GetValueOrDefault(entry.Lookup + LookupConfiguration.WindowSuffix);
        if (window?.Lookup is not { } lookup) return ("", "analytics config show");
        var limit = $"An item that waits for {DurationText.Of(lookup.HoldMs)} becomes a dead letter.";
        return window.Source is { } source
            ? ($"Publish its entry to topic {source}. {limit}", $"analytics records {source}")
            : ($"Add its entry to the lookup's table, and apply the pipeline. {limit}", "analytics config apply FILE");
    }
}
