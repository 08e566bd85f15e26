using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Tests.Samples;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tool.Reporting;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>Checks that all outputs find the outages of tests/inputs/outages.json. test_gun_states.py reads the same file.</summary>
public sealed class OutageTests
{
    private const int StateHours = 2;
    private const long HourMs = 3_600_000;

    private static readonly long OriginMs = ReliabilityCalls.Origin.ToUnixTimeMilliseconds();

    private static readonly Dictionary<string, ExpectedOutage[]> Expected =
        JsonNode.Parse(File.ReadAllText(Repository.Input("outages.json")))!["timelines"]!.AsArray().ToDictionary(
            timeline => (string)timeline!["states"]!,
            timeline => timeline!["outages"].Deserialize<ExpectedOutage[]>(JsonSerializerOptions.Web)!);

    public static TheoryData<string> Timelines => new(Expected.Keys);

    [Theory]
    [MemberData(nameof(Timelines))]
    public void The_report_lists_the_outages(string states)
    {
        var totals = new Totals();
        var history = new GunHistory(OriginMs, long.MaxValue, totals, new FleetHours(LocalClock.Utc));
        foreach (var interval in IntervalsOf(states))
        {
            history.Apply(new AvailabilityItem("CP1", "1", interval.StartMs, 0, [interval], IsStable: false, IsRemoved: false));
            history.Settle(interval.StartMs);
        }

        history.Finish(EndOf(states));
        using var output = new StringWriter();
        ReportJson.Write(
            new FleetReport(OriginMs, EndOf(states), LocalClock.Utc, [new GunReport("CP1", "1", totals, history)], [], [], []), output);
        var outages = JsonNode.Parse(output.ToString())!["outages"]!.AsArray();
        outages.Select(outage => Describe(HourOf(outage!["start"]), HourOf(outage["end"]), (long)outage["minutes"]! / 60, CausesOf(outage)))
            .ShouldBe(Described(states));
        outages.Select(outage => (string)outage!["cause"]!).ShouldBe(Expected[states].Select(outage => outage.Causes[0]));
        totals.DownMs.ShouldBe(Expected[states].Sum(outage => outage.Down) * HourMs);
    }

    [Theory]
    [MemberData(nameof(Timelines))]
    public void The_fleet_API_lists_the_outages_and_dates_the_open_one(string states)
    {
        var views = new SourceViews("UP", null, LocalClock.Utc);
        var timeline = new GunAvailability { Gun = "1", Charger = "CP1", Intervals = { IntervalsOf(states) } };
        var view = StationReliability.Of("CP1", 0, [views], UptimePolicy.Default, _ => new CapturedGuns([timeline], [], []), EndOf(states))!;
        var station = JsonNode.Parse(ApiJson.Write(view))!;
        station["guns"]![0]!["outages"]!.AsArray()
            .Select(outage => Describe(HourOf(outage!["start"]), HourOf(outage["end"]), (long)outage["down_ms"]! / HourMs, CausesOf(outage)))
            .ShouldBe(Described(states));
        var openSince = Expected[states].SingleOrDefault(outage => outage.End is null)?.Start;
        HourOf(station["down_since"]).ShouldBe(openSince);

        // The fleet's list reads stored rows, and drops what precedes its period.
        var row = new WindowState { Availability = new AvailabilityState { Guns = { timeline } } }.ToByteArray();
        foreach (var nowMs in new[] { EndOf(states), OriginMs + 1_000 * HourMs })
        {
            var calculator = new GunCalculator(views, UptimePolicy.Default, default, nowMs);
            calculator.GunsOf("CP1", StoredGuns.ReadTimelines(row, calculator.Period), []).Single().DownSinceMs
                .ShouldBe(OriginMs + openSince * HourMs);
        }
    }

    [Theory]
    [MemberData(nameof(Timelines))]
    public void The_module_sends_one_alert_at_each_start_and_end(string states)
    {
        var calls = new ReliabilityCalls();
        var intervals = states.Split(' ').Select((state, index) => $"{index * StateHours * 60} {state}").ToList();
        var alerts = intervals.Select((_, index) => calls.Alerts(index * StateHours * 60, string.Join(", ", intervals.Take(index + 1))));
        var expected = Expected[states]
            .Select(outage => $"1 down {outage.Start * 60}" + (outage.End is { } end ? $", 1 up {end * 60}" : ""));
        string.Join(", ", alerts.Where(alert => alert.Length > 0)).ShouldBe(string.Join(", ", expected));
    }

    private static IEnumerable<GunInterval> IntervalsOf(string states) => states.Split(' ').Select((state, index) => new GunInterval
    {
        StartMs = OriginMs + index * StateHours * HourMs,
        State = state == "online" ? Availability.Unknown : Enum.Parse<Availability>(state, ignoreCase: true),
        IsOnline = state == "online",
    });

    private static long EndOf(string states) => OriginMs + states.Split(' ').Length * StateHours * HourMs;

    private static long? HourOf(JsonNode? time) => time is null ? null
        : ((time.GetValueKind() == JsonValueKind.String ? ((DateTimeOffset)time).ToUnixTimeMilliseconds() : (long)time) - OriginMs) / HourMs;

    private static IEnumerable<string> CausesOf(JsonNode outage) => outage["causes"]!.AsArray().Select(cause => (string)cause!);

    private static IEnumerable<string> Described(string states) =>
        Expected[states].Select(outage => Describe(outage.Start, outage.End, outage.Down, outage.Causes));

    private static string Describe(long? start, long? end, long down, IEnumerable<string> causes) =>
        $"{start} to {end}, {down} hours {string.Join(' ', causes)}";

    private sealed record ExpectedOutage(long Start, long? End, long Down, string[] Causes);
}
