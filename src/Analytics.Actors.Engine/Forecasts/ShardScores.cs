using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Engine.Forecasts;

/// <summary>
/// The forecast scores of all stations of one shard, by module. They are checkpointed together with the stations' ledgers, so they count each value
/// exactly once, and reading them loads no station.
/// </summary>
internal sealed class ShardScores(PipelineConfiguration pipeline)
{
    private readonly SortedDictionary<string, VersionScores> modules = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, VersionScores> Modules => modules;

    /// <summary>Restarts the module's scores if the version is new.</summary>
    public void UseVersion(string module, string version, long nowMs)
    {
        if (modules.GetValueOrDefault(module)?.Version != version) modules[module] = new VersionScores(version, nowMs);
    }

    /// <summary>Adds scores, unless they belong to a version that has been replaced.</summary>
    /// <param name="station">The station's totals, which name the version. After resharding, this shard may not know the version yet.</param>
    public void Add(string module, VersionScores station, in ForecastScores scores)
    {
        var totals = modules.GetValueOrDefault(module);
        if (totals?.Version == station.Version) modules[module] = totals with { Scores = totals.Scores + scores };
        else if (totals is null || totals.SinceMs < station.SinceMs) modules[module] = station with { Scores = scores };
    }

    /// <summary>Adds the stored scores of a shard. Scores of a declaration that has been changed or removed are dropped.</summary>
    public ShardScores Restore(IEnumerable<ModuleScoresState> saved)
    {
        foreach (var module in saved.Where(module => pipeline.Modules.GetValueOrDefault(module.Module)?.Forecast?.Hash == module.Declaration))
        {
            var totals = VersionScores.From(module.Totals);
            modules[module.Module] = modules.TryGetValue(module.Module, out var other) ? VersionScores.Merge([other, totals])! : totals;
        }

        return this;
    }

    public IEnumerable<ModuleScoresState> Save() => modules.Count == 0 ? [] : modules.Select(module =>
        new ModuleScoresState { Module = module.Key, Declaration = pipeline.Modules[module.Key].Forecast!.Hash, Totals = module.Value.ToState() });
}
