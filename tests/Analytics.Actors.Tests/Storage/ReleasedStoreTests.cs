using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Node.Upgrade;
using Analytics.Actors.Storage;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using static Analytics.Actors.Tests.Storage.ReleasedStore;

namespace Analytics.Actors.Tests.Storage;

/// <summary>
/// Checks that the current version opens databases written by released versions without loss. Each database is named after the commit of its release.
/// Released/README.md describes how they were created.
/// </summary>
[Trait("Tier", "Component")]
public sealed partial class ReleasedStoreTests(PostgreSqlServer server) : IClassFixture<PostgreSqlServer>
{
    private const int FirstSchemaWithDeployments = 16;

    /// <summary>A database that was stopped gracefully and then renewed, as after a restored backup.</summary>
    private const string Stopped = "9b3b363-stopped.db.gz";

    /// <summary>A database in the next format, stopped gracefully.</summary>
    private const string StoppedLater = "cff4746-stopped.db.gz";

    /// <summary>Databases of nodes that were killed under load.</summary>
    private const string Killed = "9b3b363-killed.db.gz", KilledOnServer = "9b3b363-killed.sql.gz";

    /// <summary>Databases of the second release.</summary>
    private const string SecondStopped = "777a7d7-stopped.db.gz", SecondKilled = "777a7d7-killed.db.gz";

    /// <summary>Databases of the third release.</summary>
    private const string ThirdStopped = "85c1fdb2-stopped.db.gz", ThirdKilled = "85c1fdb2-killed.db.gz",
        ThirdStoppedOnServer = "85c1fdb2-stopped.sql.gz", ThirdKilledOnServer = "85c1fdb2-killed.sql.gz";

    /// <summary>Databases of the fourth release.</summary>
    private const string FourthStopped = "978e3610-stopped.db.gz", FourthKilled = "978e3610-killed.db.gz",
        FourthStoppedOnServer = "978e3610-stopped.sql.gz", FourthKilledOnServer = "978e3610-killed.sql.gz";

    /// <summary>Databases of the sixth release, whose history has compressed results.</summary>
    private const string SixthStopped = "e719140a-stopped.db.gz", SixthKilled = "e719140a-killed.db.gz",
        SixthStoppedOnServer = "e719140a-stopped.sql.gz", SixthKilledOnServer = "e719140a-killed.sql.gz";

    /// <summary>Databases of the seventh release, which stores windows as patches on PostgreSQL.</summary>
    private const string SeventhStopped = "cb597572-stopped.db.gz", SeventhKilled = "cb597572-killed.db.gz",
        SeventhStoppedOnServer = "cb597572-stopped.sql.gz", SeventhKilledOnServer = "cb597572-killed.sql.gz";

    /// <summary>Databases of the eighth release, which have deployed code. The node was killed while a module was suspended.</summary>
    private const string EighthStopped = "7d826edc-stopped.db.gz", EighthKilled = "7d826edc-killed.db.gz",
        EighthStoppedOnServer = "7d826edc-stopped.sql.gz", EighthKilledOnServer = "7d826edc-killed.sql.gz";

    /// <summary>Databases of the ninth release, which also have failed calls as dead letters.</summary>
    private const string NinthStopped = "cd216856-stopped.db.gz", NinthKilled = "cd216856-killed.db.gz",
        NinthStoppedOnServer = "cd216856-stopped.sql.gz", NinthKilledOnServer = "cd216856-killed.sql.gz";

    /// <summary>Databases of the tenth release, which also record their Kafka cluster and a report of their node.</summary>
    private const string TenthStopped = "5177b834-stopped.db.gz", TenthKilled = "5177b834-killed.db.gz",
        TenthStoppedOnServer = "5177b834-stopped.sql.gz", TenthKilledOnServer = "5177b834-killed.sql.gz";

    public static TheoryData<string> WithStations =>
    [
        Stopped, StoppedLater, Killed, KilledOnServer, SecondStopped, SecondKilled, ThirdStopped, ThirdKilled, ThirdStoppedOnServer,
        ThirdKilledOnServer, .. (IEnumerable<string>)WithTelemetry,
    ];

