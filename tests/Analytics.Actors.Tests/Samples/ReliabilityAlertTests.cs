using System.Text.Json.Nodes;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Core.Modules;
using static Analytics.Actors.Tests.Samples.ReliabilityCalls;

namespace Analytics.Actors.Tests.Samples;

public sealed class ReliabilityAlertTests
{
    private const string FourChanges = "0 available, 10 faulted, 20 available, 30 faulted, 40 available";

    private readonly ReliabilityCalls calls = new();

    // Each step is "asOf: timeline => alerts". The first call has seen an available gun.
    [Theory]
    [InlineData("30: 0 available, 30 faulted => 1 down 30", "40: 0 available, 30 faulted =>", "50: 0 available, 30 faulted, 50 occupied => 1 up 50")]
    [InlineData("20: 0 available, 20 occupied =>", "90: 0 available, 20 occupied, 30 unknown =>", "95: 0 available, 20 occupied, 30 unknown, 95 available =>")]
    [InlineData("30: 0 available, 30 faulted => 1 down 30", "60: 0 available, 30 faulted, 40 unknown =>",
        "70: 0 available, 30 faulted, 40 unknown, 70 offline =>", "90: 0 available, 30 faulted, 40 unknown, 70 offline, 80 unknown, 90 available => 1 up 90")]
    // The silence began before the previous call.
    [InlineData("35: 0 available =>", "41: 0 available, 30 offline => 1 down 30")]
    // An offline queue splits a reported outage, after the return or together with it.
    [InlineData("41: 0 available, 30 offline => 1 down 30", "90: 0 available, 30 offline, 90 available => 1 up 90",
        "91: 0 available, 30 offline, 45 occupied, 60 offline, 90 available =>", "92: 0 available, 30 occupied, 90 available =>")]
    [InlineData("41: 0 available, 30 offline => 1 down 30", "90: 0 available, 30 occupied, 60 offline, 90 occupied => 1 up 90")]
    [InlineData("41: 0 available, 30 offline => 1 down 30", "90: 0 available, 30 occupied => 1 up 30")]
    // The silence turns out to be that of the backend.
    [InlineData("41: 0 available, 30 offline => 1 down 30", "50: 0 available, 30 unknown =>", "60: 0 available, 30 unknown, 60 available => 1 up 60")]
    // A backlog has whole outages, also behind an open one and before a reported one.
    [InlineData("90: 0 available, 30 offline, 90 available => 1 down 30, 1 up 90", "91: 0 available, 30 offline, 90 available =>")]
    [InlineData("30: 0 available, 30 faulted => 1 down 30", "70: 0 available, 30 faulted, 40 available, 50 faulted => 1 up 40, 1 down 50")]
    [InlineData("300: 0 available, 250 faulted, 260 available => 1 down 250, 1 up 260",
        "301: 0 available, 10 faulted, 20 available, 250 faulted, 260 available => 1 down 10, 1 up 20")]
    // Late outages make a gun flap that is still down.
    [InlineData("100: 0 available, 10 unknown, 20 available, 30 unknown, 40 available, 100 faulted => 1 down 100",
        "101: 0 available, 10 offline, 20 available, 30 offline, 40 available, 100 faulted => 1 down 10, 1 up 20, 1 down 30, 1 flapping 40",
        "160: 0 available, 10 offline, 20 available, 30 offline, 40 available, 100 faulted => 1 down 100")]
    // A late message moves the start of an outage.
    [InlineData("41: 0 available, 30 offline => 1 down 30", "42: 0 available, 25 faulted, 30 offline =>", "43: 0 available, 32 offline =>")]
    // The message that ended an outage was the charger's last one.
    [InlineData("50: 0 available, 30 faulted, 50 available => 1 down 30, 1 up 50", "55: 0 available, 30 faulted, 50 unknown =>",
        "61: 0 available, 30 faulted, 50 offline => 1 down 50", "80: 0 available, 30 faulted, 50 offline, 80 available => 1 up 80")]
    public void Each_outage_is_reported_once(params string[] steps)
    {
        calls.Call(0, "0 available").ShouldBeNull();
        foreach (var step in steps)
        {
            var parts = step.Split([":", "=>"], StringSplitOptions.TrimEntries);
            calls.Alerts(int.Parse(parts[0], null), parts[1]).ShouldBe(parts[2], step);
        }
    }

    [Fact]
    public void A_first_call_reports_only_a_running_outage()
    {
        calls.Alerts(100, FourChanges, FourChanges + ", 50 faulted").ShouldBe("2 down 50");
        calls.Alerts(110, FourChanges, FourChanges + ", 50 faulted, 110 available", FourChanges).ShouldBe("2 up 110", "the new gun's outages are history");
    }

    [Fact]
    public void A_call_without_news_gives_a_reason_and_leaves_the_state_alone()
    {
        calls.Call(10, "0 available, 10 faulted").ShouldNotBeNull();
        calls.Call(20, "0 available, 10 faulted").ShouldBeNull();
        calls.Last.Reason.ShouldBe("no connector went down or came back, and no day has ended");
        calls.Last.State.IsEmpty.ShouldBeTrue();
        var module = new Actors.Samples.Reliability(new ReliabilitySettings());
        module.Call(JsonInput.Of("{}"), CancellationToken.None).Reason!.ShouldContain("\"ocpp\": \"availability\"");
    }

