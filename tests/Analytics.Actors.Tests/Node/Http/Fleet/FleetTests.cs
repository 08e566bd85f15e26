using System.Net;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Node.Http.Fleet;

/// <summary>Tests the fleet's figures in the API, the commands and the metrics of a running node.</summary>
[Trait("Tier", "Component")]
public sealed class FleetTests(FleetFixture fixture) : IClassFixture<FleetFixture>
{
    private const string Markup = FleetFixture.Markup;

    // The observed time grows while the tests run.
    private const double Tolerance = 0.002;

    private readonly LiveNode node = fixture.Node;

    [Fact]
    public async Task The_summary_counts_guns_by_state_and_names_the_longest_outages()
    {
        var fleet = (await node.ReadAsync("/api/v1/fleet?prefix=good"))["fleet"]!;
        fleet["guns"]!.ToJsonString().ShouldBe("""{"faulted":2,"offline":0,"unavailable":0,"available":3,"occupied":1,"unknown":0}""");
        ((double)fleet["uptime"]!).ShouldBe(1 - (72 + 20 + 2) / 600.0, Tolerance);
        ((int)fleet["attempts"]!, (int)fleet["station_count"]!).ShouldBe((4, 5));
        fleet["warnings"]!.AsArray().ShouldBeEmpty();
        var outages = fleet["longest_outages"]!.AsArray();
        outages.Select(gun => $"{gun!["station"]} {gun["gun"]} {gun["state"]}").ShouldBe(["faulted 2 faulted", $"{Markup} 1 faulted"]);
        ((long)outages[0]!["down_since"]!, (long)outages[0]!["since"]!).ShouldBe((fixture.Cluster.MsAgo(72), fixture.Cluster.MsAgo(50)));
        outages[0]!["error_codes"]!.ToJsonString().ShouldBe("""["GroundFailure"]""");
    }

    [Theory]
    [InlineData("", $"faulted,{Markup},good,flaky,quiet")]
    [InlineData("sort=uptime", $"faulted,quiet,{Markup},flaky,good")]
    [InlineData("sort=uptime&reverse=true&limit=3", $"flaky,good,{Markup}")]
    [InlineData("sort=failed&limit=2", "flaky,quiet")]
    [InlineData("sort=id&offset=3", "good,quiet")]
    [InlineData("sort=id&offset=2147483647", "")]
    [InlineData("state=down", $"faulted,{Markup}")]
    [InlineData("state=occupied,offline", "good")]
    [InlineData("state=available&prefix=f", "faulted,flaky")]
    [InlineData("uptime_below=0.97", "faulted,quiet")]
    [InlineData("min_failed=1&uptime_below=1", "quiet")]
    [InlineData("min_failed=3", "flaky")]
    public async Task Stations_are_sorted_and_filtered(string query, string stations) =>
        string.Join(',', (await node.ReadAsync($"/api/v1/fleet?{query}"))["stations"]!.AsArray().Select(station => station!["station"])).ShouldBe(stations);

    [Theory]
    [InlineData("state=broken", "state: value \"broken\": must be one of down, faulted,")]
    [InlineData("sort=shard", "sort: value \"shard\": must be one of state, uptime, failed, id")]
    [InlineData("uptime_below=97", "uptime_below: value \"97\": must be a fraction from 0 to 1")]
    [InlineData("uptime_below=NaN", "must be a fraction from 0 to 1")]
    [InlineData("min_failed=-1", "min_failed: value \"-1\": must be a whole number")]
    [InlineData("shard=4", "from 0 to 3")]
    public async Task An_invalid_parameter_is_explained(string query, string error)
    {
        var (status, body) = await node.GetAsync($"/api/v1/fleet?{query}");
        status.ShouldBe(HttpStatusCode.BadRequest);
        ((string)body["error"]!).ShouldContain(error);
    }

