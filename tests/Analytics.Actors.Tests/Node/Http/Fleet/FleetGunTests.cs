using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.Cli.Administration;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Node.Http.Fleet;

/// <summary>Tests how the figures of a gun are derived from its stored rows.</summary>
public sealed class FleetGunTests
{
    private const long HourMs = 3_600_000, DayMs = 24 * HourMs;
    private const int Today = 20_000;

    private static readonly SourceViews Views = new("UP", "TRIES", LocalClock.Of(TimeSpan.FromHours(8)));

    // It is noon in the time zone of the views.
    private static readonly FleetPeriod Period = default(PeriodChoice).At(Views.Clock, Today * DayMs + 4 * HourMs);

    [Fact]
    public void The_period_has_30_local_days_including_today()
    {
        Period.FromMs.ShouldBe((Today - 29) * DayMs - 8 * HourMs);
        var counts = new GunAttempts { Gun = "1", FirstDay = Today - 31, Attempts = { 300, 100, 205, 2 }, Failed = { 50, 50, 3, 0 } };
        var recent = new GunAttempts { Gun = "2", FirstDay = Today, Attempts = { 4 }, Failed = { 1 } };
        var row = new WindowState { Attempts = new AttemptsState { Guns = { counts, recent }, Recent = { new ChargeAttempt { Gun = "1" } }, NewestMs = 1 } };
        GunsOf([], StoredGuns.ReadAttempts(row.ToByteArray(), Period)).Select(gun => gun.Figures)
            .ShouldBe([FleetFigures.OfAttempts(207, 3), FleetFigures.OfAttempts(4, 1)]);
        StoredGuns.ReadTimelines(row.ToByteArray(), Period).ShouldBeEmpty("the row has another window type");
    }

    [Theory]
    [InlineData("30d", "2024-02-10T00:00+01:00", "2024-03-10T12:00+01:00", 30)]
    [InlineData("12m", "2023-03-11T00:00+01:00", "2024-03-10T12:00+01:00", 366)]
    [InlineData("2024-03", "2024-03-01T00:00+01:00", "2024-03-10T12:00+01:00", 10)]
    [InlineData("2023-10", "2023-10-01T00:00+02:00", "2023-11-01T00:00+01:00", 31)]
    public void A_period_has_whole_local_days(string choice, string from, string until, int days)
    {
        LocalClock.TryParse("Europe/Berlin", out var berlin).ShouldBeTrue();
        var nowMs = MsOf("2024-03-10T12:00+01:00");
        var period = PeriodChoice.Parse(choice)!.Value.At(berlin, nowMs);
        (period.FromMs, period.UntilMs, period.Days).ShouldBe((MsOf(from), MsOf(until), days));
        PeriodChoice.MonthsAt(berlin, nowMs).Select(month => $"{month}").ToList().ShouldSatisfyAllConditions(
            months => months[0].ShouldBe("2024-03"), months => months[^1].ShouldBe("2023-03"));
    }

    [Fact]
    public void The_gun_0_is_listed_only_if_it_has_attempts_or_stands_for_its_charger()
    {
        GunAttempts[] guns =
        [
            new() { Gun = "A/0", Charger = "A" }, new() { Gun = "A/1", Charger = "A" }, new() { Gun = "B/0", Charger = "B" },
            new() { Gun = "C/0", Charger = "C", FirstDay = Today, Attempts = { 1 }, Failed = { 1 } }, new() { Gun = "C/1", Charger = "C" },
        ];
        GunsOf([], guns).Select(gun => gun.Name).ShouldBe(["A/1", "B/0", "C/0", "C/1"]);
    }

    [Fact]
    public void A_gun_that_is_named_late_is_unknown_since_the_first_message_of_its_charger()
    {
        GunAvailability[] guns = [Since("A", "1", 100), Since("A", "2", 10), Since("B", "3", 10)];
        GunsOf(guns, []).Select(gun => gun.Figures.Plain.IsMostlyUnknown).ShouldBe([false, true, false]);

        static GunAvailability Since(string charger, string gun, int hours) => new()
        {
            Gun = gun, Charger = charger,
            Intervals = { new GunInterval { StartMs = Period.UntilMs - hours * HourMs, State = Availability.Available } },
        };
    }

