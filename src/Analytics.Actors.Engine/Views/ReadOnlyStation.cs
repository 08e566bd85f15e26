using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Stations.Timers;

namespace Analytics.Actors.Engine.Views;

/// <summary>What a query can read of a station in memory.</summary>
internal readonly struct ReadOnlyStation(Station station)
{
    public string Id => station.Id;

    /// <inheritdoc cref="Station.IsEmpty"/>
    public bool IsEmpty => station.IsEmpty;

    /// <inheritdoc cref="Station.IsDeviceOnly"/>
    public bool IsDeviceOnly => station.IsDeviceOnly;

    public bool IsPaused => station.IsPaused;

    /// <inheritdoc cref="Station.NextDueMs"/>
    public long? NextDueMs => station.NextDueMs;

    /// <summary>The station's own time zone, or null if the pipeline's time zone applies.</summary>
    public LocalClock? TimeZone => station.Windows.Clock;

    public long? NewestTimeMs => station.Windows.NewestTimeMs;

    public IEnumerable<TopicWindow> Windows => station.Windows.All.Values;

    public IReadOnlyList<DeviceEntry> DeviceEntries => station.Device?.EntriesOf(station.Id) ?? [];

    public int CallCount => station.Calls.Count;

    public IReadOnlyList<OpenCall> Calls => OpenCall.Of(station.Calls.Queues);

    /// <summary>The last call of each module since the station was loaded.</summary>
    public IReadOnlyList<(string Module, EndedCall Call)> LastCalls =>
        [.. station.Calls.Queues.Values.Where(queue => queue.LastCall is not null).Select(queue => (queue.Name, queue.LastCall!.Value))];

    /// <summary>The latest results that no window holds.</summary>
    public IReadOnlyList<(string Module, ReadOnlyMemory<byte> Json)> LastResults =>
        [.. station.Calls.Queues.Values.Where(queue => !queue.LastResult.IsEmpty).Select(queue => (queue.Name, queue.LastResult))];

    public IReadOnlyList<ModuleState> States => [.. station.States?.All ?? []];

    public IReadOnlyList<ModuleTimer> Timers => [.. station.ModuleTimers?.All ?? []];

    /// <summary>The items that wait for the calls of earlier causes, as one number for each call and topic.</summary>
    public IReadOnlyList<(string Module, string Topic, int Count)> UnsentItems =>
        [.. from unsent in station.Items?.Unsent ?? [] select (unsent.Module, unsent.Events.Topic, unsent.Count)];

    /// <summary>The forecast scores of each module that has a ledger.</summary>
    public IReadOnlyList<(string Module, VersionScores? Totals)> Scores => [.. station.Forecasts.Select(forecast => (forecast.Module, forecast.Ledger.Totals))];

    public TopicWindow? FindWindow(string topic) => station.Windows.Find(topic);

    public bool HasStateOrTimer(string module) => station.States?.Of(module).IsEmpty == false || station.ModuleTimers?.NamesOf(module).Any() == true;
}