    [Fact]
    public async Task A_station_has_its_timeline_and_its_failed_attempts()
    {
        var quiet = (await node.ReadAsync("/api/v1/station?id=quiet"))["reliability"]!;
        var timeline = quiet["guns"]![0]!["timeline"]!.AsArray();
        timeline.Select(interval => (string?)interval!["state"]).ShouldBe(["available", "offline", "available", "occupied", "available"]);
        ((long)timeline[1]!["start"]!, (long)timeline[1]!["end"]!).ShouldBe((fixture.Cluster.MsAgo(40), fixture.Cluster.MsAgo(20)));
        ((long)timeline[^1]!["end"]!).ShouldBe((long)quiet["time"]!);
        ((double)quiet["uptime"]!).ShouldBe(0.8, Tolerance);
        ((string?)quiet["recent_failures"]!.AsArray().ShouldHaveSingleItem()!["reason"]).ShouldBe("no-transaction");
    }

    [Theory]
    [InlineData("/api/v1/fleet", "")]
    [InlineData("/api/v1/stations", "")]
    [InlineData("/api/v1/station", "?id=flaky")]
    public async Task Responses_match_the_OpenAPI_document(string path, string query)
    {
        var response = await node.ReadAsync(path + query);
        response.ToJsonString().ShouldContain("\"failed_attempts\":3");
        new OpenApiValidator().Validate("GET", path, 200, response).ShouldBeEmpty();
    }

    [Fact]
    public async Task The_summary_has_the_target_and_the_stations_with_the_lowest_uptime()
    {
        var fleet = (await node.ReadAsync("/api/v1/fleet"))["fleet"]!;
        ((double)fleet["target"]!, (int)fleet["guns_below_target"]!, (string)fleet["time_zone"]!).ShouldBe((0.97, 2, "Europe/Berlin"));
        fleet["lowest_uptime"]!.AsArray().Select(station => (string?)station!["station"]).ShouldBe(["faulted", "quiet", Markup, "flaky", "good"]);
        var today = TimeZoneInfo.ConvertTimeBySystemTimeZoneId(DateTimeOffset.FromUnixTimeMilliseconds((long)fleet["time"]!), "Europe/Berlin");
        var days = fleet["days"]!.AsArray();
        (days.Count, (string?)days[^1]!["date"], days[0]!["uptime"]).ShouldBe((30, FormattableString.Invariant($"{today:yyyy-MM-dd}"), null));
        ((double)days[^2]!["uptime"]!).ShouldBeInRange(0.6, 5.0 / 6 + Tolerance);
    }

    [Fact]
    public async Task The_csv_file_has_every_connector_of_the_matching_stations()
    {
        var csv = await node.Http.GetStringAsync(new Uri(node.Server.Address!, "/api/v1/fleet.csv?state=down&limit=1"));
        var lines = csv.TrimEnd().Split('\n');
        lines[0].ShouldBe("station,charger,gun,state,since,down_since,error_codes,uptime,mostly_unknown,outage_minutes,attempts,failed_attempts,"
            + "site,in_service,adjusted_uptime,excluded_minutes");
        lines.Length.ShouldBe(4);
        var since = FormattableString.Invariant($"{fixture.Cluster.Now.AddHours(-72):yyyy-MM-dd'T'HH:mm:ss}.000Z");
        lines[2].ShouldMatch($@"^""faulted"",""faulted"",""2"",faulted,\S+Z,{since},""GroundFailure"",0\.2[78]\d*,false,43\d\d(\.\d+)?,0,0,,true,0\.2[78]\d*,0$");
    }