    [Theory]
    [InlineData(", 70 faulted", 130, "1 down 70", 3)]
    [InlineData("", 120, "1 up 60", 2)]
    public void A_flapping_gun_gives_one_alert_and_then_its_final_state(string rest, int stableAt, string final, int withheld)
    {
        calls.Call(0, "0 available", "0 available");
        calls.Alerts(40, FourChanges, "0 available").ShouldBe("1 down 10, 1 up 20, 1 down 30, 1 up 40");
        calls.Alerts(50, FourChanges + ", 50 faulted", "0 available").ShouldBe("1 flapping 50");
        var timeline = FourChanges + ", 50 faulted, 60 available" + rest;
        calls.Call(70, timeline, "0 available").ShouldBeNull();
        calls.Last.Reason!.ShouldStartWith("connector 1 is flapping");
        var other = calls.Call(100, timeline, "0 available, 100 faulted")!;
        other["changes"]!.AsArray().Select(change => (string)change!["gunNo"]!).ShouldBe(["2"]);
        ((bool)other["guns"]![0]!["flapping"]!).ShouldBeTrue();

        calls.Alerts(stableAt, timeline, "0 available, 100 faulted").ShouldBe(final);
        ((int)JsonNode.Parse(calls.Last.Json.Span)!["changes"]![0]!["withheld"]!).ShouldBe(withheld);
        calls.Call(stableAt + 60, timeline, "0 available, 100 faulted").ShouldBeNull();
    }

    [Fact]
    public void Changes_over_more_than_three_hours_are_not_flapping()
    {
        calls.Call(0, "0 available");
        calls.Alerts(191, FourChanges + ", 191 faulted").ShouldEndWith("1 up 40, 1 down 191");
    }

    [Fact]
    public void An_outage_that_is_revealed_days_later_keeps_its_start_and_is_no_flapping()
    {
        const string Later = "4400 faulted, 4410 available, 4420 faulted, 4430 available";
        calls.Call(0, "0 available");
        calls.Alerts(4430, $"0 available, 1400 unknown, 1500 available, {Later}").ShouldEndWith("1 up 4430");
        calls.Alerts(4440, $"0 available, 1400 offline, 1500 available, {Later}").ShouldBe("1 down 1400, 1 up 1500");
    }

    [Fact]
    public void A_gun_that_leaves_the_station_ends_its_alert()
    {
        calls.Alerts(10, "0 available", "0 faulted", "0 available").ShouldBe("2 down 0");
        calls.Alerts(20, "0 available").ShouldBe("2 removed 20");
    }

    [Fact]
    public void A_connector_that_is_unavailable_while_its_port_works_causes_no_alert()
    {
        var port = new ReliabilityCalls(new ReliabilitySettings(Ports: [new PortConnectors(["1", "2"])]));
        port.Call(0, "0 available", "0 available");
        port.Call(10, "0 available", "0 available, 10 unavailable").ShouldBeNull();
        port.Alerts(20, "0 available, 11 occupied, 20 faulted", "0 available, 10 unavailable").ShouldBe("1 down 20, 2 down 20");
        port.Alerts(30, "0 available, 11 occupied, 20 faulted", "0 available, 10 unavailable, 30 available").ShouldBe("2 up 30");
    }

    [Fact]
    public void The_alerts_alternate_and_end_in_the_true_state_whenever_the_module_is_called()
    {
        var random = new Random(TestSeed.Value);
        string[] states = ["available", "occupied", "faulted", "offline", "unknown"];
        for (var round = 0; round < 50; round++)
        {
            var run = new ReliabilityCalls();
            run.Call(0, "0 available");
            var (timeline, minute, isDown) = ("0 available", 0, false);
            List<string> alerts = ["up"];
            for (var step = 0; step < 40; step++)
            {
                var state = states[random.Next(states.Length)];
                minute += random.Next(1, 120);
                timeline += $", {minute} {state}";
                isDown = state == "unknown" ? isDown : state is "faulted" or "offline";
                if (random.Next(3) > 0) Collect(minute);
            }

            Collect(minute);
            Collect(minute + 60);
            alerts.Zip(alerts.Skip(1)).ShouldAllBe(pair => pair.First != pair.Second, timeline);
            alerts[^1].ShouldBe(isDown ? "down" : "up", timeline);

            void Collect(int asOf) => alerts.AddRange(run.Call(asOf, timeline)?["changes"]!.AsArray().Select(change => (string)change!["change"]!) ?? []);
        }
    }

    [Fact]
    public void The_state_and_the_results_of_a_site_with_1000_guns_fit_their_limits()
    {
        var site = new ReliabilityCalls { NameOf = index => $"DE-ABC-E{index / 2:D8}/{(index % 2) + 1}" };
        string[] guns = [.. Enumerable.Repeat("0 available", 1_000)];
        site.Call(0, guns);
        guns[7] = "0 available, 5 faulted";
        site.Call(5, guns)!["guns"]!.AsArray().Count(gun => gun!["day"] is not null).ShouldBe(1);
        site.Last.Json.Length.ShouldBeLessThan(120_000);

        Array.Fill(guns, FourChanges + ", 50 faulted");
        site.Call(50, guns);
        site.State.Length.ShouldBeLessThan(256 * 1024);
        site.Call(Day, guns)!["guns"]!.AsArray().ShouldAllBe(gun => gun!["day"] != null);
        site.Last.Json.Length.ShouldBeLessThan(800_000);
    }
}
