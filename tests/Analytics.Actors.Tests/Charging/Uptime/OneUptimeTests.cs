using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Core.Modules;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Node.Http.Fleet;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using Analytics.Actors.Tests.Tool.Reporting;

namespace Analytics.Actors.Tests.Charging.Uptime;

/// <summary>
/// A past month of one fleet has a grid outage, maintenance, and a retired and a renamed charger. The report, the fleet API and the module
/// must give its true figure. Times are hours since the start of the month.
/// </summary>
[Trait("Tier", "Gate")]
public sealed class OneUptimeTests : IDisposable
{
    private const long HourMs = 3_600_000;
    private const int RetiredAt = 360, RenamedAt = 480;

    private static readonly string[] Chargers = ["H1", "H2", "M", "RETIRED", "OLD", "NEW", "K1", "K2", "K3"];

    private readonly LogFiles files = new();
    private readonly LocalClock berlin;
    private readonly DateTime month;
    private readonly long startMs;
    private readonly int monthHours;

    public OneUptimeTests()
    {
        LocalClock.TryParse("Europe/Berlin", out berlin);
        var recent = DateTime.UtcNow.AddDays(-2);
        month = new DateTime(recent.Year, recent.Month, 1).AddMonths(-1);
        startMs = MsOf(month);
        monthHours = (int)((MsOf(month.AddMonths(1)) - startMs) / HourMs);
    }

    private string Month => month.ToString("yyyy-MM", CultureInfo.InvariantCulture);

    // Seven connectors are in service throughout.
    private double ObservedHours => 7 * monthHours + RetiredAt;

    [Theory]
    [InlineData("nevi", 2 * 6 + 3 + 6, 2 * 24 + 12)]
    [InlineData("uk", 3 + 6, 12)]
    public async Task The_report_the_fleet_and_the_module_give_the_true_figure(string rule, int downHours, int excludedHours)
    {
        var pipelineFile = WritePipeline(rule);
        var pipeline = ConfigurationFile.ReadPipeline(pipelineFile).Configuration.ShouldNotBeNull();
        var plain = 1 - (2 * 30 + 15 + 6) / ObservedHours;
        var adjusted = 1 - downHours / ObservedHours;

        var records = Frames().Select(frame => new JsonObject
        {
            ["topic"] = ChargerCluster.Topic, ["key"] = frame.Charger, ["timestamp"] = frame.TimeMs, ["value"] = JsonNode.Parse(frame.Text),
        }.ToJsonString());
        var report = await ReportLog.JsonAsync(
            "--records", files.Write("frames.jsonl", records), "--pipeline", pipelineFile, "--since", $"{Month}-01",
            "--until", month.AddMonths(1).ToString("yyyy-MM-dd", CultureInfo.InvariantCulture), "--out", files.PathOf("tables/"));
        ((double)report["fleet"]!["uptime"]!).ShouldBe(plain, 1e-6);
        ((double)report["fleet"]!["adjustedUptime"]!).ShouldBe(adjusted, 1e-6);
        ((double)report["fleet"]!["excludedMinutes"]!).ShouldBe(60 * excludedHours);
        report["warnings"]!.AsArray().ShouldBeEmpty();

        await using var cluster = new ChargerCluster(pipeline: pipeline);
        var fleet = await ReadFleetAsync(cluster, plain);
        ((double)fleet["fleet"]!["adjusted_uptime"]!).ShouldBe(adjusted, 1e-9);
        ((int)fleet["fleet"]!["guns_below_target"]!).ShouldBe((int)report["gunsBelowTarget"]!);
        var guns = fleet["stations"]!.AsArray().Select(station => station!["guns"]!.AsArray().ShouldHaveSingleItem()!).ToList();
        guns.Select(gun => (string?)gun["charger"]).ShouldBe(report["guns"]!.AsArray().Select(gun => (string?)gun!["station"]));
        foreach (var (live, past) in guns.Zip(report["guns"]!.AsArray()))
            ((double)live["adjusted_uptime"]!).ShouldBe((double)past!["adjustedUptime"]!, 1e-6);
        guns.Where(gun => !(bool)gun["in_service"]!).Select(gun => $"{gun["charger"]} {gun["state"]}").ShouldBe(["RETIRED "]);

        var periods = ModulePeriods(pipeline);
        double Sum(string field) => periods.Sum(period => (double)period[field]!);
        (1 - (Sum("downMinutes") - Sum("excludedMinutes")) / Sum("observedMinutes")).ShouldBe(adjusted, 1e-9);
        Sum("excludedMinutes").ShouldBe(60 * excludedHours);
    }

    [Fact]
    public async Task A_changed_table_applies_to_the_past_of_a_running_node()
    {
        var pipelineFile = WritePipeline("nevi");
        await using var cluster = new ChargerCluster(pipeline: ConfigurationFile.ReadPipeline(pipelineFile).Configuration);
        await ReadFleetAsync(cluster, 1 - 81 / ObservedHours);
        var node = cluster.Nodes[0];

        files.Write("excluded.csv", ["from;site;charger", $"{Local(0)};Mall;", $"{Local(0)};;TYPO"]);
        var applied = await CommandRun.RunAsync("config", "apply", pipelineFile, "--address", node.Address);
        applied.Code.ShouldBe(0, applied.Error);
        applied.Output.ShouldContain("the tables apply to every uptime");
        await node.WaitUntilAsync("only the outages of the harbor count", async () =>
            Math.Abs((double)(await node.ReadAsync($"/api/v1/fleet?period={Month}"))["fleet"]!["adjusted_uptime"]! - (1 - 60 / ObservedHours)) < 1e-9);

        var stations = await CommandRun.RunAsync("stations", "--period", Month, "--site", "Mall", "--address", node.Address);
        stations.Output.ShouldStartWith("3 of 8 stations match");
        stations.Output.ShouldMatch($@"{Month}: uptime [\d.]+% \(adjusted [\d.]+%\)");
        stations.Output.ShouldContain("excluded.csv:3");
        var csv = await node.Http.GetStringAsync($"http://{node.Address}/api/v1/fleet.csv?period={Month}&prefix=M");
        csv.ShouldEndWith(",900,0,0,\"Mall\",true,1,900\n");
        (await node.GetAsync("/api/v1/fleet?period=2001-01")).Body.ToJsonString().ShouldContain("For an earlier month");
    }

