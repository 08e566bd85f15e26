using System.Runtime.CompilerServices;
using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Engine.Routing;

/// <summary>
/// A hash of the settings that determine the stations of the views with timers: their lookups, and the entries of fixed tables. If it
/// differs from the stored hash, a shard loads all of its devices, so that silent devices also move.
/// </summary>
internal static class LookupDigest
{
    /// <summary>The digest of a pipeline in which no such view has a lookup. Earlier releases stored this value too.</summary>
    public const uint None = 0;

    /// <summary>The digest of a shard that has not loaded all of its devices yet.</summary>
    public const uint Moving = 1;

    // A table can be large, and all shards of a node have the same pipeline.
    private static readonly ConditionalWeakTable<PipelineConfiguration, StrongBox<uint>> Known = new();

    public static uint Of(PipelineConfiguration pipeline) => Known.GetValue(pipeline, static known => new(Compute(known))).Value;

    private static uint Compute(PipelineConfiguration pipeline)
    {
        var views = pipeline.Topics.Values.Where(topic => topic.View is { HasTimers: true }).ToList();
        if (views.TrueForAll(view => view.Lookup is null)) return None;
        var sum = 0u;
        foreach (var view in views)
        {
            Add($"{view.Name}\n{view.Lookup?.Name}");
            if (view.Lookup is null || pipeline.DeviceWindows[view.Lookup.WindowName].Lookup!.Entries is not { } entries) continue;
            foreach (var (device, station) in entries) Add($"{view.Name}\n{device}\n{station}");
        }

        return Math.Max(sum, Moving + 1);

        // A sum does not depend on the order of the entries.
        void Add(string text) => sum = unchecked(sum + Murmur2.Hash(Encoding.UTF8.GetBytes(text)));
    }
}
