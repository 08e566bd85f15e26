using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Node.Notifications;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Node.Http;
using Microsoft.Data.Sqlite;

namespace Analytics.Actors.Tests.Node.Notifications;

/// <summary>Tests which messages a target receives. The test sets the fleet's states, and runs one comparison per virtual minute.</summary>
[Trait("Tier", "Component")]
public sealed class TargetNotifierTests : IAsyncLifetime, IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("notifier-");
    private readonly FakeTimeProvider time = new();
    private readonly NodeMetrics metrics = new();
    private readonly LogLines log = new();
    private readonly Dictionary<string, ConnectorState> connectors = [];
    private readonly Dictionary<string, long> silences = [];
    private SqliteCheckpointStore store = null!;
    private WebhookServer server = null!;
    private TargetNotifier notifier = null!;
    private FleetObservation? interruption;

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    private IEnumerable<string> Titles => server.Accepted.All.Select(request => request.Title);

    public async Task InitializeAsync()
    {
        store = new SqliteCheckpointStore(Path.Combine(folder.FullName, "node.db"), TestTimeouts.Sqlite);
        await store.OpenAsync("group", 1, default);
        server = await WebhookServer.StartAsync();
        Restart();
    }

    [Fact]
    public async Task An_outage_is_reported_once_and_so_is_its_end()
    {
        Set("CP1", "faulted");
        await MinutesAsync(10);
        Titles.ShouldBeEmpty();
        await MinutesAsync(1);
        Titles.ShouldBe(["1 connector is down"]);
        Set("CP1", "offline");
        await MinutesAsync(30);
        Set("CP1", "available");
        await MinutesAsync(30);
        Titles.ShouldBe(["1 connector is down", "1 connector has recovered"]);
    }

    [Fact]
    public async Task A_short_outage_is_not_reported()
    {
        Set("CP1", "faulted");
        await MinutesAsync(9);
        Set("CP1", "available");
        await MinutesAsync(30);
        Titles.ShouldBeEmpty();
    }

    [Fact]
    public async Task An_outage_of_500_chargers_that_is_detected_over_five_minutes_is_one_message()
    {
        for (var minute = 0; minute <= 5; minute++)
        {
            for (var number = minute; number < 500; number += 6) Set($"CP{number}", "offline");
            await MinutesAsync(1);
        }

        await MinutesAsync(30);
        Titles.ShouldBe(["500 connectors are down"]);
    }

    [Fact]
    public async Task Continual_changes_delay_a_message_only_for_a_limited_time()
    {
        for (var minute = 0; minute <= TargetNotifier.DelaysMax; minute++)
        {
            Set($"CP{minute}", "faulted", minutesAgo: 10);
            await MinutesAsync(1);
        }

        Titles.ShouldBe(["6 connectors are down"]);
    }

    [Fact]
    public async Task Intermittent_lag_does_not_block_messages()
    {
        Set("CP1", "faulted", minutesAgo: 10);
        for (var minute = 0; minute < 4; minute++)
        {
            interruption = minute % 2 == 0 ? new FleetObservation.Unreliable("A shard lags.") : null;
            await MinutesAsync(1);
        }

        Titles.ShouldBe(["1 connector is down"]);
    }

    [Fact]
    public async Task A_store_that_refuses_writes_is_a_health_problem_and_delays_the_message()
    {
        await using var connection = new SqliteConnection($"Data Source={Path.Combine(folder.FullName, "node.db")};Pooling=False");
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();
        command.CommandText = "CREATE TRIGGER refusal BEFORE INSERT ON routing_rule BEGIN SELECT RAISE(ABORT, 'disk full'); END";
        await command.ExecuteNonQueryAsync();
        Set("CP1", "faulted", minutesAgo: 10);
        await MinutesAsync(10);
        metrics.Notifications.Problems.ShouldHaveSingleItem().ShouldContain("disk full");

        command.CommandText = "DROP TRIGGER refusal";
        await command.ExecuteNonQueryAsync();
        await MinutesAsync(3);
        metrics.Notifications.Problems.ShouldBeEmpty();
        Titles.ShouldBe(["1 connector is down"]);
    }

    [Fact]
    public async Task A_backlog_causes_no_message_and_a_long_one_is_a_health_problem()
    {
        Set("CP1", "faulted", minutesAgo: 600);
        interruption = new FleetObservation.Unreliable("A shard lags.");
        await MinutesAsync(TargetNotifier.PausesTolerated);
        metrics.Notifications.Problems.ShouldBeEmpty();
        await MinutesAsync(3);
        metrics.Notifications.Problems.ShouldBe(["Notifications to ops are paused. A shard lags."]);

        // The first reading after the backlog can still come from an old checkpoint.
        interruption = null;
        await MinutesAsync(1);
        Set("CP1", "available");
        await MinutesAsync(5);
        Titles.ShouldBeEmpty();
        metrics.Notifications.Problems.ShouldBeEmpty();
        log.Of("NotificationFailed").Count.ShouldBe(1);
    }

    [Fact]
    public async Task A_silent_source_is_one_message_and_neither_begins_nor_ends_an_outage()
    {
        Set("reported", "faulted", minutesAgo: 10);
        await MinutesAsync(2);
        Set("recent", "faulted");
        foreach (var (station, connector) in connectors.ToList()) connectors[station] = connector with { State = "unknown", IsHidden = true };
        silences["frames"] = NowMs;
        await MinutesAsync(30);
        silences.Clear();
        await MinutesAsync(5);
        Titles.ShouldBe(["1 connector is down", "1 source is silent", "1 source has resumed"]);
    }

    [Fact]
    public async Task A_failed_message_is_repeated_with_the_same_id_also_by_the_next_sender()
    {
        Set("CP1", "faulted", minutesAgo: 10);
        server.Fail(500);
        await MinutesAsync(3);
        metrics.Notifications.Problems.ShouldHaveSingleItem()
            .ShouldStartWith("Cannot send notifications to ops. The server responded with HTTP 500.");
        metrics.Text.Render().ShouldContain("data_analysis_notifications_total{target=\"ops\",outcome=\"failed\"} 2");
        metrics.Text.Render().ShouldContain("data_analysis_notification_blocked{target=\"ops\"} 1");

        server.Respond = null;
        Restart();
        await MinutesAsync(2);
        metrics.Notifications.Problems.ShouldBeEmpty();
        Restart();
        await MinutesAsync(5);
        Titles.ShouldBe(["1 connector is down"]);
        server.Received.All.Select(request => request.Headers["webhook-id"]).Distinct().Count().ShouldBe(1);
    }

    [Fact]
    public async Task A_later_message_with_the_same_content_has_another_id()
    {
        foreach (var state in new[] { "faulted", "available", "faulted" })
        {
            Set("CP1", state, minutesAgo: 10);
            await MinutesAsync(2);
        }

        server.Accepted.All.Select(request => request.Headers["webhook-id"]).Distinct().Count().ShouldBe(3);
    }

    [Fact]
    public async Task Retry_after_is_respected()
    {
        Set("CP1", "faulted", minutesAgo: 10);
        server.Fail(429, "rate_limited", ("Retry-After", "300"));
        await MinutesAsync(2);
        server.Respond = null;
        await MinutesAsync(4);
        server.Received.All.Count.ShouldBe(1);
        await MinutesAsync(1);
        Titles.ShouldBe(["1 connector is down"]);
    }

    [Theory]
    [InlineData(500, 18)]
    [InlineData(410, 8)]
    public async Task The_distance_between_failed_attempts_grows(int status, int attempts)
    {
        Set("CP1", "faulted", minutesAgo: 10);
        server.Fail(status);
        await MinutesAsync(125);
        server.Received.All.Count.ShouldBe(attempts);
    }

    [Fact]
    public async Task Only_covered_stations_are_reported_and_a_deleted_one_has_not_recovered()
    {
        Restart(server.Target() with { Stations = ["harbor-*", "CP?"] });
        foreach (var station in new[] { "HARBOR-1", "CP1", "CP10", "X-HARBOR-1" }) Set(station, "faulted", minutesAgo: 10);
        await MinutesAsync(2);
        connectors.Remove("CP1");
        await MinutesAsync(5);
        server.Accepted.All.ShouldHaveSingleItem().Json["data"]!["down"]!.AsArray().Select(gun => (string?)gun!["station"])
            .ShouldBe(["HARBOR-1", "CP1"]);
    }

    [Fact]
    public async Task A_failed_delivery_stays_a_health_problem_across_a_pause()
    {
        Set("CP1", "faulted", minutesAgo: 10);
        server.Fail(429, "rate_limited", ("Retry-After", "3000"));
        await MinutesAsync(2);
        interruption = new FleetObservation.Unreliable("A shard lags.");
        await MinutesAsync(TargetNotifier.PausesTolerated + 2);
        interruption = null;
        await MinutesAsync(2);
        metrics.Notifications.Problems.ShouldHaveSingleItem().ShouldStartWith("Cannot send notifications");
    }

    [Fact]
    public async Task A_node_of_release_0_6_does_not_take_a_failed_message_for_a_delivered_one()
    {
        Set("CP1", "faulted", minutesAgo: 10);
        server.Fail(500);
        await MinutesAsync(2);
        (await store.ReadNotifiedAsync("ops", default)).ShouldStartWith("""{"messages":1,"connectors":[],"sources":[],"unconfirmed":""");
    }

    [Fact]
    public async Task The_stored_form_is_stable()
    {
        await store.WriteNotifiedAsync("ops", """{"messages":4,"connectors":[["a\u0000","a\u0000","1"]],"sources":["frames"]}""", default);
        Set("a\0", "available");
        Set("b", "faulted", minutesAgo: 10);
        await MinutesAsync(2);
        Titles.ShouldBe(["1 connector is down, 1 source has resumed, 1 connector has recovered"]);
        (await store.ReadNotifiedAsync("ops", default)).ShouldBe("""{"messages":5,"connectors":[["b","b","1"]],"sources":[]}""");
    }

    public async Task DisposeAsync()
    {
        await server.DisposeAsync();
        await store.DisposeAsync();
        folder.Delete(recursive: true);
    }

    public void Dispose()
    {
        metrics.Dispose();
        log.Dispose();
    }

    private void Restart(NotificationOptions? target = null) =>
        notifier = new TargetNotifier(target ?? server.Target(), new NotifierContext(
        _ => Task.FromResult(interruption ?? new FleetObservation.Current(NowMs, [.. connectors.Values], silences, null)),
        store, () => "store", metrics.Notifications, log, time));

    private void Set(string station, string state, int minutesAgo = 0) => connectors[station] =
        new ConnectorState(new ConnectorId(station, station, "1"), state, state == "available" ? null : NowMs - minutesAgo * 60_000, []);

    private async Task MinutesAsync(int count)
    {
        for (var minute = 0; minute < count; minute++)
        {
            time.Advance(TimeSpan.FromMinutes(1));
            await notifier.CompareAsync(default);
        }
    }
}
