using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Engine.Stations.Tables;

/// <summary>Writes the tombstone of a result row if deletes have left its module no data of the station, because no call can replace that row.</summary>
internal static class ObsoleteResults
{
    public static void Delete(Station station, TopicConfiguration table, long nowMs)
    {
        if (!table.IsTable) return;
        foreach (var module in station.Context.Pipeline.Modules.Values)
            if (module.Enabled && module.Topics.Contains(table.Name)) Delete(station, module, nowMs);
    }

    public static void Delete(Station station, ModuleConfiguration module, long nowMs)
    {
        // The rows of event-time windows are a history.
        if (module is not { UploadFormat: UploadFormat.Rows, Span: null }) return;
        var readsTable = false;
        foreach (var name in module.Topics)
        {
            if (station.Windows.Find(name) is { IsEmpty: false }) return;
            readsTable |= station.Context.Pipeline.Topics[name] is { IsTable: true, Scope: TopicScope.Station };
        }

        if (readsTable) station.Context.Outputs.DeleteRow(module, station.Id, nowMs);
    }
}
