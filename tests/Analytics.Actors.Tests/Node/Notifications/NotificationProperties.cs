using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Node.Notifications;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Charging.Ocpp;
using Analytics.Actors.Tests.Charging.Reliability;
using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Node.Notifications;

/// <summary>
/// Chargers send real frames to a shard, and a receiver applies each message id once. After any outages, failed deliveries and
/// restarts, the receiver must know exactly the chargers that are down.
/// </summary>
[Trait("Tier", "Component")]
public sealed class NotificationProperties
{
    private const int StepMinutes = 5;

    private enum Delivery { Confirmed, Refused, Unconfirmed, SenderCrashes }

    public static TheoryData<int> Runs => [.. Enumerable.Range(0, TestSeed.Scaled(8))];

    [Theory, MemberData(nameof(Runs))]
    [Trait("Tier", "Gate")]
    public async Task What_the_receiver_has_been_sent_equals_the_state_of_the_fleet(int run)
    {
        var folder = Directory.CreateTempSubdirectory("notifier-");
        try
        {
            await using var store = new SqliteCheckpointStore(Path.Combine(folder.FullName, "node.db"), TestTimeouts.Sqlite);
            await store.OpenAsync("group", 1, default);
            await RunAsync(TestSeed.Random(run), store);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task RunAsync(Random random, SqliteCheckpointStore store)
    {
        await using var server = await WebhookServer.StartAsync();
        using var metrics = new NodeMetrics();
        using var log = new LogLines();
        var time = new FakeTimeProvider();
        var fleet = new ModelFleet(random);
        var receiver = new Receiver();
        var context = new NotifierContext(_ => Task.FromResult(fleet.Observe()), store, () => "store", metrics.Notifications, log, time);
        var notifier = new TargetNotifier(server.Target(), context);
        await StepsAsync(4, Delivery.Confirmed);
        for (var round = 0; round < 6; round++)
        {
            for (var changes = random.Next(1, 8); changes > 0; changes--)
            {
                fleet.Change();
                await StepsAsync(random.Next(1, 8), (Delivery)random.Next(4));
                if (random.Next(4) == 0) notifier = new TargetNotifier(server.Target(), context);
            }

            await StepsAsync(10, Delivery.Confirmed);
            receiver.IsSourceSilent.ShouldBe(fleet.IsBackendDown, $"round {round}");
            fleet.IsBackendDown = false;
            await StepsAsync(10, Delivery.Confirmed);
            receiver.Down.ShouldBe(fleet.Down, ignoreOrder: true, $"round {round}");
            receiver.IsSourceSilent.ShouldBeFalse($"round {round}");
        }

        async Task StepsAsync(int count, Delivery delivery)
        {
            for (var step = 0; step < count; step++)
            {
                fleet.Step();
                time.Advance(TimeSpan.FromMinutes(StepMinutes));
                using var crash = new CancellationTokenSource();
                server.Respond = http =>
                {
                    if (delivery != Delivery.Refused) receiver.Apply(server.Received.All[^1]);
                    http.Response.StatusCode = delivery == Delivery.Confirmed ? 200 : 504;
                    return delivery == Delivery.SenderCrashes ? crash.CancelAsync() : Task.CompletedTask;
                };
                await notifier.CompareAsync(crash.Token);
                if (crash.IsCancellationRequested) notifier = new TargetNotifier(server.Target(), context);
            }
        }
    }

    private sealed class Receiver
    {
        private readonly HashSet<string> ids = [];

        public HashSet<string> Down { get; } = [];
        public bool IsSourceSilent { get; private set; }

        public void Apply(WebhookRequest request)
        {
            if (!ids.Add(request.Headers["webhook-id"])) return;
            var data = request.Json["data"]!;
            Down.UnionWith(Connectors("down"));
            Down.ExceptWith(Connectors("recovered"));
            IsSourceSilent |= data["silent_sources"]!.AsArray().Count > 0;
            IsSourceSilent &= data["resumed_sources"]!.AsArray().Count == 0;

            IEnumerable<string> Connectors(string list) => data[list]!.AsArray().Select(connector => $"{connector!["station"]}/{connector["gun"]}");
        }
    }

    // The first two chargers change. The others only send heartbeats, from which a silent backend is recognized.
    private sealed class ModelFleet(Random random)
    {
        private readonly FleetNode node = new();
        private readonly (bool IsOffline, string? Status, string? Sent)[] chargers = new (bool, string?, string?)[6];
        private readonly Dictionary<string, byte[]> stored = [];
        private int minute;

        public bool IsBackendDown { get; set; }

        public IEnumerable<string> Down => chargers.Index().Where(charger => charger.Item is { IsOffline: true } or { Sent: "Faulted" })
            .Select(charger => $"CP{charger.Index}/{(charger.Item.Sent is null ? 0 : 1)}");

        public void Change()
        {
            ref var charger = ref chargers[random.Next(2)];
            var kind = random.Next(8);
            if (kind == 0) IsBackendDown = !IsBackendDown;
            else if (kind <= 2) charger.Status = kind == 1 ? "Faulted" : "Available";
            else charger.IsOffline = !charger.IsOffline;
        }

        public void Step()
        {
            node.Until(minute += StepMinutes);
            foreach (var (number, charger) in chargers.Index().Where(charger => !charger.Item.IsOffline && !IsBackendDown))
            {
                node.From($"CP{number}", minute, FleetNode.Heartbeat);
                if (charger.Status != charger.Sent) node.From($"CP{number}", minute, OcppFrames.Status(minute, 1, charger.Status!));
                chargers[number].Sent = charger.Status;
            }
        }

        public FleetObservation Observe()
        {
            if (random.Next(30) == 0) return new FleetObservation.Unreliable("A shard lags.");
            var shard = node.Node.Shard;
            // A passivated station keeps its last state, as it does in the store.
            foreach (var (id, station) in shard.Stations)
                if (station.Windows.Find("A") is { } window) stored[id] = window.Save();
            var connectors =
                from row in stored.Values
                from gun in WindowState.Parser.ParseFrom(row).Availability.Guns
                select ConnectorState.Of(new(gun.Charger, gun.Charger, gun.Gun), gun.Intervals[^1], Outage.OpenSince(gun.Intervals), false);
            return new FleetObservation.Current(node.Node.NowMs, [.. connectors], shard.SilentSources.ToDictionary(), null);
        }
    }
}
