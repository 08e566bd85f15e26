using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Stations;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Shards;

/// <summary>Converts the private states of modules to and from store rows. Each station and module has its own row, written only on a change.</summary>
/// <remarks>The rows have the kind and the key form of a window, with a name that no topic can have. Earlier releases treat such a row as the window
/// of a removed topic: they do not read it, they move it when they reshard, and they delete it only when an operator forgets the station.</remarks>
internal static class ModuleStateRows
{
    private const string Prefix = "#state:";

    /// <summary>The part of a row's key that follows the station id.</summary>
    public static string RowName(string module) => Prefix + module;

    /// <summary>Returns the module whose state a window key names, or null if the key names a window.</summary>
    public static string? ModuleOf(string key) =>
        StationRows.NameOf(key) is var name && name.StartsWith(Prefix, StringComparison.Ordinal) ? name[Prefix.Length..].ToString() : null;

    /// <summary>Returns the state in a row, or null if the row holds something else.</summary>
    public static ModuleState? Read(EntityState row)
    {
        if (row.Kind != EntityKind.Window || ModuleOf(row.Key) is not { } module) return null;
        var stored = PrivateState.Parser.ParseFrom(row.State);
        return new ModuleState(module, stored.Json.ToByteArray(), stored.ChangedMs);
    }

    /// <summary>Adds the rows of the states that have changed.</summary>
    public static void SaveChanged(Station station, List<EntityState> entities)
    {
        if (station.States is not { IsDirty: true } states) return;
        foreach (var (module, json, changedMs, _) in states.TakeChanged())
        {
            var stored = json.Length == 0 ? null : new PrivateState { Json = UnsafeByteOperations.UnsafeWrap(json), ChangedMs = changedMs }.ToByteArray();
            entities.Add(new EntityState(EntityKind.Window, StationRows.WindowKey(station.Id, RowName(module)), stored));
        }

        if (states.IsEmpty) station.States = null;
    }

    /// <summary>Returns true if the row holds the state of a module that the pipeline does not declare, and its retention has ended.</summary>
    public static bool IsAbandoned(EntityState row, PipelineConfiguration pipeline, long nowMs) =>
        ModuleOf(row.Key) is { } module && !pipeline.Modules.ContainsKey(module)
        && PrivateState.Parser.ParseFrom(row.State).ChangedMs <= nowMs - ModuleStates.RetentionMs;
}
