using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Stations;

namespace Analytics.Actors.Core.Shards;

/// <summary>
/// Tracks operator commands for one shard's stations. The operator receives a confirmation only after the checkpoint with the command's effect has
/// committed. A command for a passivated station waits until the station is loaded.
/// </summary>
internal sealed class StationCommandQueue(ShardStations stations, ShardOutputs outputs)
{
    private readonly Dictionary<string, List<StationRequest>> waiting = new(StringComparer.Ordinal);
    private readonly List<(StationRequest Order, long? Checkpoint)> executed = [];
    private readonly List<StationCommandEnded> ended = [];

    // The forget commands that wait for the lookup of window rows, and the row keys that were found, by command number.
    private readonly List<StationRequest> searched = [];
    private readonly Dictionary<long, IReadOnlyList<string>> found = [];

    /// <summary>True if the effect of a command waits for the next checkpoint.</summary>
    public bool IsUnsaved { get; private set; }

    public void Take(StationRequest order, long nowMs)
    {
        if (order.Order != StationCommand.Forget)
        {
            Begin(order, nowMs);
            return;
        }

        // Rows of topics and modules that this configuration lacks are never loaded, but they must be deleted with the station.
        searched.Add(order);
        stations.Search(order.Station);
    }

    /// <summary>Continues the forget commands of a station after its window rows have been read.</summary>
    /// <param name="keys">The keys of the rows that have no window in memory.</param>
    public void WindowsFound(string station, IReadOnlyList<string> keys, long nowMs)
    {
        List<StationRequest> orders = [.. searched.Where(order => order.Station == station)];
        searched.RemoveAll(order => order.Station == station);
        foreach (var order in orders) found[order.Number] = keys;
        foreach (var order in orders) Begin(order, nowMs);
    }

    /// <summary>Executes the commands that waited for this station to load.</summary>
    public void Loaded(Station station, long nowMs)
    {
        if (!waiting.Remove(station.Id, out var orders)) return;
        foreach (var order in orders) Execute(station, order, nowMs);
    }

    public void CheckpointTaken(long number)
    {
        IsUnsaved = false;
        for (var index = 0; index < executed.Count; index++)
        {
            if (executed[index].Checkpoint is null) executed[index] = (executed[index].Order, number);
        }
    }

    public void Committed(long number)
    {
        if (executed.Count > 0) EndCommitted(number);
    }

    // A separate method, because the closure would otherwise be allocated by every checkpoint.
    private void EndCommitted(long number)
    {
        foreach (var (order, checkpoint) in executed)
        {
            if (checkpoint <= number) ended.Add(new StationCommandEnded(order.Number, StationCommandOutcome.Done));
        }

        executed.RemoveAll(item => item.Checkpoint <= number);
    }

    /// <summary>Collects the commands that have ended since the last call.</summary>
    public void TakeEnded(List<NodeEffect> effects)
    {
        effects.AddRange(ended);
        ended.Clear();
    }

    /// <summary>Ends all commands when the shard is released.</summary>
    public void Close(List<NodeEffect> effects)
    {
        TakeEnded(effects);
        foreach (var order in waiting.Values.SelectMany(orders => orders).Concat(searched))
            effects.Add(new StationCommandEnded(order.Number, StationCommandOutcome.NotCarriedOut));
        foreach (var (order, _) in executed) effects.Add(new StationCommandEnded(order.Number, StationCommandOutcome.Unknown));
        waiting.Clear();
        searched.Clear();
        found.Clear();
        executed.Clear();
    }

    private void Begin(StationRequest order, long nowMs)
    {
        if (stations.Residents.Find(order.Station) is { } station)
        {
            Execute(station, order, nowMs);
            return;
        }

        if (!waiting.TryGetValue(order.Station, out var orders)) waiting.Add(order.Station, orders = []);
        orders.Add(order);
        stations.Residents.Load(order.Station);
    }

    private void Execute(Station station, StationRequest order, long nowMs)
    {
        found.Remove(order.Number, out var keys);
        if (!station.Entry.IsCounted && !(order.Order == StationCommand.Forget && station is { IsDeviceOnly: true, IsEmpty: false }))
        {
            ended.Add(new StationCommandEnded(order.Number, StationCommandOutcome.UnknownStation));
            return;
        }

        stations.Residents.Use(station, nowMs);
        station.Execute(order.Order, nowMs);
        if (order.Order == StationCommand.Forget) stations.Forget(station, keys ?? []);
        stations.Track(station);
        executed.Add((order, null));
        IsUnsaved = true;
        outputs.Raise(new StationCommandExecuted(outputs.Shard, order.Number, order.Station, order.Order, order.By));
    }
}

/// <summary>An operator's request to pause, resume or forget a station.</summary>
/// <param name="Number">Identifies the request in <see cref="StationCommandEnded"/>.</param>
/// <param name="By">The name of the operator.</param>
internal readonly record struct StationRequest(long Number, string Station, StationCommand Order, string By);