    public void Dispose() => files.Dispose();

    private long MsOf(DateTime local) => berlin.ToUtcMs((long)(local - DateTime.UnixEpoch).TotalMilliseconds);

    private string Local(int hour) => berlin.ToLocalTime(startMs + hour * HourMs).ToString("yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture);

    private string WritePipeline(string rule)
    {
        files.Write("chargers.csv",
        [
            "charger,site,from,until,replaces,vendor", "H1,Harbor,,,,A", "H2,Harbor,,,,B", "M,Mall,,,,A", $"RETIRED,Mall,,{Local(RetiredAt)},,B",
            "NEW,Mall,,,OLD,A", "K1,Park,,,,A", "K2,Park,,,,A", "K3,Park,,,,A",
        ]);
        files.Write("excluded.csv",
            ["from,until,site,charger,connector,reason", $"{Local(120)},{Local(144)},Harbor,,,grid outage", $"{Local(240)},{Local(252)},,M,1,maintenance"]);
        return files.Write("pipeline.json", [$$"""
            { "timeZone": "Europe/Berlin", "fleet": { "chargers": "chargers.csv", "excluded": "excluded.csv" },
              "topics": {
                "UP": { "source": "frames", "ocpp": "availability", "offlineAfter": "13h", "start": "earliest" },
                "TRIES": { "source": "frames", "ocpp": "attempts", "start": "earliest" } },
              "modules": { "reliability": { "topics": ["UP"], "settings": { "rule": "{{rule}}" } } } }
            """]);
    }

    private IEnumerable<(long TimeMs, string Charger, string Text)> Frames()
    {
        for (var hour = 0; hour <= monthHours + 12; hour += 3)
        {
            foreach (var charger in Chargers.Where(charger => IsOnline(charger, hour)))
            {
                var time = DateTimeOffset.FromUnixTimeMilliseconds(startMs + hour * HourMs);
                var frame = StatusAt(charger, hour) is { } status
                    ? $$"""[2,"m{{hour}}","StatusNotification",{"connectorId":1,"status":"{{status}}","errorCode":"NoError","timestamp":"{{time:O}}"}]"""
                    : $$"""[2,"m{{hour}}","Heartbeat",{}]""";
                yield return (time.ToUnixTimeMilliseconds(), charger, frame);
            }
        }

        static bool IsOnline(string charger, int hour) => charger switch
        {
            "H1" or "H2" => hour is <= 120 or >= 150,
            "RETIRED" => hour <= RetiredAt,
            "OLD" => hour <= RenamedAt,
            "NEW" => hour >= RenamedAt,
            _ => true,
        };

        static string? StatusAt(string charger, int hour) => (charger, hour) switch
        {
            ("M", 240) => "Unavailable",
            ("M", 300) or ("OLD", 48) => "Faulted",
            (_, 0) or ("M", 252 or 303) or ("OLD", 54) or ("NEW", RenamedAt) => "Available",
            _ => null,
        };
    }

    private async Task<JsonNode> ReadFleetAsync(ChargerCluster cluster, double uptime)
    {
        foreach (var (timeMs, charger, text) in Frames()) cluster.Add(DateTimeOffset.FromUnixTimeMilliseconds(timeMs), charger, text);
        await cluster.SendAsync();
        var node = await cluster.StartAsync();
        JsonNode fleet = null!;
        await node.WaitUntilAsync("the month has its uptime", async () =>
        {
            fleet = await node.ReadAsync($"/api/v1/fleet?period={Month}&sort=id");
            return Math.Abs(((double?)fleet["fleet"]!["uptime"] ?? 0) - uptime) < 1e-9;
        });
        return fleet;
    }

    // Returns the calendar month from each station's result for the month's last day.
    private List<JsonNode> ModulePeriods(PipelineConfiguration pipeline)
    {
        var node = new CoreNode(
            """
            { "timeZone": "Europe/Berlin", "topics": { "UP": { "source": "frames", "ocpp": "availability", "offlineAfter": "13h" } },
              "modules": { "reader": { "topics": ["UP"] } } }
            """, new CoreNodeOptions { StartMs = startMs });
        foreach (var (timeMs, charger, text) in Frames())
        {
            if (timeMs > node.NowMs) node.Advance(timeMs - node.NowMs);
            node.Append(new TopicPartition("frames", 0), System.Text.Encoding.UTF8.GetBytes(charger), System.Text.Encoding.UTF8.GetBytes(text), null, timeMs);
            node.Run();
        }

        var module = new Actors.Samples.Reliability(
            JsonSerializer.Deserialize<ReliabilitySettings>(pipeline.Modules["reliability"].Settings!, JsonSerializerOptions.Web)!);
        return [.. Chargers.Select(charger =>
        {
            var input = JsonInput.Of($"{{\"availability\":{node.Calls.Last(call => call.Station == charger).Input["availability"]!.ToJsonString()}}}");
            var result = module.Call(new ModuleInput(charger, input.TimeMs, input.Fragments, input.Quality), CancellationToken.None);
            return JsonNode.Parse(result.Json.Span)!["calendarMonth"]!;
        })];
    }
}
