namespace Analytics.Actors.Simulation;

/// <summary>
/// Injects timed external faults: process freezes, executor stalls, network partitions, clock jumps, store outages, backup restores
/// and producer restarts. Injection stops when the fault phase ends.
/// </summary>
internal sealed class Disturbances(Cluster cluster)
{
    private int commandCount;

    private World World => cluster.World;

    public void Start(int phaseMs)
    {
        var faults = cluster.Faults;
        Repeat(faults.FreezeEveryMs, Freeze);
        Repeat(faults.StallEveryMs, Stall);
        Repeat(faults.CutFetchEveryMs, CutFetch);
        Repeat(faults.ClockJumpEveryMs, SetClock);
        Repeat(faults.CutLogEveryMs, CutLog);
        Repeat(faults.CutStoreEveryMs, CutStore);
        Repeat(faults.StoreDownEveryMs, StopStore);
        Repeat(faults.LogDownEveryMs, StopLog);
        Repeat(faults.ForeignTransactionEveryMs, cluster.Transactions.OpenForeignTransaction);
        Repeat(faults.TrimEveryMs, Trim);
        Repeat(faults.RecreateEveryMs, Recreate);
        Repeat(faults.ApplyEveryMs, () =>
        {
            if (!cluster.Store.IsDown) cluster.Store.Apply();
        });
        Repeat(faults.CommandEveryMs, SendCommand);
        Repeat(faults.ProducerRestartEveryMs, () =>
        {
            if (AnyProcess() is { IsFrozen: false } process) cluster.Network.RestartProducer(process);
        });
        for (var node = 0; faults.ClockSkewMs > 0 && node < cluster.Scenario.Nodes; node++)
            cluster.SetClock(node, World.Between(-faults.ClockSkewMs, faults.ClockSkewMs));
        if (!faults.RestoresBackup) return;
        var backup = World.Between(1_000, phaseMs / 2);
        World.After(backup, () =>
        {
            World.Note("the store is backed up");
            cluster.Store.Backup();
        });
        World.After(World.Between((int)backup + 100, phaseMs - 1_000), cluster.RestoreBackup);
    }

    private void Freeze()
    {
        if (AnyProcess() is not { IsFrozen: false } process) return;
        process.Freeze();
        World.After(cluster.Scenario.SessionTimeoutMs, () =>
        {
            if (process.IsFrozen) cluster.Expel(process);
        });
        World.After(World.Between(50, 5_000), process.Thaw);
    }

    private void Stall()
    {
        if (AnyProcess()?.Executors.All is { } executors) executors[World.Random.Next(executors.Count)].Stall(World.Between(20, 3_000));
    }

    private void CutFetch()
    {
        if (cluster.Network.FetchesCut.Count > 0) return;
        var node = World.Random.Next(cluster.Scenario.Nodes);
        cluster.Network.FetchesCut.Add(node);
        World.Note($"node {node} cannot fetch");
        World.After(World.Between(500, 25_000), () =>
        {
            if (cluster.Network.FetchesCut.Remove(node)) World.Note($"node {node} can fetch again");
        });
    }

    private void CutLog()
    {
        var node = World.Random.Next(cluster.Scenario.Nodes);
        var link = cluster.Network.ToLog(node);
        if (!link.IsUp) return;
        Cut(link, $"node {node} from the log");
        World.After(cluster.Scenario.SessionTimeoutMs, () =>
        {
            if (!link.IsUp && cluster.Alive.FirstOrDefault(process => process.Node == node) is { } process) cluster.Expel(process);
        });
        World.After(World.Between(50, 5_000), () =>
        {
            link.To = link.From = true;
            World.Note($"node {node} reaches the log again");
            if (cluster.Alive.FirstOrDefault(process => process.Node == node) is { IsExpelled: true, IsFrozen: false } process) cluster.Rejoin(process);
        });
    }

    private void CutStore()
    {
        var node = World.Random.Next(cluster.Scenario.Nodes);
        var link = cluster.Network.ToStore(node);
        if (!link.IsUp) return;
        Cut(link, $"node {node} from the store");
        World.After(World.Between(50, 5_000), () =>
        {
            link.To = link.From = true;
            World.Note($"node {node} reaches the store again");
        });
    }

