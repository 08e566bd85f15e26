using System.Net;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Tests.Storage;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Node.Http.Fleet;

/// <summary>Tests what remains available while the fleet's read is slow or fails.</summary>
[Trait("Tier", "Gate")]
public sealed class FleetReadTests
{
    [Fact]
    public async Task The_last_snapshot_stays_available_during_a_refresh()
    {
        await using var cluster = new ChargerCluster();
        var (options, counts, gate) = (cluster.Options(), new CountingStore.Counts(), new TaskCompletionSource());
        await using var store = new CountingStore(options.Store.Connect(), counts);
        await store.OpenAsync(options.Group, options.Shards, default);
        var reader = new FleetReader(new StoredRows(store, () => LiveNode.Meters), TimeProvider.System, pauseFactor: 1, maxAge: TimeSpan.FromSeconds(1));
        SourceViews[] views = [new("UP", null, LocalClock.Utc)];
        var first = await reader.ReadAsync(new FleetRequest(views, UptimePolicy.Default, [new ShardId(0)], false));

        counts.SuffixGate = gate.Task;
        var refresh = reader.ReadAsync(new FleetRequest(views, UptimePolicy.Default, [new ShardId(0), new ShardId(1)], false));
        reader.LastCompleted.ShouldBeSameAs(first);
        gate.SetResult();
        (await refresh).ShouldBeSameAs(reader.LastCompleted);
    }

    [Fact]
    public async Task The_station_list_lacks_only_the_figures_if_they_cannot_be_read()
    {
        await using var cluster = new ChargerCluster();
        var options = cluster.Options();
        await using (var store = options.Store.Connect())
        {
            await store.OpenAsync(options.Group, options.Shards, default);
            var shard = options.ShardOf("damaged");
            var row = new WindowState { Availability = new AvailabilityState { Guns = { new GunAvailability { Gun = "1" } } } }.ToByteArray();
            var checkpoint = new ShardCheckpoint
            {
                Shard = shard, Epoch = (await store.TakeOverAsync(shard, "earlier", default)).Epoch, Number = 1, Release = true,
                ShardState = new ShardState { Stations = 1, InternalTopicsRead = true }.ToByteArray(),
                Entities = [new EntityState(EntityKind.Window, StationRows.WindowKey("damaged", "UP"), row[..^1])],
                Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
            };
            (await store.CommitAsync([checkpoint], default)).ShouldBe([CheckpointOutcome.Committed]);
        }

        cluster.Status(0, "good", 1, "Available");
        await cluster.SendAsync();
        var node = await cluster.StartAsync(options);
        const string List = "/api/v1/stations?prefix=good";
        await node.WaitUntilAsync("the station is listed", async () => (await node.ReadAsync(List))["stations"]!.AsArray().Count == 1);
        (await node.ReadAsync(List)).AsObject().ContainsKey("fleet").ShouldBeFalse();
        using var fleet = await node.Http.GetAsync(new Uri(node.Server.Address!, "/api/v1/fleet"));
        fleet.StatusCode.ShouldBeOneOf(HttpStatusCode.InternalServerError, HttpStatusCode.ServiceUnavailable);
    }
}
