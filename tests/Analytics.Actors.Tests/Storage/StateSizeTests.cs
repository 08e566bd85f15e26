using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Engine;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Storage;

/// <summary>
/// Tests that the cost of a takeover and of a checkpoint does not depend on the number of stations. It runs the production core on real databases, with one
/// shard whose stations each hold a full grid of 168 hours.
/// </summary>
[Collection(PostgreSqlTests.Name)]
[Trait("Tier", "Gate")]
public sealed class StateSizeTests(PostgreSqlServer server)
{
    private const string Grids = "GRIDS", Meters = "METERS";
    private const int Rounds = 20, Takeovers = 5;

    private const string Pipeline = """
        {
          "topics": {
            "GRIDS": {
              "envelope": "rows", "time": "at", "mode": "replace", "window": 168, "period": "1h",
              "shape": { "kind": "grid", "times": "at", "rowSeries": ["average", "largest"] }, "triggers": false
            },
            "METERS": { "envelope": "list", "fields": ["value"] }
          },
          "modules": { "m": { "topics": ["GRIDS", "METERS"], "requires": ["METERS"] } }
        }
        """;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_takeover_reads_no_stations_and_a_checkpoint_writes_what_changed(bool isPostgreSql)
    {
        var few = await MeasureAsync(server, isPostgreSql, 100, 10);
        var many = await MeasureAsync(server, isPostgreSql, 1_500, 10);
        foreach (var cost in new[] { few, many })
        {
            cost.TakenOver.ShouldBe(0);
            // Only the grid of the record's station is loaded. No other station has a station row to scan.
            cost.Loaded.ShouldBe(1);
            cost.Searched.ShouldBe(0);
        }

        many.Rows.ShouldBe(few.Rows);
        // Only numbers, such as the station count, may need more bytes.
        many.Bytes.ShouldBe(few.Bytes, few.Bytes / 50);
    }

    /// <summary>The measured cost. Rows and bytes cover all checkpoints that one record and its changes cause.</summary>
    private sealed record Cost(int TakenOver, int Loaded, int Searched, double Rows, double Bytes, double LogBytes);

    private static async Task<Cost> MeasureAsync(PostgreSqlServer server, bool isPostgreSql, int stations, int changed)
    {
        using var file = new DatabaseFile();
        var connect = isPostgreSql ? server.NewDatabase() : null;
        ICheckpointStore Open() => connect is not null ? connect() : new SqliteCheckpointStore(file.Path);
        var counts = new CountingStore.Counts();
        var node = new CoreNode(Pipeline, new CoreNodeOptions { OpenStore = () => new CountingStore(Open(), counts), CheckpointIdleMs = 1_000 });
        node.Produce(Grids, Grid(Id(0)));
        node.Advance(2_000);
        node.Crash();
        await CopyAsync(Open(), stations);

        counts.TakenOver = 0;
        for (var takeover = 0; takeover < Takeovers; takeover++)
        {
            // Write the record before the new owner starts, so that the takeover finds it.
            node.Crash();
            node.Write(Meters, Values(1, [50 + takeover]));
            counts.Loaded = counts.Searched = 0;
            node.Start();
            while (node.Core.AppliedByTopic().GetValueOrDefault(Meters) == 0) node.Step().ShouldBeTrue();
        }

        var loaded = counts.Loaded;
        node.Advance(5_000);
        node.Checkpoints.Clear();
        var before = LogBytes(server, isPostgreSql);
        for (var round = 0; round < Rounds; round++)
        {
            node.Produce(Meters, Values(round, Enumerable.Range(0, changed).Select(station => (round * changed + station) % stations)));
            node.Advance(2_000);
        }

        var cost = new Cost(
            counts.TakenOver, loaded, counts.Searched,
            (double)node.Checkpoints.Sum(Rows) / Rounds, (double)node.Checkpoints.Sum(Bytes) / Rounds,
            (double)(LogBytes(server, isPostgreSql) - before) / Rounds);
        node.Close();
        return cost;
    }

    /// <summary>Adds stations to the shard, each with a copy of the first station's grid.</summary>
    private static async Task CopyAsync(ICheckpointStore opened, int stations)
    {
        await using var store = opened;
        await store.OpenAsync(CoreNode.Group, 1, default);
        var shard = await store.TakeOverWholeAsync(new ShardId(0), "the test", default);
        var grid = shard.Entities.Single(entity => entity.Kind == EntityKind.Window);
        var state = ShardState.Parser.ParseFrom(shard.ShardState);
        state.Stations = stations;
        var number = shard.CheckpointNumber;
        foreach (var chunk in Enumerable.Range(1, stations - 1).Chunk(5_000))
        {
            var outcomes = await store.CommitAsync(
                [
                    new ShardCheckpoint
                    {
                        Shard = shard.Shard, Epoch = shard.Epoch, Number = ++number, ShardState = state.ToByteArray(),
                        Entities = [.. chunk.Select(station => grid with { Key = grid.Key.Replace(Id(0), Id(station), StringComparison.Ordinal) })],
                        Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
                    },
                ], default);
            outcomes.ShouldBe([CheckpointOutcome.Committed]);
        }
    }

    private static long LogBytes(PostgreSqlServer server, bool isPostgreSql) =>
        isPostgreSql ? Convert.ToInt64(server.Execute("SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint"), CultureInfo.InvariantCulture) : 0;

    private static int Rows(ShardCheckpoint checkpoint) =>
        1 + checkpoint.Entities.Count + checkpoint.Positions.Count + checkpoint.DedupOffsets.Count + checkpoint.OutboxAdded.Count + checkpoint.OutboxRemoved.Count;

    private static int Bytes(ShardCheckpoint checkpoint) =>
        checkpoint.ShardState.Length + checkpoint.Entities.Sum(entity => entity.Key.Length + (entity.State?.Length ?? 0))
        + checkpoint.OutboxAdded.Sum(entry => entry.Value.Length);

    private static string Id(int station) => $"station-{station:000000}";

    private static string Values(int value, IEnumerable<int> stations) =>
        "[" + string.Join(',', stations.Select(station => $$"""{"stationId":"{{Id(station)}}","value":{{value % 10}}}""")) + "]";

    private static string Grid(string station)
    {
        var newest = DateTimeOffset.FromUnixTimeMilliseconds(CoreNode.StartMs).ToOffset(TimeSpan.FromHours(8));
        return "{\"rows\":[" + string.Join(',', Enumerable.Range(0, 168).Select(hour => string.Create(
            CultureInfo.InvariantCulture,
            $$"""{"stationId":"{{station}}","at":"{{newest.AddHours(-hour):yyyy-MM-dd HH}}:00:00","average":{{hour * 1.37:0.00}},"largest":{{hour * 2.11:0.00}}}"""))) + "]}";
    }
}
