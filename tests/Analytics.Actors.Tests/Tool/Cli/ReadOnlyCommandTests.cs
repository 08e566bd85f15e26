using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tool.Cli.Administration;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>
/// Tests the read-only commands against a node that has processed records. The output is piped, so it has no colors and no truncated ids.
/// </summary>
[Trait("Tier", "Component")]
public sealed class ReadOnlyCommandTests(LiveNodeFixture fixture) : IClassFixture<LiveNodeFixture>
{
    private readonly LiveNode node = fixture.Node;

    private async Task<CommandRun> Look(params string[] arguments)
    {
        var run = await CommandRun.AtAsync(node, arguments);
        run.Output.ShouldNotContain("\u001b");
        run.Lines.ShouldAllBe(line => line == line.TrimEnd());
        return run;
    }

    private async Task<JsonNode> Json(params string[] arguments)
    {
        var run = await Look([.. arguments, "--json"]);
        run.Code.ShouldBe(0, run.Error);
        return JsonNode.Parse(run.Output)!;
    }

    [Fact]
    public async Task Shards()
    {
        var run = await Look("shards");
        run.Code.ShouldBe(0, run.Error);
        run.Lines.Count.ShouldBe(1 + LiveNode.Shards);
        run.Lines[0].Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .ShouldBe(["shard", "node", "phase", "epoch", "stations", "in", "memory", "lag", "waiting", "calls", "batches", "outbox", "checkpoint", "state"]);
        run.Row("3")[..4].ShouldBe(["3", "node-1", "running", "1"]);
        run.Row("3")[6].ShouldBe("0", "its lag");
        (await Json("shards")).AsArray().Sum(shard => (int)shard!["stations"]!).ShouldBe(2);
    }

    [Fact]
    public async Task Stations_are_listed_by_id_by_prefix_and_by_staleness()
    {
        var run = await Look("stations");
        run.Code.ShouldBe(0, run.Error);
        run.Lines[0].ShouldBe("2 stations");
        run.Lines[1].ShouldStartWith("station");
        run.Row(LiveNodeFixture.Plain)[1].ShouldBe("node-1");
        run.Output.ShouldContain(LiveNodeFixture.Odd);
        run.Output.ShouldContain("in memory");

        run = await Look("stations", "--prefix", "Süd/2 ");
        run.Output.ShouldContain(LiveNodeFixture.Odd);
        run.Output.ShouldNotContain(LiveNodeFixture.Plain);
        (await Look("stations", "--prefix", "nobody")).Output.ShouldContain("none listed for these options");
        run = await Look("stations", "--limit", "1");
        run.Output.ShouldContain($"Next page: --after {LiveNodeFixture.Plain}");
        (await Json("stations", "--after", LiveNodeFixture.Plain))["stations"]!.AsArray().ShouldHaveSingleItem()!["station"]!.GetValue<string>()
            .ShouldBe(LiveNodeFixture.Odd);

        var stale = (await Json("stations", "--stale")).AsArray();
        stale.Select(line => (long)line!["newest"]!).ShouldBeInOrder(SortDirection.Ascending);
        stale.Count.ShouldBe(2);
        (await Json("stations", "--stale", "--limit", "1")).AsArray().ShouldHaveSingleItem()!["newest"]!.GetValue<long>().ShouldBe((long)stale[0]!["newest"]!);
        var shard = (int)stale[0]!["shard"]!;
        (await Json("stations", "--shard", $"{shard}"))["stations"]!.AsArray().ShouldAllBe(line => (int)line!["shard"]! == shard);
    }

    [Fact]
    public async Task Try_uses_the_station_data_from_the_cluster()
    {
        var run = await CommandRun.AtAsync(node, "modules", "try", "load_prediction", "--station", LiveNodeFixture.Odd);
        run.Code.ShouldBe(0, run.Error);
        run.Output.ShouldStartWith($"Input for station {LiveNodeFixture.Odd}\n");
        run.Output.ShouldContain("loadForecast: 24 entries");
        // This module is not deployed in the cluster yet.
        run = await CommandRun.AtAsync(node, "modules", "try", "electricity_price", "--station", LiveNodeFixture.Plain);
        (run.Code, run.Error.TrimEnd().Split('\n')[^1]).ShouldBe((2,
            $"To try the module before you deploy it, run: analytics records SCHEDULE-CAR-PRICE --station {LiveNodeFixture.Plain} | analytics modules try electricity_price --records -"));
    }