    [Fact]
    public void The_trend_divides_timelines_at_local_midnights()
    {
        LocalClock.TryParse("Europe/Berlin", out var berlin).ShouldBeTrue();
        var views = Views with { Clock = berlin };
        var nowMs = MsOf("2025-10-27T12:00+01:00");
        (string Start, Availability State)[] intervals =
        [
            ("2025-01-01T00:00Z", Availability.Up), ("2025-10-25T18:00+02:00", Availability.Faulted),
            ("2025-10-27T03:00+01:00", Availability.Unknown), ("2025-10-27T04:00+01:00", Availability.Available),
        ];
        var timeline = new GunAvailability { Intervals = { intervals.Select(one => new GunInterval { StartMs = MsOf(one.Start), State = one.State }) } };
        var calculator = new GunCalculator(views, UptimePolicy.Default, default, nowMs);
        var trend = new FleetTrend(berlin, calculator.Period);
        trend.Add(calculator.GunsOf("", [CompactTimeline.Of(timeline)], []).Single()).Times.Plain.ShouldBeNull();
        trend.Days.Select(day => HoursOf(day.Plain)).Where((_, index) => index is 0 or > 26).ShouldBe([(24, 0, 0), (18, 6, 0), (0, 25, 0), (8, 3, 1)]);
    }

    [Fact]
    public void The_csv_file_keeps_ids_as_text() => Encoding.UTF8.GetString(
            FleetCsv.Write([new FleetStation("=1+1", 0, [new FleetGun("a\"b", "@c", null, null, FleetFigures.OfAttempts(2, 1))])]))
        .ShouldEndWith("\n\"'=1+1\",\"'@c\",\"a\"\"b\",,,,,,false,,2,1,,true,,\n");

    [Fact]
    public void The_figures_of_a_stored_timeline_equal_a_count_of_its_hours()
    {
        var random = new Random(52);
        for (var round = 0; round < 200; round++)
        {
            var gun = new GunAvailability { Gun = "1", Charger = "CP1", Sequence = round, AsOfMs = 1 };
            for (var startMs = Period.UntilMs - random.Next(1, 1_000) * HourMs; startMs < Period.UntilMs; startMs += random.Next(1, 100) * HourMs)
            {
                var state = (Availability)random.Next(7);
                var isOnline = state == Availability.Unknown && random.Next(2) == 0;
                gun.Intervals.Add(new GunInterval { StartMs = startMs, State = state, IsOnline = isOnline, ErrorCodes = { $"code{startMs}" } });
            }

            var hours = Enumerable.Range(0, 29 * 24 + 12)
                .Select(hour => gun.Intervals.LastOrDefault(interval => interval.StartMs <= Period.FromMs + hour * HourMs)?.State).ToList();
            var up = hours.Count(state => state is Availability.Available or Availability.Occupied or Availability.Up);
            var down = hours.Count(state => state is Availability.Faulted or Availability.Unavailable or Availability.Offline);

            var row = new WindowState { Availability = new AvailabilityState { Guns = { gun } } }.ToByteArray();
            var read = new GunCalculator(Views, UptimePolicy.Default, default, Period.UntilMs)
                .GunsOf("site", StoredGuns.ReadTimelines(row, Period), []).ShouldHaveSingleItem();
            HoursOf(read.Figures.Plain).ShouldBe((up, down, hours.Count(state => state == Availability.Unknown)));
            var trend = new FleetTrend(Views.Clock, Period);
            trend.Add(read).ShouldBe(trend.Add(GunsOf([gun], []).Single()));
            FleetFigures.Sum(trend.Days).Uptime.ShouldBe(read.Figures.Uptime);
        }
    }

    [Theory]
    [InlineData("Available Offline", "Available", "available", 1.0)]
    [InlineData("Available Offline Unknown Offline", "Available Occupied Offline", "offline", 0.5)]
    [InlineData("Available", "Available Occupied Faulted", "faulted", 0.5)]
    public void A_gun_in_two_sources_has_the_timeline_that_was_online_last(string old, string current, string state, double uptime)
    {
        GunAttempts[] counts = [new() { Gun = "1", Charger = "CP1", FirstDay = Today, Attempts = { 2 }, Failed = { 1 } }];
        CapturedGuns WindowOf(string? topic) => topic switch
        {
            null => CapturedGuns.None,
            "TRIES" => new([], counts, []),
            _ => new([Timeline(Period.UntilMs - 4 * HourMs, topic == "OLD" ? old : current)], [], []),
        };

        SourceViews[] sources = [Views with { Availability = "OLD", Source = "old" }, Views, Views with { Availability = null }];
        foreach (var views in new[] { sources, [sources[2], sources[1], sources[0]] })
        {
            var station = StationReliability.Of("CP1", 0, views, UptimePolicy.Default, WindowOf, Period.UntilMs)!;
            var gun = station.Guns.ShouldHaveSingleItem();
            (gun.State, gun.Uptime, gun.Attempts).ShouldBe((state, uptime, 4));
            gun.Timeline!.Count.ShouldBe(current.Split(' ').Length);
            station.TimeZone.ShouldBe(Views.Clock.Text);
        }
    }

