using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards;

/// <summary>
/// Tracks operator commands for one shard's stations. The operator receives a confirmation only after the checkpoint with the command's effect has
/// committed. A command for a passivated station waits until the station is loaded.
/// </summary>
internal sealed class StationCommandQueue(ShardStations stations, ShardOutputs outputs)
{
    private readonly Dictionary<string, List<StationRequest>> waiting = new(StringComparer.Ordinal);
    private readonly List<(StationRequest Request, long? Checkpoint)> executed = [];
    private readonly List<StationCommandEnded> ended = [];

    // The forget commands that wait for the lookup of window rows, and the row keys that were found, by command number.
    private readonly List<StationRequest> searched = [];
    private readonly Dictionary<long, IReadOnlyList<string>> found = [];

    /// <summary>True if the effect of a command waits for the next checkpoint.</summary>
    public bool IsUnsaved { get; private set; }

    public void OnRequest(StationRequest request, long nowMs)
    {
        if (request.Command != StationCommand.Forget)
        {
            Begin(request, nowMs);
            return;
        }

        // Rows of topics and modules that this configuration lacks are never loaded, but they must be deleted with the station.
        searched.Add(request);
        stations.Search(request.Station);
    }

    /// <summary>Continues the forget commands of a station after its window rows have been read.</summary>
    /// <param name="keys">The keys of the rows that have no window in memory.</param>
    public void WindowsFound(string station, IReadOnlyList<string> keys, long nowMs)
    {
        List<StationRequest> requests = [.. searched.Where(request => request.Station == station)];
        searched.RemoveAll(request => request.Station == station);
        foreach (var request in requests) found[request.Number] = keys;
        foreach (var request in requests) Begin(request, nowMs);
    }

    /// <summary>Executes the commands that waited for this station to load.</summary>
    public void Loaded(Station station, long nowMs)
    {
        if (!waiting.Remove(station.Id, out var requests)) return;
        foreach (var request in requests) Execute(station, request, nowMs);
    }

    public void CheckpointTaken(long number)
    {
        IsUnsaved = false;
        for (var index = 0; index < executed.Count; index++)
        {
            if (executed[index].Checkpoint is null) executed[index] = (executed[index].Request, number);
        }
    }

    public void Committed(long number)
    {
        if (executed.Count > 0) EndCommitted(number);
    }

    // A separate method, because the closure would otherwise be allocated by every checkpoint.
    private void EndCommitted(long number)
    {
        foreach (var (request, checkpoint) in executed)
        {
            if (checkpoint <= number) ended.Add(new StationCommandEnded(request.Number, StationCommandOutcome.Done));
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
        foreach (var request in waiting.Values.SelectMany(requests => requests).Concat(searched))
            effects.Add(new StationCommandEnded(request.Number, StationCommandOutcome.NotCarriedOut));
        foreach (var (request, _) in executed) effects.Add(new StationCommandEnded(request.Number, StationCommandOutcome.Unknown));
        waiting.Clear();
        searched.Clear();
        found.Clear();
        executed.Clear();
    }

    private void Begin(StationRequest request, long nowMs)
    {
        if (stations.Residents.Find(request.Station) is { } station)
        {
            Execute(station, request, nowMs);
            return;
        }

        if (!waiting.TryGetValue(request.Station, out var requests)) waiting.Add(request.Station, requests = []);
        requests.Add(request);
        stations.Residents.Load(request.Station);
    }

    private void Execute(Station station, StationRequest request, long nowMs)
    {
        found.Remove(request.Number, out var keys);
        // Failed calls and rows can outlive all other data of their station.
        if (request.Command == StationCommand.Forget) outputs.DeadLetters.Change(new CallsForgotten(station.Id));
        if (request.Command == StationCommand.Forget) outputs.DeleteRows(station.Id, nowMs);
        if (!station.Entry.IsCounted && !(request.Command == StationCommand.Forget && station is { IsDeviceOnly: true, IsEmpty: false }))
        {
            ended.Add(new StationCommandEnded(request.Number, StationCommandOutcome.UnknownStation));
            return;
        }

        stations.Residents.Use(station, nowMs);
        if (request.Command == StationCommand.ResetState) station.ResetState(request.Module, nowMs);
        else station.Execute(request.Command, nowMs);
        if (request.Command == StationCommand.Forget) stations.Forget(station, keys ?? []);
        stations.Track(station);
        executed.Add((request, null));
        IsUnsaved = true;
        outputs.Raise(new StationCommandExecuted(outputs.Shard, request.Number, request.Station, request.Command, request.By, request.Module));
    }
}

/// <summary>An operator's command for a station.</summary>
/// <param name="Number">Identifies the request in <see cref="StationCommandEnded"/>.</param>
/// <param name="By">The name of the operator.</param>
/// <param name="Module">The module of <see cref="StationCommand.ResetState"/>.</param>
internal readonly record struct StationRequest(long Number, string Station, StationCommand Command, string By, string Module);