    [Fact]
    public async Task Station_shows_windows_modules_and_outcomes()
    {
        var run = await Look("station", LiveNodeFixture.Odd);
        run.Code.ShouldBe(0, run.Error);
        run.Lines[0].ShouldBe($"station   {LiveNodeFixture.Odd}");
        run.Lines[1].ShouldMatch("shard     [0-3] on node-1, epoch 1, in memory");
        run.Lines[2].ShouldMatch(@"record    latest at .*Z, [0-9.hms]+ ago \(event time\); shard lag 0");
        run.Output.ShouldContain("  SCHEDULE-STATION-REALTIME-DATA  ");
        run.Output.ShouldMatch(@"outputPowerPerGunAvg\[1\] +▁+█  0 to 20\.5, last 20\.5");
        run.Row("load_prediction").ShouldBe(["load_prediction", "yes", "100%", "-", "-", "-"]);
        run.Row("station_guidance")[^3].ShouldBe("load_prediction", "what it depends on, and how old that is");
        run.Output.ShouldMatch($@"s ago +load_prediction   result +1  SCHEDULE-STATION-REALTIME-DATA:0:{fixture.RealtimeOffset} +-");
        run.Output.ShouldContain($"modules called for SCHEDULE-STATION-REALTIME-DATA:0:{fixture.RealtimeOffset}\n");
        run.Output.ShouldMatch(@"  load_prediction +- +<1 ms +[\d.]+ [µm]s  result   -\n +station_guidance  load_prediction +<?\d+ ms +[\d.]+ [µm]s  result   -\n");

        var json = await Json("station", LiveNodeFixture.Plain);
        json["modules"]!.AsArray().Select(module => (string)module!["module"]!).ShouldBe(["load_prediction", "station_guidance"]);
        ((bool)json["paused"]!).ShouldBeFalse();
        json["answers"]!.AsArray().Count.ShouldBeGreaterThan(2);

        run = await Look("station", "nobody");
        run.Code.ShouldBe(1);
        run.Error.ShouldContain("Station \"nobody\" was not found.");
    }

    [Fact]
    public async Task Completed_batches_are_not_listed()
    {
        var run = await Look("batches", "--module", "load_prediction");
        run.Code.ShouldBe(0, run.Error);
        run.Output.Trim().ShouldBe("No batches.", "a complete batch is not kept");
        (await Look("batches", "--open")).Output.Trim().ShouldBe("No batches.");
        (await Json("batches")).ShouldBeOfType<JsonArray>();
    }