    [Theory]
    [MemberData(nameof(WithStations))]
    [Trait("Tier", "Gate")]
    public async Task All_rows_of_a_released_store_are_readable_after_the_upgrade(string name)
    {
        using var released = new ReleasedStore(name, server);
        var left = released.Contents();
        var schema = left["schema_version"].Max(row => Number(row[0]));
        left.Remove("schema_version");
        left.Values.Sum(rows => rows.Count).ShouldBeGreaterThan(250);

        // The upgrade declares the killed nodes of a release before 0.10 down.
        const int State = 6;
        var isLastRelease = name.StartsWith("5177b834", StringComparison.Ordinal);
        foreach (var node in left["cluster_node"].Where(row => !isLastRelease && (NodeState)Number(row[State]) == NodeState.Running))
            node[State] = (long)NodeState.Down;

        const string Superseded = "SELECT node, superseded FROM cluster_node";
        var superseded = released.Rows(Superseded);

        await using var store = released.Connect();
        var (group, shards) = released.Pins;
        var identity = await store.OpenAsync(group, shards, default);
        identity.SchemaVersion.ShouldBe(Migrations.Latest);
        foreach (var (table, rows) in await ReadAsync(store, identity, schema, left))
        {
            left.Remove(table, out var expected).ShouldBeTrue(table);
            rows.Order(StringComparer.Ordinal).ShouldBe(expected!.Select(Line).Order(StringComparer.Ordinal), table);
        }

        // No method returns the superseded sessions of a node, the offsets granted to routers, or the last founder of the cluster. No method
        // returns all columns of the other tables in this list.
        released.Rows(Superseded).Select(Line).ShouldBe(superseded.Select(Line), ignoreOrder: true);
        // Schema 19 gives each trial an empty list of accepted errors.
        if (schema < 19 && left.TryGetValue("code_trial", out var trials)) left["code_trial"] = trials.ConvertAll(row => row.Append("").ToArray());
        foreach (var table in new[] { "source_grant", "cluster_founder", "code_archive", "code_trial", "crash_restart", "node_activity" })
        {
            if (left.Remove(table, out var rows)) released.Rows($"SELECT * FROM {table}").Select(Line).ShouldBe(rows.Select(Line), ignoreOrder: true);
        }
        left.Keys.ShouldBeEmpty("each table is compared");
    }

