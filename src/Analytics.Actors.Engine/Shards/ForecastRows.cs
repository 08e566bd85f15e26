using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards;

/// <summary>Converts forecast ledgers to and from store rows. Each station and module has its own row, in the form of <see cref="ModuleStateRows"/>.</summary>
internal static class ForecastRows
{
    private const string Prefix = "#scores:";

    /// <summary>The parts of the keys that follow the station id.</summary>
    public static IEnumerable<string> RowNames(PipelineConfiguration pipeline) =>
        pipeline.Modules.Values.Where(module => module.Forecast is not null).Select(module => Prefix + module.Name);

    /// <summary>Returns true if the window key names a ledger.</summary>
    public static bool IsLedger(string key) => StationRows.NameOf(key).StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Returns true if the window key names the ledger of a module that no longer declares a forecast.</summary>
    public static bool IsAbandoned(string key, PipelineConfiguration pipeline) => IsLedger(key) && ModuleOf(key, pipeline) is null;

    /// <summary>Returns the ledger in a row, or null if the row holds something else.</summary>
    public static StationForecast? Read(EntityState row, PipelineConfiguration pipeline) =>
        row.Kind == EntityKind.Window && IsLedger(row.Key) && ModuleOf(row.Key, pipeline) is { } module ? new StationForecast(module, row.State) : null;

    public static void SaveChanged(Station station, List<EntityState> entities)
    {
        foreach (var forecast in station.Forecasts)
        {
            if (forecast.Ledger.IsDirty)
                entities.Add(new EntityState(EntityKind.Window, StationRows.WindowKey(station.Id, Prefix + forecast.Module), forecast.Ledger.Save()));
        }
    }

    private static ModuleConfiguration? ModuleOf(string key, PipelineConfiguration pipeline) =>
        pipeline.Modules.GetValueOrDefault(StationRows.NameOf(key)[Prefix.Length..].ToString()) is { Forecast: not null } module ? module : null;
}