    [Fact]
    public async Task The_commands_show_states_uptime_and_failed_attempts()
    {
        var all = await CommandRun.AtAsync(node, "stations");
        all.Lines[1].ShouldBe("connectors: 2 faulted, 0 offline, 0 unavailable, 3 available, 1 occupied, 0 unknown");
        all.Output.ShouldMatch(@"\nfaulted +1 available, 1 faulted +3d00h +6[34]\.\d\d% +0 +node-1 ");

        var low = await CommandRun.AtAsync(node, "stations", "--uptime-below", "97", "--sort", "uptime", "--limit", "1");
        (low.Lines[0], low.Lines[^1]).ShouldBe(("2 of 5 stations match", "Next page: --offset 1"));
        low.Lines[^2].ShouldMatch("^faulted .* 2 GroundFailure$");
        (await CommandRun.AtAsync(node, "stations", "--min-failed", "3")).Lines[^1].ShouldMatch(@"^flaky +1 available +- +100\.00% +3 +3$");

        var station = (await CommandRun.AtAsync(node, "station", "faulted")).Output;
        station.ShouldMatch(@"\n  2 +faulted +2d02h +2[78]\.\d\d% +0 +0 +GroundFailure\n");
        station.ShouldMatch(@"Z +2 +unavailable +22h00m\n");
        station.ShouldMatch(@"\n  12h00m +setting +- +faulted\n");
        var why = (await CommandRun.AtAsync(node, "station", "faulted", "why")).Lines[0];
        why.ShouldStartWith("Connector 2 has been faulted since ");
        why.ShouldContain($", in an outage that began at {RecordTimestamp.Format(fixture.Cluster.MsAgo(72))}.");
        (await CommandRun.AtAsync(node, "station", "good", "why")).Lines[0].ShouldStartWith("OK.");
    }