    [Theory]
    [MemberData(nameof(WithStations))]
    [Trait("Tier", "Gate")]
    public async Task The_shards_of_a_released_store_resume_where_they_stopped(string name)
    {
        using var released = new ReleasedStore(name, server);
        var (group, shards) = released.Pins;
        var contents = released.Contents();
        var keys = contents["entity"].ConvertAll(row => (Kind: (EntityKind)Number(row[1]), Key: Line(row[2]).Split('\u001f')));
        var stations = keys.Where(entity => entity.Kind is EntityKind.Station or EntityKind.Window).Select(entity => entity.Key[0]).Distinct()
            .Order(StringComparer.Ordinal).ToList();
        var batches = keys.Where(entity => entity.Kind == EntityKind.Batch).Select(entity => new BatchKey(entity.Key[0], entity.Key[1])).Distinct().ToList();
        var outbox = contents["outbox"];
        var pipeline = PipelineOf(released);
        var isKilled = IsKilled(name);
        (batches.Count > 0).ShouldBe(isKilled);
        (outbox.Count > 0).ShouldBe(isKilled);

        // Unsent records of the internal topics become messages for their receivers.
        await using (var store = released.Connect())
        {
            await store.OpenAsync(group, shards, default);
            List<LegacyShard> legacy = [];
            for (var number = 0; number < shards; number++) legacy.Add(new LegacyShard(await store.TakeOverAsync(new ShardId(number), "upgrade", default)));
            (await UnsentMessages.MoveAsync(store, group, legacy, default)).ShouldBeTrue();
            foreach (var shard in legacy.Where(shard => shard.NeedsCheckpoint))
                (await store.CommitAsync([shard.TakeCheckpoint(isLast: true)], default)).ShouldBe([CheckpointOutcome.Committed]);
        }

        var node = Start(released, pipeline);
        node.Core.Phases.ShouldAllBe(shard => shard.Phase == ShardPhase.Running);
        node.Core.Phases.Count().ShouldBe(shards);
        node.Core.Running.Sum(shard => shard.StationCount).ShouldBe(stations.Count);
        string ChannelOf(string topic) => topic == $"{group}.batch-results" ? MessageChannel.Batches : topic == $"{group}.station-events" ? MessageChannel.Events : topic;
        foreach (var entry in outbox)
            node.SentTo(ChannelOf((string)entry[1]), (int)Number(entry[2]))
                .ShouldContain(sent => sent.Value.SequenceEqual((byte[])entry[5]), $"{entry[1]}[{entry[2]}]");

        // What the release put into windows is part of the next inputs: 168 hours of each gun of the simulated stations.
        stations.RemoveAll(station => station is "M1" or "CP1" or "CP2");
        node.Calls.Clear();
        node.Produce("SCHEDULE-STATION-PARAM", $"[{string.Join(',', stations.Select(station => $$"""{"stationId":"{{station}}","gunNum":4}"""))}]");
        node.Advance(60_000);
        var calls = node.Calls.Where(call => call.Module == "load_prediction").ToList();
        calls.Select(call => call.Station).Order(StringComparer.Ordinal).ShouldBe(stations.Except(isKilled ? [Paused(contents["entity"])] : []));
        calls.ShouldAllBe(call => call.Input["_data_quality"]!["missing_topics"]!.AsArray().Count == 0);
        calls.ShouldAllBe(call => call.Input["outputPowerPerGunAvg"]!.AsArray().Count(hour => hour!.AsArray().Any(power => (double)power! > 0)) > 150);

        // Every batch either ends, after its retention if outcomes were lost with the logs, or had already ended. Then it is retained for late outcomes,
        // until an upload has reported the last of them.
        var retained = node.Core.Running.SelectMany(shard => shard.Batches.Finished.Keys).ToList();
        node.Advance(620_000);
        var revised = batches.Where(batch => node.Uploads(batch.Module).Any(upload => (string?)upload["batch_id"] == batch.BatchId));
        var ended = node.Events.Select(happened => happened switch
        {
            BatchCompleted batch => new BatchKey(batch.Module, batch.BatchId),
            BatchTimedOut batch => new BatchKey(batch.Module, batch.BatchId),
            _ => default,
        });
        batches.Except(ended).Except(revised).Except(retained).ShouldBeEmpty();
        node.Core.Phases.ShouldAllBe(shard => shard.Phase == ShardPhase.Running);
        node.Close();
    }

    [Theory]
    [InlineData(Killed)]
    [InlineData(SecondKilled)]
    public async Task Results_in_transit_to_other_modules_reach_their_stations_exactly_once(string name)
    {
        const string Returned = "MODULE-OUTPUT-EVALUATION_MODEL";
        using var released = new ReleasedStore(name, server);
        var (group, count) = released.Pins;
        var pipeline = PipelineOf(released);
        LegacyOutputs.TopicsOf(pipeline).Select(topic => topic.Name).ShouldContain(Returned);
        List<string> stations = [];
        await using (var store = released.Connect())
        {
            var identity = await store.OpenAsync(group, count, default);
            List<LegacyShard> shards = [];
            for (var number = 0; number < count; number++) shards.Add(new LegacyShard(await store.TakeOverAsync(new ShardId(number), "upgrade", default)));
            var outputs = new LegacyOutputs(new ShardSettings { Pipeline = pipeline, Group = group, ShardCount = count, StoreId = identity.StoreId }, shards);
            var offset = 10_000;
            foreach (var entry in shards.SelectMany(shard => shard.Outbox).Where(entry => entry.Destination.Topic == Returned).ToList())
            {
                stations.AddRange(JsonNode.Parse(entry.Value)!["stations"]!.AsArray().Select(station => (string)station!["station_id"]!));
                // The sender missed the acknowledgement and resent the record. A new origin is needed, because a shard may have read the original before it
                // stopped.
                var origin = new Origin(identity.StoreId, new ShardId(0), entry.Destination.Partition, offset).ToString();
                for (var copy = 0; copy < 2; copy++)
                    outputs.Route(new LogRecord(entry.Destination, offset++, entry.TimestampMs, entry.Value, entry.Key, origin), 0, new long[count]);
            }

            foreach (var shard in shards.Where(shard => shard.NeedsCheckpoint))
                (await store.CommitAsync([shard.TakeCheckpoint(isLast: true)], default)).ShouldBe([CheckpointOutcome.Committed]);
        }

        var node = Start(released, pipeline);
        node.Advance(1_000);
        stations.ShouldNotBeEmpty();
        node.Events.OfType<EventApplied>().Where(applied => applied.Source is { Topic: Returned, Incarnation: 0 }).Select(applied => applied.Station)
            .ShouldBe(stations, ignoreOrder: true);
        node.Close();
    }

    [Theory]
    [InlineData(Killed)]
    [InlineData(KilledOnServer)]
    [InlineData(SecondKilled)]
    [InlineData(ThirdKilledOnServer)]
    [InlineData(FourthKilled)]
    [InlineData("cb597572-killed.sql.gz")]
    [InlineData("7d826edc-killed.db.gz")]
    [InlineData("7d826edc-killed.sql.gz")]
    public async Task A_released_store_is_not_upgraded_while_its_nodes_are_running(string name)
    {
        using var released = new ReleasedStore(name, server);
        var (group, shards) = released.Pins;
        var tables = released.Tables();
        released.NodesSeen(DateTimeOffset.UtcNow.AddMinutes(10));
        await using (var early = released.Connect())
        {
            var refusal = await Should.ThrowAsync<MigrationBlockedException>(async () => await early.OpenAsync(group, shards, default));
            foreach (var node in released.Rows("SELECT node FROM cluster_node")) refusal.Message.ShouldContain((string)node[0]);
        }

        released.Tables().ShouldBe(tables, ignoreOrder: true);
        released.NodesSeen(DateTimeOffset.UnixEpoch);
        await using var store = released.Connect();
        (await store.OpenAsync(group, shards, default)).SchemaVersion.ShouldBe(Migrations.Latest);
    }

    private static CoreNode Start(ReleasedStore released, PipelineConfiguration pipeline)
    {
        var (group, shards) = released.Pins;
        var version = Number(released.Rows("SELECT max(number) FROM configuration")[0][0]);
        return new CoreNode(pipeline, new CoreNodeOptions
        {
            Adjust = settings => settings with { ConfigurationVersion = version },
            Group = group,
            Shards = shards,
            OpenStore = released.Connect,
            LogEnds = released.Rows("SELECT topic, partition, granted FROM source_grant UNION ALL SELECT topic, partition, next_offset FROM position")
                .GroupBy(row => new TopicPartition((string)row[0], (int)Number(row[1])))
                .ToDictionary(rows => rows.Key, rows => rows.Max(row => Number(row[2]))),
            StartMs = RestartMs(released),
        });
    }

    // The event with which the upgrade declares a killed node down has the real time.
    private static long RestartMs(ReleasedStore released) =>
        Number(released.Rows("SELECT max(at_ms) FROM cluster_event WHERE kind <> 'down'")[0][0]) + 60_000;

    private static PipelineConfiguration PipelineOf(ReleasedStore released) =>
        PipelineFiles.Valid((string)released.Rows("SELECT text FROM configuration ORDER BY number DESC")[0][0]);

    private static bool IsKilled(string name) => name.Contains("-killed.", StringComparison.Ordinal);

    /// <summary>Returns the only station that an operator had paused.</summary>
    private static string Paused(List<object[]> entities) => Line(entities.Where(row => (EntityKind)Number(row[1]) == EntityKind.Station)
        .Where(row => StationRows.IsPaused(new EntityState(EntityKind.Station, "", (byte[])row[3]))).ShouldHaveSingleItem()[2]);

    private static long Number(object value) => Convert.ToInt64(value, CultureInfo.InvariantCulture);

    /// <summary>Reads everything through the store's methods, and formats it as rows of the release's tables with the same column order.</summary>
    private static async Task<Dictionary<string, List<string>>> ReadAsync(
        ICheckpointStore store, StoreIdentity identity, long schema, Dictionary<string, List<object[]>> left)
    {
        var cluster = (IClusterStore)store;
        var described = await ((IStoreAdministration)store).DescribeAsync(default);
        described.StoreId.ShouldBe(identity.StoreId);
        // Since the second release, shards read their sources themselves.
        var isSecond = left["shard"][0].Length > 6;
        if (schema >= Migrations.ChangeLog)
        {
            // No method returns the columns log_epoch, patch_epoch, call_epoch and supported_schema.
            left["shard"] = left["shard"].ConvertAll(row => row[..7]);
            left["cluster_node"] = left["cluster_node"].ConvertAll(row => row[..21]);
        }

        // No method returns the columns used and error_hash.
        const int Used = 22, ErrorHash = 27;
        var hasCallColumns = schema >= 18;
        if (hasCallColumns) left["dead_letter"] = left["dead_letter"].ConvertAll(row => row.Where((_, column) => column is not (Used or ErrorHash)).ToArray());

        var raised = schema >= 10 ? 0 : isSecond ? 1 : 2;
        var tables = new Dictionary<string, List<string>>
        {
            ["store"] = [Line(1, identity.StoreId, described.Group, described.Shards.Count)],
            ["shard"] = [],
            ["entity"] = [],
            ["position"] = [],
            ["mark"] = [],
            ["outbox"] = [],
            ["dead_letter"] = [],
        };

        // Read the nodes before any takeover, because a takeover changes the stored rows.
        const int Superseded = 2, Seen = 14;
        var knowsMembers = left["cluster_node"][0].Length > Seen + 1;
        var nodes = await cluster.ReadNodesAsync(default);
        nodes.ShouldAllBe(node => !node.IsAlive && node.Entry.Member.Protocol == (isSecond ? 2 : knowsMembers ? 1 : 0)
            && (isSecond || node.Entry.Member.Address == ""));
        foreach (var row in left["cluster_node"])
        {
            // The store returns only a node's age, which changes with the clock, so this column is not compared.
            row[Seen] = "seen";
            row[Superseded] = "";
        }

        tables["cluster_node"] = [.. nodes.Select(node => node.Entry).Select(node => Line(
            node.Node, node.Session, "", node.Address, node.Version, string.Join(',', node.Roles), (int)node.State, node.StartedMs, node.Shards,
            node.Load.RecordsPerSecond, node.Load.CallsRunning, node.Load.CpuShare, node.Load.MemoryBytes, node.ConfigurationVersion,
            "seen") + (knowsMembers
                ? $" | {Line(node.Member.Protocol, node.Member.Address, node.Member.Certificate, node.Member.Cluster, node.Member.HasBrokers ? 1 : 0, "")}"
                : ""))];
        var events = await cluster.ReadEventsAsync(0, int.MaxValue, default);
        tables["cluster_event"] = [.. events.Where(stored => stored.Event.By != EarlierNodes.Author).Select(stored => Line(
            stored.Number, stored.AtMs, stored.Event.Kind, stored.Event.Node, stored.Event.Shard?.Value, stored.Event.DurationMs, stored.Event.By,
            stored.Event.Detail))];

        foreach (var shard in described.Shards)
        {
            var taken = await store.TakeOverAsync(shard.Shard, "a node of today", default);
            taken.Epoch.Value.ShouldBe(shard.Epoch.Value + 1);
            taken.ReleasedGracefully.ShouldBe(shard.ReleasedGracefully);
            var id = shard.Shard.Value;
            // Each migration that fenced earlier owners has raised the epoch by one.
            tables["shard"].Add(
                Line(id, shard.Epoch.Value - raised, taken.CheckpointNumber, shard.Owner, shard.ReleasedGracefully, taken.ShardState)
                    + (isSecond ? $" | {taken.MinVersion}" : ""));
            tables["entity"].AddRange(taken.Entities.Concat(await store.ReadStationsAsync(shard.Shard, null, null, default))
                .Concat(await store.ReadEntitiesAsync(shard.Shard, EntityKind.Call, null, default))
                .Select(entity => Line(id, (int)entity.Kind, entity.Key, entity.State)));
            tables["position"].AddRange(taken.Positions.Select(position => Line(
                id, position.Partition.Topic, position.Partition.Partition, position.Next, position.LastTimestampMs, position.LastChecksum,
                position.Incarnation)));
            tables["mark"].AddRange(taken.DedupOffsets.Select(dedup => Line(
                id, dedup.Log.Topic, dedup.Log.Partition, dedup.Source, dedup.Highest.Offset, dedup.Highest.Index, dedup.Highest.Ordinal, dedup.AppliedCount,
                unchecked((long)dedup.AppliedHash))));
            tables["outbox"].AddRange(taken.Outbox.Select(entry => Line(
                id, entry.Destination.Topic, entry.Destination.Partition, entry.Sequence, entry.Key, entry.Value,
                JsonSerializer.Serialize(entry.Headers.SelectMany(header => new[] { header.Key, header.Value })), entry.TimestampMs)));
            tables["dead_letter"].AddRange((await store.ReadDeadLettersAsync(shard.Shard, DeadLetterFilter.All, 0, int.MaxValue, default))
                .Select(stored => DeadLetterLine(stored) + (hasCallColumns ? $" | {CallLine(stored)}" : "")));
        }

        var versions = await store.ListConfigurationsAsync(default);
        tables["configuration"] = [];
        foreach (var listed in versions)
        {
            var version = (await store.ReadConfigurationAsync(listed.Number, default))!;
            tables["configuration"].Add(Line(version.Number, version.Text, version.By, version.AppliedMs, version.Comment)
                + (schema >= 10 ? $" | {Line(version.HasExecutionPlans)}" : ""));
        }

        if (schema >= FirstSchemaWithDeployments) await ReadDeploymentsAsync((CheckpointStore)store, tables);

        List<SourcePartition> ruled =
            [.. left["rules_from"].Select(row => new SourcePartition((string)row[0], (int)Number(row[2]), (int)Number(row[1]))).Distinct()];
        tables["rules_from"] = [.. (await store.ReadRulesAsync(ruled, default)).SelectMany(source => source.Rules.Select(rules => Line(
            source.Partition.Topic, source.Partition.Partition, source.Incarnation, rules.Version, rules.FromOffset)))];
        tables["source"] = [.. (await store.UpdateSourcesAsync([], default)).Select(source => Line(
            source.Partition.Topic, source.Partition.Partition, source.PartitionCount, source.Incarnation, source.GapFrom, source.GapTo, source.GapReason,
            source.Next, source.LastTimestampMs, source.LastChecksum, source.IsSeekRequested, source.GapAtMs) + (isSecond ? $" | {source.TopicId}" : ""))];

        // Pinning conflicting rules returns the stored rules and changes nothing.
        var changed = await store.PinRulesAsync([.. left["routing_rule"].Select(row => new RoutingRule((string)row[0], "another"))], default);
        tables["routing_rule"] = [.. changed.Select(rule => Line(rule.Name, rule.Stored))];

        // The store only reports whether an output of an earlier id was rolled back. Check that the last output was kept and the next was not.
        tables["earlier_run"] = [.. left["earlier_run"].Where(row =>
        {
            var (topic, next) = ((string)row[2], Number(row[4]));
            var end = new Origin((string)row[0], new ShardId((int)Number(row[1])), (int)Number(row[3]), next);
            return identity.Earlier.Contains(end.Store) && identity.Earlier.IsRolledBack(end, topic)
                && !identity.Earlier.IsRolledBack(end with { Sequence = next - 1 }, topic);
        }).Select(row => Line(row))];
        return tables;
    }

    private static string DeadLetterLine(StoredDeadLetter stored)
    {
        var deadLetter = stored.DeadLetter;
        return Line(
            stored.Id.Shard.Value, stored.Id.Number, deadLetter.Source.Topic, deadLetter.Source.Partition, deadLetter.Source.Incarnation, deadLetter.Offset,
            deadLetter.Index,
            deadLetter.Station,
            deadLetter.Reason.Code, deadLetter.Reason.Detail, (int)deadLetter.Form, deadLetter.RecordTimestampMs, deadLetter.TimeMs, deadLetter.Length,
            deadLetter.Checksum,
            deadLetter.ReplayOf?.Shard.Value, deadLetter.ReplayOf?.Number, (int)stored.State, stored.ChangedBy, stored.ChangedMs, deadLetter.Bytes.ToArray());
    }

    private static string CallLine(StoredDeadLetter stored)
    {
        if (stored.DeadLetter.Call is not { } call) return Line("", "", "", null, "", 1, "", 0, null);
        return Line(
            call.Module, call.Batch, call.Version, call.FirstRecordMs, string.Join(' ', call.Causes), call.Count,
            string.Concat(call.Windows.Select(id => $"\n{id}\n")), call.WindowMs, call.Output.IsEmpty ? null : call.Output.ToArray());
    }
}