    [Fact]
    public void A_second_view_of_a_source_does_not_count_its_guns_twice()
    {
        var pipeline = PipelineFiles.Valid("""
            { "lookups": { "sites": { "entries": { "CP1": "berlin" } } },
              "topics": {
                "UP": { "source": "a", "ocpp": "availability" },
                "SITE-UP": { "source": "a", "ocpp": "availability", "station": { "lookup": "sites", "by": "charger" } },
                "SITE-TRIES": { "source": "a", "ocpp": "attempts", "station": { "lookup": "sites", "by": "charger" } },
                "TRIES": { "source": "a", "ocpp": "attempts" },
                "OTHER": { "source": "b", "ocpp": "attempts" }, "POWER": { "source": "c", "ocpp": "power" } },
              "modules": {} }
            """);
        ReliabilityViews.Of(pipeline).Select(views => (views.Availability, views.Attempts)).ShouldBe([("UP", "TRIES"), (null, "OTHER")]);
    }

    [Theory]
    [InlineData("Online Unknown Online Available", "100.00% (mostly unknown)")]
    [InlineData("Online Unknown Faulted Available", "50.00%")]
    [InlineData("Online", "-")]
    public void A_mostly_unknown_gun_gets_no_plain_percentage(string states, string text)
    {
        var station = Station(Timeline(Period.UntilMs - 4 * HourMs, states));
        station.Guns[0].MostlyUnknown.ShouldBe(text != "50.00%");
        FleetText.Cells(station, station.Time).ElementAt(2).ShouldBe(text);
        FleetText.Station(station).First().Table.ShouldContain(text);
    }

    [Fact]
    public void A_station_has_the_limit_of_each_charger_and_the_warnings_of_the_period()
    {
        var basis = new UptimeBasis
        {
            OfflineAfterMs = 660_000, Source = LimitSource.Observed,
            Warnings =
            {
                new UptimeWarning { Kind = "heartbeat-interval", TimeMs = Period.FromMs - DayMs },
                new UptimeWarning { Kind = "boot-loop", TimeMs = Period.FromMs - HourMs },
            },
        };
        var intervals = Timeline(0, "Available").Intervals;
        var station = Station(
            new GunAvailability { Gun = "A/1", Charger = "A", Intervals = { intervals } },
            new GunAvailability { Gun = "A/2", Charger = "A", Intervals = { intervals }, Basis = basis },
            new GunAvailability { Gun = "B/1", Charger = "B", Intervals = { intervals } });
        ApiJson.Write(station.Chargers!).ShouldBe(JsonNode.Parse($$"""
            [{"charger": "A", "offline_after_ms": 660000, "offline_after_source": "observed",
              "warnings": [{"kind": "boot-loop", "time": {{Period.FromMs - HourMs}} }]},
             {"charger": "B", "offline_after_ms": null, "offline_after_source": null, "warnings": []}]
            """)!.ToJsonString());
        FleetText.Station(station).ElementAt(1).Table.ShouldMatch(@"\n11m00s +observed +boot-loop \(last .*Z\) +A\n- +- +- +B$");
    }

    private static long MsOf(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();

    private static IEnumerable<FleetGun> GunsOf(IReadOnlyList<GunAvailability> timelines, IReadOnlyList<GunAttempts> attempts) =>
        new GunCalculator(Views, UptimePolicy.Default, default, Period.UntilMs).GunsOf("site", [.. timelines.Select(CompactTimeline.Of)], attempts);

    private static (long Up, long Down, long Unknown) HoursOf(UptimeDurations time) =>
        ((time.ObservedMs - time.DownMs - time.UnknownMs) / HourMs, time.DownMs / HourMs, time.UnknownMs / HourMs);

    private static FleetStationView Station(params GunAvailability[] guns) =>
        StationReliability.Of("site", 0, [Views], UptimePolicy.Default, _ => new CapturedGuns(guns, [], []), Period.UntilMs)!;

    // Each state lasts an hour. "Online" is the unknown state of a charger that has reported no status.
    private static GunAvailability Timeline(long fromMs, string states) => new()
    {
        Gun = "1", Charger = "CP1",
        Intervals =
        {
            states.Split(' ').Select((name, hour) => new GunInterval
            {
                StartMs = fromMs + hour * HourMs, State = name == "Online" ? Availability.Unknown : Enum.Parse<Availability>(name), IsOnline = name == "Online",
            }),
        },
    };
}