    // Cuts both directions, only the responses, or only the requests.
    private void Cut(Link link, string what)
    {
        var way = World.Random.Next(3);
        link.To = way == 1;
        link.From = way == 2;
        World.Note($"cut off: {what}, {(way == 0 ? "both ways" : way == 1 ? "answers only" : "requests only")}");
    }

    private void StopStore()
    {
        if (cluster.Store.IsDown) return;
        cluster.Store.IsDown = true;
        World.Note("the store is down");
        World.After(World.Between(50, 4_000), () =>
        {
            cluster.Store.IsDown = false;
            World.Note("the store is up");
        });
    }

    private void StopLog()
    {
        if (cluster.Log.IsDown) return;
        cluster.Log.IsDown = true;
        World.Note("the log is down");
        for (var node = 0; node < cluster.Scenario.Nodes; node++) cluster.Network.ToLog(node).To = cluster.Network.ToLog(node).From = false;
        World.After(World.Between(6_000, 14_000), () =>
        {
            for (var node = 0; node < cluster.Scenario.Nodes; node++) cluster.Network.ToLog(node).To = cluster.Network.ToLog(node).From = true;
            cluster.Log.IsDown = false;
            World.Note("the log is up");
        });
    }

    private void Trim()
    {
        var sources = cluster.Sources.Where(source => source.Topic is Workload.Meters or Workload.States or Workload.Readings or Workload.Orders).ToList();
        var source = sources[World.Random.Next(sources.Count)];
        var start = World.Between((int)cluster.Log.Start(source), (int)cluster.Log.End(source));
        cluster.Log.Trim(source, start);
        World.Note($"{source} begins at {start} now");
    }

    // Only the global topic is re-created. A batch id consists of topic, partition and offset, so re-creating a station topic would repeat ids.
    private void Recreate()
    {
        var source = new Core.TopicPartition(Workload.Calendar, 0);
        // Known limitation: a re-creation cannot be detected until the store has the digest of a record of the topic.
        var isKnown = cluster.Store.AllPositions().Any(position => position.Partition == source && position.HasDigest);
        if (cluster.Log.End(source) > 0 && !isKnown) return;
        World.Note($"{source} is deleted with {cluster.Log.End(source)} records and made again");
        cluster.Log.Recreate(source);
        foreach (var process in cluster.Alive) process.Sources.Landed(source);
    }

    // An operator looks up the owner of a station. The command arrives shortly afterwards, possibly in another epoch.
    private void SendCommand()
    {
        var station = $"S{World.Random.Next(1, cluster.Scenario.Stations + 1)}";
        var shard = new Core.ShardId(Core.Records.Binary.Murmur2.Partition(station, cluster.Settings.ShardCount));
        var owner = cluster.Alive.FirstOrDefault(process => !process.IsFrozen && process.Executors.Find(shard) is not null);
        if (owner?.Executors.Find(shard) is not { } found) return;
        var command = new Engine.Nodes.StationCommandIssued(
            ++commandCount, shard, found.Epoch, station, (Engine.Outputs.StationCommand)World.Random.Next(1, 4), "sim");
        World.Note($"{owner.Name} is told to {command.Command} {station}, order {command.Number}");
        // The resets draw no random number, so every other fault of a seed stays the same.
        var resets = cluster.Settings.Pipeline.Modules.Keys.Where(module => Workload.HasState(module) && command.Command == Engine.Outputs.StationCommand.Resume)
            .Select(module => command with { Number = ++commandCount, Command = Engine.Outputs.StationCommand.ResetState, Module = module }).ToList();
        World.After(World.Between(0, 300), () => resets.Append(command).ToList().ForEach(one => owner.Handle(one)));
    }

    private void SetClock()
    {
        var node = World.Random.Next(cluster.Scenario.Nodes);
        cluster.SetClock(node, World.Random.Next(3) == 0 ? 0 : World.Between(-30_000, 30_000));
    }

    private SimulatedProcess? AnyProcess()
    {
        var alive = cluster.Alive.ToList();
        return alive.Count == 0 ? null : alive[World.Random.Next(alive.Count)];
    }

    private void Repeat(int everyMs, Action strike)
    {
        if (everyMs == 0) return;
        World.After(World.Between(everyMs / 2, everyMs * 2), () =>
        {
            if (cluster.Faults == Faults.None) return;
            strike();
            Repeat(everyMs, strike);
        });
    }
}