    [Theory]
    [InlineData("--uptime-below 0.97", "The value is a percentage")]
    [InlineData("--uptime-below 101", "between 0 and 100")]
    [InlineData("--min-failed -1", "must not be negative")]
    [InlineData("--state down --stale", "cannot be combined")]
    [InlineData("--state broken", "broken")]
    public async Task An_invalid_option_is_explained(string options, string error)
    {
        var run = await CommandRun.AtAsync(node, ["stations", .. options.Split(' ')]);
        run.Code.ShouldBe(2);
        run.Error.ShouldContain(error);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Passivated_stations_count_and_stay_passivated()
    {
        await node.WaitUntilAsync("all stations are passivated", async () => await InMemoryAsync(node) == 0);
        (await node.ScrapeAsync()).Value("data_analysis_guns", "state", "faulted").ShouldBe(2);
        (await node.ReadAsync("/api/v1/fleet"))["stations"]!.AsArray().Count.ShouldBe(5);
        var stored = await node.ReadAsync("/api/v1/station?id=faulted");
        ((bool)stored["in_memory"]!, (string?)stored["reliability"]!["state"]).ShouldBe((false, "faulted"));
        (await InMemoryAsync(node)).ShouldBe(0);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Each_node_lists_the_whole_fleet_and_the_metric_counts_each_gun_once()
    {
        await using var cluster = new ChargerCluster();
        for (var number = 0; number < 40; number++) cluster.Status(0, $"CP{number}", 1, number % 4 == 0 ? "Faulted" : "Available");
        await cluster.SendAsync();
        var one = await cluster.StartAsync();
        await one.WaitUntilAsync("the metric has all guns", async () => await GunsAsync(one) == 40);
        var two = await cluster.StartAsync(cluster.Options("node-2"));
        await LiveNode.WaitBalancedAsync(one, two);
        await two.WaitUntilAsync("the nodes share the guns", async () => await GunsAsync(two) is > 0 and < 40 and var own && own + await GunsAsync(one) == 40);
        foreach (var member in new[] { one, two })
        {
            await member.WaitUntilAsync("all shards run", async () => (await member.ReadAsync("/api/v1/fleet"))["fleet"]!["warnings"]!.AsArray().Count == 0);
            ((int)(await member.ReadAsync("/api/v1/fleet?state=faulted"))["matching"]!).ShouldBe(10);
            ((double)(await member.ReadAsync("/api/v1/fleet?scope=node"))["matching"]!).ShouldBe(await GunsAsync(member));
        }

        await two.Server.StopAsync();
        var partial = await one.ReadAsync("/api/v1/fleet");
        ((int)partial["matching"]!).ShouldBe(40);
        partial["fleet"]!["warnings"]!.AsArray().ShouldHaveSingleItem()!.ToString().ShouldStartWith("Only 2 of 4 shards are known to be running");

        static async Task<double> GunsAsync(LiveNode member) =>
            (await member.ScrapeAsync()).Families["data_analysis_guns"].Samples.Sum(sample => sample.Value);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_forgotten_charger_leaves_its_site()
    {
        await using var cluster = new ChargerCluster(sites: """{ "CP1": "berlin", "CP2": "berlin" }""");
        cluster.Heartbeat(2, "CP2");
        cluster.Status(1, "CP1", 2, "Available");
        cluster.FailedAttempt(0.5, "CP1", 2);
        cluster.Status(0, "CP1", 2, "Faulted");
        cluster.Status(0, "CP2", 1, "Available");
        await cluster.SendAsync();
        var site = await cluster.StartAsync();
        await site.WaitUntilAsync("the site has both guns", async () => await GunsAsync() == "berlin: CP1/2 faulted 1, CP2/1 available 0");
        (await CommandRun.AtAsync(site, "station", "CP1", "why")).Lines[0].ShouldContain("belongs to station \"berlin\"");

        (await CommandRun.AtAsync(site, "station", "CP1", "forget", "--yes")).Code.ShouldBe(0);
        await site.WaitUntilAsync("the site has one gun", async () => await GunsAsync() == "berlin: CP2/1 available 0");

        async Task<string> GunsAsync() => string.Concat((await site.ReadAsync("/api/v1/fleet"))["stations"]!.AsArray().Select(station =>
            $"{station!["station"]}: {string.Join(", ", station["guns"]!.AsArray().Select(gun => $"{gun!["gun"]} {gun["state"]} {gun["failed_attempts"]}"))}"));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_silent_source_is_one_warning_for_the_cluster_until_messages_return()
    {
        await using var cluster = new ChargerCluster(offlineAfter: "3min");
        var one = await cluster.StartAsync();
        var two = await cluster.StartAsync(cluster.Options("node-2"));
        string[] chargers = ["A", "B", "C", "D"];
        foreach (var charger in chargers)
        {
            cluster.Status(0.7, charger, 1, "Available");
            for (var minutes = 41; minutes >= 30; minutes--) cluster.Heartbeat(minutes / 60.0, charger);
        }

        await cluster.SendAsync();
        await one.WaitUntilAsync("all guns are unknown", async () => (int)(await one.ReadAsync("/api/v1/fleet"))["fleet"]!["guns"]!["unknown"]! == 4);
        await two.WaitUntilAsync("both nodes warn", async () => Silences((await two.ReadAsync("/health?scope=node"))["notes"]).Count == 1);
        var health = await one.ReadAsync("/health");
        var warning = Silences(health["notes"]).ShouldHaveSingleItem();
        health["notes"]!.ToJsonString().ShouldNotContain("No record has arrived");
        Silences((await two.ReadAsync("/api/v1/fleet"))["fleet"]!["warnings"]).ShouldBe([warning]);
        (await CommandRun.AtAsync(one, "cluster", "status")).Lines.Count(line => line.Contains("have been silent", StringComparison.Ordinal)).ShouldBe(1);
        new OpenApiValidator().Validate("GET", "/api/v1/shards", 200, await one.ReadAsync("/api/v1/shards")).ShouldBeEmpty();
        await one.WaitUntilAsync("the silence is logged", () => Task.FromResult(Logged("SourceSilent") == 1));

        foreach (var charger in chargers) cluster.Heartbeat((cluster.Now - DateTimeOffset.UtcNow).TotalHours, charger);
        await cluster.SendAsync();
        await one.WaitUntilAsync("the warning ends", async () => Silences((await one.ReadAsync("/health"))["notes"]).Count == 0 && Logged("SourceResumed") == 1);

        int Logged(string name) => one.Log.Of(name).Count + two.Log.Of(name).Count;

        static List<string> Silences(JsonNode? texts) => [.. texts!.AsArray().Select(text => text!.ToString())
            .Where(text => text.Contains("All chargers of topic frames have been silent since", StringComparison.Ordinal))];
    }

    internal static async Task<int> InMemoryAsync(LiveNode node) =>
        (await node.ReadAsync("/api/v1/shards")).AsArray().Sum(shard => (int)shard!["stations_in_memory"]!);
}