    [Fact]
    public async Task Sources_shows_the_last_record_and_the_rate()
    {
        var run = await Look("sources");
        run.Code.ShouldBe(0, run.Error);
        var row = run.Lines.First(line => line.StartsWith("SCHEDULE-STATION-REALTIME-DATA", StringComparison.Ordinal))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries);
        row[..6].ShouldBe(["SCHEDULE-STATION-REALTIME-DATA", "0", "node-1", "1", "1", "0"]);
        var source = (await Json("sources")).AsArray()
            .First(line => (string)line!["topic"]! == "SCHEDULE-STATION-REALTIME-DATA" && (int)line["partition"]! == 0)!;
        DateTimeOffset.FromUnixTimeMilliseconds((long)source["last_record"]!).ShouldBe(DateTimeOffset.UtcNow, TimeSpan.FromMinutes(5));
        ((double)source["records_per_second"]!).ShouldBeInRange(0, 1);
    }

    [Fact]
    public async Task Positions_are_printed_as_a_standard_table()
    {
        var run = await Look("positions", "show");
        run.Code.ShouldBe(0, run.Error);
        run.Lines[0].ShouldMatch("^topic  +partition  next  end  lag  incarnation  state$");
        run.Row("SCHEDULE-STATION-REALTIME-DATA").ShouldBe(["SCHEDULE-STATION-REALTIME-DATA", "0", "1", "1", "0", "0", "read", "by", "node-1"]);
    }

    [Fact]
    public async Task Log_tail_prints_and_filters_the_log_of_the_node()
    {
        var run = await Look("log", "tail", "--limit", "1000");
        run.Code.ShouldBe(0, run.Error);
        run.Output.ShouldMatch(@"\d\d\.\d\d\dZ  INFO      node-1        NodeStarted: Node node-1 of group live");
        run.Output.ShouldContain("DeadLetter: SCHEDULE-STATION-PARAM[1]");
        (await Look("log", "tail", "--level", "critical")).Output.Trim().ShouldBeEmpty();
        run = await Look("log", "tail", "--level", "INFO", "--limit", "1000");
        run.Output.ShouldContain("NodeStarted", customMessage: "as the lines themselves write it");
        (await Look("log", "tail", "--station", "nobody")).Output.Trim().ShouldBeEmpty();
        (await Look("log", "tail", "--node", "node-1", "--limit", "3")).Lines.Count.ShouldBe(3);
        (await Look("log", "tail", "--node", "node-1", "--limit", "3")).Lines.Count.ShouldBe(3);
        run = await CommandRun.AtAsync(node, "log", "tail", "--node", "node-9");
        (run.Code, run.Output, run.Error).ShouldBe((2, "", "Node \"node-9\" was not found. Known nodes: node-1. Did you mean \"node-1\"?\n"));
        var lines = (await Look("log", "tail", "--json", "--limit", "3")).Lines.Select(line => JsonNode.Parse(line)!).ToList();
        lines.Select(line => (long)line["number"]!).ShouldBeInOrder(SortDirection.Ascending);
        lines.Count.ShouldBe(3);
    }

    [Fact]
    public async Task Cluster_status_summarizes_the_cluster()
    {
        var run = await Look("cluster", "status");
        run.Lines[0].ShouldBe("healthy", run.Output + run.Error);
        run.Code.ShouldBe(0);
        run.Output.ShouldContain($"shards    {LiveNode.Shards} of {LiveNode.Shards} run");
        run.Output.ShouldContain("stations  2");
        run.Output.ShouldContain("lag       0 records in source topics, 0 in shard logs");
        ((bool)(await Json("cluster", "status"))["healthy"]!).ShouldBeTrue();
        (await Json("cluster", "show")).ShouldBeOfType<JsonArray>();
        (await Look("cluster", "tail", "--once", "--since", "1h")).Code.ShouldBe(0);
    }

    [Fact]
    public void A_running_node_without_a_recent_heartbeat_is_reported_as_vanished()
    {
        NodeRow Row(string name, NodeState state, long ageMs) => new(
            new NodeEntry(name, "s", "http://10.0.0.1:8000", "1.0.0", ["router", "shard", "api"], state, 1_763_000_000_000, 3,
                new NodeLoad(12.34, 2, 0.25, 100_000_000), 7)
            {
                Member = MemberEntry.None with { Address = $"akka.tcp://analytics@10.0.0.1:8002#{name}" },
            }, ageMs);
        var nodes = OverviewApi.Nodes([Row("b", NodeState.Running, 60_000), Row("a", NodeState.Running, 500), Row("c", NodeState.Left, 60_000)],
            [new MemberView("akka.tcp://analytics@10.0.0.1:8002#a", "up", true, true, false)]);
        nodes.Select(line => (line.Node, line.State)).ShouldBe([("a", "running"), ("b", "vanished"), ("c", "left")]);
        ApiJson.Write(nodes[0])
            .ShouldBe("""{"node":"a","address":"http://10.0.0.1:8000","version":"1.0.0","roles":["router","shard","api"],"state":"running","shards":3,"records_per_second":12.3,"calls_running":2,"cpu":0.25,"memory_bytes":100000000,"configuration_version":7,"started":1763000000000,"age_seconds":0.5,"member_address":"akka.tcp://analytics@10.0.0.1:8002#a","member":"up","reachable":true,"leader":true,"oldest":false,"problem":null}""");
    }

    [Fact]
    public void A_node_that_has_left_shows_no_stale_metrics()
    {
        var nodes = ApiJson.Read<List<NodeView>>("""
            [{"node":"a","address":"http://10.0.0.1:8000","version":"1.0.0","roles":["router","shard"],"state":"running","shards":3,"records_per_second":12.3,"calls_running":2,"cpu":0.25,"memory_bytes":100000000,"configuration_version":7,"started":0,"age_seconds":0.5,"member":"up","reachable":false,"leader":true,"oldest":true},
             {"node":"b","address":"http://10.0.0.2:8000","version":"1.0.0","roles":["router"],"state":"left","shards":3,"records_per_second":12.3,"calls_running":2,"cpu":0.25,"memory_bytes":100000000,"configuration_version":7,"started":0,"age_seconds":75}]
            """);
        ClusterCommands.Nodes(nodes, DateTimeOffset.UnixEpoch.AddSeconds(90))
            .Split('\n')[1..].Select(line => string.Join(' ', line.Split(' ', StringSplitOptions.RemoveEmptyEntries))).ShouldBe(
        [
            "a running http://10.0.0.1:8000 1.0.0 router+shard 3 12.3 2 25% 100 MB 7 1m30s 500ms ago up, leader, oldest, unreachable",
            "b left http://10.0.0.2:8000 1.0.0 router - - - - - - - 1m15s ago -",
        ]);
    }

    [Fact]
    public void An_unhealthy_cluster_is_reported_with_its_reasons()
    {
        var status = ClusterHealth.Of(
            ApiJson.Read<List<NodeStatusView>>("""
            [{"node":"a","status":"degraded","shard_count":4,"shards":[0,1],"stations":7,"source_lag":5,"shard_lag":1,"owed":{"calls":8000,"oldest_seconds":720.5,"done_in_seconds":180},"store":"running","stuck_calls":[{}],"problems":["a call of m for station S1 has not returned for 31 s"]},
             {"node":"b","status":"unreachable"},{"node":"c","status":"unreachable"},{"node":"e","status":"unreachable"},{"node":"d","status":"healthy","shard_count":4,"shards":[3],"stations":2,"owed":{"calls":2,"oldest_seconds":0.1,"done_in_seconds":0.2},"store":"running","stuck_calls":[],"problems":[]}]
            """),
            ApiJson.Read<List<NodeView>>("""[{"node":"a","state":"running"},{"node":"b","state":"vanished","age_seconds":75},{"node":"c","state":"running","member":"up","reachable":false,"member_address":"c:8002"},{"node":"d","state":"running","member":"up","leader":true,"oldest":true}]"""));
        status.Describe().ShouldBe("""
            NOT HEALTHY: 5 reasons

            nodes     3 running, 1 vanished
            members   2 up; leader d, oldest d
            shards    3 of 4 running
            stations  9
            lag       5 records in source topics, 1 in shard logs
            pending   8,002 module calls, the oldest waiting for 12m00s; done in 3m00s at the rate of the last minute
            calls     1 stuck
            store     running

            - b: No heartbeat for 1m15s. Check that the node is running and can reach its database. If it will not return, run "analytics cluster down b".
            - c: Other nodes cannot reach this node at c:8002.
            - a: a call of m for station S1 has not returned for 31 s
            - e: unreachable
            - Not running on any reachable node: shard 2.
            """);
        ApiJson.Write(status).ShouldContain("\"shards_without_owner\":[2]");
    }

    [Fact]
    public void The_root_cause_is_listed_first_and_a_responding_node_is_not_suggested_for_cluster_down()
    {
        var status = ClusterHealth.Of(
            ApiJson.Read<List<NodeStatusView>>("""
            [{"node":"a","status":"degraded","shard_count":4,"shards":[0],"stations":7,"store":"running","problems":["a call of m for station S1 has not returned for 31 s"]},
             {"node":"b","status":"unhealthy","shard_count":4,"shards":[1],"stations":2,"store":"failing","problems":["the store does not work: no answer within 15 s"]},
             {"node":"c","status":"unhealthy","shard_count":4,"shards":[2],"stations":2,"store":"failing","problems":["the store does not work: no answer within 14 s"]}]
            """),
            ApiJson.Read<List<NodeView>>("""[{"node":"a","state":"running"},{"node":"b","state":"vanished","age_seconds":35},{"node":"c","state":"vanished","age_seconds":36}]"""));
        status.Reasons.ShouldBe(
        [
            "b, c: the store does not work: no answer within 15 s",
            "a: a call of m for station S1 has not returned for 31 s",
        ]);
    }

    [Fact]
    public void Notes_with_different_figures_are_listed_per_node()
    {
        var status = ClusterHealth.Of(
            ApiJson.Read<List<NodeStatusView>>("""
            [{"node":"a","status":"healthy","shard_count":2,"shards":[0],"notes":["3 batches were split.","Topic T is missing."]},
             {"node":"b","status":"healthy","shard_count":2,"shards":[1],"notes":["2 batches were split.","Topic T is missing."]}]
            """),
            ApiJson.Read<List<NodeView>>("""[{"node":"a","state":"running"},{"node":"b","state":"running"}]"""));
        status.Notes.ShouldBe(["a: 3 batches were split.", "a, b: Topic T is missing.", "b: 2 batches were split."]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Watch_repeats_the_output_until_it_is_stopped(bool isTerminal)
    {
        static int Frames(string text) => text.Split("waiting  calls").Length - 1;
        var run = await CommandRun.UntilAsync(node, isTerminal, text => Frames(text) >= 3, "shards", "--watch", "0.1");
        run.Code.ShouldBe(0, "Ctrl-C is how watching ends");
        Frames(run.Output).ShouldBe(3);
        run.Output.Split("\u001b[H").Length.ShouldBe(isTerminal ? 4 : 1, "in place in a terminal, below each other in a pipe");
        run = await CommandRun.UntilAsync(node, isTerminal, text => text.Count(character => character == '\n') >= 2, "stations", "--json", "--watch", "0.1");
        run.Lines.ShouldAllBe(line => JsonNode.Parse(line)!["station_count"]!.GetValue<int>() == 2);
    }

    [Theory]
    [InlineData("stations", "--limit", "0")]
    [InlineData("stations", "--stale", "--after", "x")]
    [InlineData("stations", "--shard", "99")]
    [InlineData("shards", "--watch", "soon")]
    [InlineData("station")]
    [InlineData("station", "S1", "explode")]
    [InlineData("station", "S1", "forget")]
    [InlineData("cluster", "down", "node-1")]
    [InlineData("cluster", "tail", "--once", "--since", "yesterday")]
    [InlineData("log", "tail", "--level", "loud")]
    public async Task Bad_arguments_exit_with_2_and_print_an_error(params string[] arguments)
    {
        var run = await CommandRun.AtAsync(node, arguments);
        run.Code.ShouldBe(2, run.Output + run.Error);
        run.Error.ShouldNotBeEmpty();
    }

    [Theory]
    [InlineData("--shard x: The value must be a whole number", "stations", "--shard", "x", "--address", "127.0.0.1:9")]
    [InlineData("show x: The value must be a whole number", "config", "show", "x", "--address", "127.0.0.1:9")]
    [InlineData("--rate much: The value must be a number", "demo", "--rate", "much")]
    [InlineData("--address 8002: The value must be HOST:PORT, such as 127.0.0.1:8002", "shards", "--address", "8002")]
    public async Task Argument_errors_use_command_line_terms_instead_of_type_names(string expected, params string[] arguments)
    {
        var run = await CommandRun.RunAsync(arguments);
        run.Code.ShouldBe(2, run.Output + run.Error);
        run.Error.ShouldStartWith(expected);
        run.Error.ShouldNotContain("System.");
    }

    [Theory]
    [InlineData("cluster", "show")]
    [InlineData("cluster", "status")]
    [InlineData("shards")]
    [InlineData("stations")]
    [InlineData("station", "S1")]
    [InlineData("sources")]
    [InlineData("positions", "show")]
    [InlineData("log", "tail")]
    public async Task Commands_exit_with_1_if_no_node_is_reachable(params string[] arguments)
    {
        var run = await CommandRun.RunAsync([.. arguments, "--address", "127.0.0.1:9"]);
        run.Code.ShouldBe(1);
        run.Error.ShouldContain("Cannot connect to a node at http://127.0.0.1:9/");
    }
}
