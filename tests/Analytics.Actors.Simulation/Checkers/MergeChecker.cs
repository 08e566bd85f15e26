using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks merged windows. Each METERS record updates at most one of two fields of a station. A module input must hold the latest value of both
/// fields, as stated by its last record.
/// </summary>
internal sealed class MergeChecker(Cluster cluster)
{
    public static readonly string[] Fields = ["was", "west", "wide"];

    private readonly HashSet<string> forgotten = [];

    public void Forgotten(string station) => forgotten.Add(station);

    public void OnCallStart(ModuleCall call, Action<Finding> report)
    {
        if (call.Input.Span is not null || Text(call, "was") is not { } was) return;
        // An owner that has lost its shard may have missed what the new owner read. None of its work counts.
        if (call.Id.Epoch != cluster.Store.EpochOf(call.Id.Shard)) return;
        // Skipped records may be missing, and a station starts empty if another version gives it another id.
        if (cluster.Checkers.HasSkipped || cluster.Store.Version > 1) return;
        var sides = was.Split(' ');
        foreach (var (name, due) in new[] { ("west", sides[0]), ("wide", sides[1]) })
        {
            var found = Text(call, name) ?? "";
            // A forgotten station has only the values that arrived afterwards.
            if (found == due || (found.Length == 0 && forgotten.Contains(call.Input.Station))) continue;
            report(new Finding($"{call.Module.Name} of {call.Input.Station} got {name} {found} where {due} was said last", call.Input.Station));
        }
    }

    private static string? Text(ModuleCall call, string name) =>
        call.Input.Names.Contains(name) ? JsonSerializer.Deserialize<string>(call.Input.GetJson(name).Span) : null;
}
