using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Validation;
using FsCheck;
using FsCheck.Fluent;

namespace Analytics.Actors.Tests.Core.Windows;

/// <summary>
/// Tests records that merge into a grid. Values in a record are applied, other values stay, and the newest value wins regardless of arrival order.
/// </summary>
public class GridMergeTests
{
    private const long Hour = 3_600_000;
    private static readonly TopicConfiguration Realtime = DefaultTopics.All[DefaultTopics.Realtime] with { Window = 4, Mode = UpdateMode.Merge };
    private static readonly long StartMs = DateTimeOffset.Parse("2025-11-04T00:00:00+08:00", CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();

    [Fact]
    public void Hourly_rows_accumulate_to_a_full_day()
    {
        var window = DefaultTopics.Window(Realtime with { Window = 24 });
        for (var hour = 0; hour < 30; hour++) Apply(window, hour * Hour, Row(hour, 0, ("01", hour), ("02", 1))).Changed.ShouldBeTrue();
        Text(window, "outputPowerPerGunAvg").ShouldBe($"[{string.Join(',', Enumerable.Range(6, 24).Select(hour => $"[{hour},1]"))}]");
    }

    [Fact]
    public void Values_that_a_record_omits_are_kept()
    {
        var window = DefaultTopics.Window(Realtime);
        Apply(window, 0, Row(0, 0, ("01", 1), ("02", 2))[..^1] + ",\"outputPowerPerStationAvg\":3}", Row(1, 0, ("01", 3), ("02", 4)));
        // These records contain only a station series, only one of two guns, and only a gun without a value.
        Apply(window, Hour, """{"sendTime":"2025-11-04 01:00:00","outputPowerPerStationAvg":7}""");
        Apply(window, Hour, Row(1, 0, ("02", 9)));
        Apply(window, Hour, Row(1, 0, ("01", null)));
        Text(window, "gunNo").ShouldBe("""["01","02"]""");
        Text(window, "outputPowerPerGunAvg").ShouldBe("[[0,0],[0,0],[1,2],[3,9]]");
        Text(window, "outputPowerPerStationAvg").ShouldBe("[0,0,3,7]");
        // A gun is removed when no hour of the window contains it.
        Apply(window, 5 * Hour, Row(5, 0, ("03", 5)));
        Text(window, "gunNo").ShouldBe("""["03"]""");
    }

    [Theory]
    [InlineData(0, 12)]
    [InlineData(12, 24)]
    public void A_partial_station_series_is_omitted_if_it_contradicts_the_gun_values(int from, int to)
    {
        var window = DefaultTopics.Window(Realtime with { Window = 24 });
        for (var hour = 0; hour < 24; hour++)
            Apply(window, hour * Hour, Row(hour, 0, ("01", 50))[..^1] + (hour >= from && hour < to ? ",\"outputPowerPerStationAvg\":50}" : "}"));
        window.Shape()!.Names.ShouldBe(["sendTime", "gunNo", "outputPowerPerGunAvg", "outputPowerPerGunMax"]);
    }

    [Fact]
    public void A_row_with_an_empty_gun_list_keeps_the_existing_gun_values()
    {
        foreach (var mode in new[] { UpdateMode.Merge, UpdateMode.Replace })
        {
            var window = DefaultTopics.Window(Realtime with { Mode = mode });
            Apply(window, 0, Row(0, 0, ("01", 50)));
            var before = window.Save();
            Apply(window, Hour, """{"sendTime":"2025-11-04 01:00:00","gunPower":{"gunNo":[],"outputPowerPerGunAvg":[]}}""").Changed.ShouldBeFalse();
            window.Context.Times.TakeWarnings().EmptyRows.ShouldBe(1);
            window.Save().ShouldBe(before);
        }
    }

    [Fact]
    public void Rows_that_omit_zero_values_give_idle_hours()
    {
        var window = DefaultTopics.Window(Realtime);
        Apply(window, 0, """{"stationId":"S1","sendTime":"2025-11-04 00:00:00","outputPowerPerStationAvg":50}""",
            """{"stationId":"S1","sendTime":"2025-11-04 01:00:00"}""").Rejected.ShouldBeEmpty();
        Text(window, "outputPowerPerStationAvg").ShouldBe("[0,0,50,0]");
        // If the row has other fields, the topic must declare a default for the absent field.
        var series = Realtime.Grid!.RowSeries[0] with { Default = "0" };
        window = DefaultTopics.Window(Realtime with { Fill = FillStrategy.Forward, Grid = Realtime.Grid with { RowSeries = [series] } });
        Apply(window, 0, """{"sendTime":"2025-11-04 00:00:00","state":1,"outputPowerPerStationAvg":50}""", """{"sendTime":"2025-11-04 01:00:00","state":0}""",
            """{"sendTime":"2025-11-04 02:00:00","state":0}""").Rejected.ShouldBeEmpty();
        Text(window, "outputPowerPerStationAvg").ShouldBe("[50,50,0,0]");
    }

    [Fact]
    public void A_row_without_guns_is_reported_as_empty_instead_of_outdated()
    {
        foreach (var mode in new[] { UpdateMode.Merge, UpdateMode.Replace })
        {
            var window = DefaultTopics.Window(Realtime with { Mode = mode });
            Apply(window, 0, Row(0, 0, ("01", 50)));
            Apply(window, Hour, """{"stationId":"S1","sendTime":"2025-11-04 00:00:00"}""").Changed.ShouldBeFalse();
            window.Context.Times.SkipReason.ShouldBe("the record has no gunPower.gunNo and no values");
            var warning = window.Context.Times.TakeWarnings().Describe("S1").Single();
            WindowWarnings.Format(warning.Count, warning.What).ShouldBe("1 record with no gunPower.gunNo and no values was skipped.");
        }
    }

    [Theory]
    [InlineData("at", "Set \"time\": \"at\" to use the field at.", "Set \"time\": \"at\" to use the timestamp of each row")]
    [InlineData("hour", "No other field looks like a timestamp. Each row of a record must have its own timestamp.",
        "Each row must have its own timestamp field")]
    public void The_Kafka_timestamp_is_not_suggested_for_a_record_with_several_rows(string field, string deadLetterHint, string warningHint)
    {
        string[] rows = [.. Enumerable.Range(0, 4).Select(hour => Row(hour, 0, ("1", hour)).Replace("sendTime", field, StringComparison.Ordinal))];
        if (field == "hour") rows = [.. rows.Select((row, hour) => row.Replace($"2025-11-04 0{hour}:00:00", $"h{hour}", StringComparison.Ordinal))];
        Apply(DefaultTopics.Window(Realtime), 0, rows).Rejected[0].Reason.Detail.ShouldBe($"The row has no field sendTime. {deadLetterHint}");
        // If the topic uses the record timestamp anyway, the rows would overwrite each other.
        var window = DefaultTopics.Window(Realtime with { TimeField = null });
        var rejected = Apply(window, 0, rows).Rejected;
        rejected.Count.ShouldBe(4);
        rejected[0].Reason.Detail.ShouldEndWith($"With \"time\": \"record\", all rows of a record have the same timestamp. {warningHint}.");
        // The Kafka timestamp is suggested for a single row.
        Apply(DefaultTopics.Window(Realtime), 0, """{"gunPower":{"gunNo":["1"],"outputPowerPerGunAvg":[1]}}""").Rejected[0].Reason.Detail
            .ShouldEndWith("Set \"time\": \"record\" to use the Kafka timestamp.");
    }

    [Fact]
    public void An_invalid_string_beside_duplicate_keys_does_not_cause_a_failure()
    {
        var window = DefaultTopics.Window(Realtime);
        Apply(window, 0, Row(0, 0, ("1", 30), ("1", 40))[..^1] + ",\"host\":\"\\ud800\"}").Rejected.Single().Reason.Code.ShouldBe("same-key");
    }

    [Fact]
    public void Composite_keys_distinguish_guns_with_the_same_number()
    {
        var topic = Realtime with { Window = 1, Grid = Realtime.Grid! with { KeyParts = ["hostCode"] } };
        var window = DefaultTopics.Window(topic);
        Apply(window, 0, Row(0, 0, ("1", 30), ("2", 40))[..^1] + ",\"hostCode\":\"H1\"}", Row(0, 0, ("1", 50), ("2", 60))[..^1] + ",\"hostCode\":\"H2\"}");
        Text(window, "gunNo").ShouldBe("""["H1/1","H1/2","H2/1","H2/2"]""");
        Text(window, "outputPowerPerGunAvg").ShouldBe("[[30,40,50,60]]");
        window = DefaultTopics.Window(topic);
        Apply(window, 0, Row(0, 0, ("1", 30), ("1", 40))[..^1] + ",\"hostCode\":[\"H1\",2]}");
        Text(window, "gunNo").ShouldBe("""["H1/1","2/1"]""");
        window.Context.Times.HasWarnings.ShouldBeFalse();
        // Without composite keys, a row with different values for one key is rejected.
        window = DefaultTopics.Window(Realtime);
        Apply(window, 0, Row(0, 0, ("1", 30), ("1", 40)), Row(1, 0, ("1", 30), ("1", 30))).Rejected.ShouldHaveSingleItem()
            .Reason.Detail.ShouldEndWith("the producer must make them unique.");
        Text(window, "outputPowerPerGunAvg").ShouldEndWith("[30]]");
        // The warning names a field that distinguishes the keys.
        string[] rows = [.. Enumerable.Range(0, 4).Select(at => Row(at / 2, 0, ("1", at), ("2", at))[..^1] + $",\"volts\":{230 + at},\"host\":\"H{at % 2}\"}}")];
        Apply(DefaultTopics.Window(Realtime), 0, rows);
        window = DefaultTopics.Window(Realtime);
        Apply(window, 0, rows);
        window.Context.Times.TakeWarnings().Describe("S1").Single().What.ShouldEndWith("\"keys\": [\"host\", \"gunPower.gunNo\"] to distinguish the keys");
    }

    [Theory]
    [InlineData("1")]
    [InlineData("\"1 \"")]
    public void A_gun_is_the_same_however_its_number_is_written(string gun)
    {
        var window = DefaultTopics.Window(Realtime);
        Apply(window, 0, Row(0, 0, ("1", 30), ("2", 40)));
        Apply(window, 1, Row(0, 0, ("1", 50), ("2", 60)).Replace("\"1\"", gun, StringComparison.Ordinal));
        JsonNode.Parse(Text(window, "gunNo"))!.AsArray().Select(key => $"{key}").ShouldBe(["1", "2"]);
        Text(window, "outputPowerPerGunAvg").ShouldEndWith("[50,60]]");
    }

    [Fact]
    public void Rows_that_are_more_frequent_than_the_period_raise_a_warning()
    {
        var (together, each) = (DefaultTopics.Window(Realtime), DefaultTopics.Window(Realtime));
        string[] rows = [.. Enumerable.Range(0, 8).Select(quarter => Row(quarter / 4, quarter % 4 * 15, ("1", quarter)))];
        Apply(together, 0, rows);
        foreach (var row in rows) Apply(each, 0, row);
        foreach (var window in new[] { together, each })
        {
            var warning = window.Context.Times.TakeWarnings().Describe("S1").Single();
            warning.Count.ShouldBe(7);
            warning.What.ShouldContain("Set \"kind\": \"gauge\"");
            warning.What.ShouldNotContain("\"period\"");
        }

        // Repeated updates of the current hour raise no warning.
        var current = DefaultTopics.Window(Realtime);
        foreach (var minute in new[] { 0, 17, 31, 44 }) Apply(current, minute, Row(0, 0, ("1", 7)), Row(1, minute, ("1", minute)));
        current.Context.Times.HasWarnings.ShouldBeFalse();
    }

    [Fact]
    public void A_duplicate_hour_is_named_in_a_warning()
    {
        var window = DefaultTopics.Window(Realtime);
        Apply(window, 0, Row(17, 0, ("1", 30)), Row(17, 0, ("1", 40)), Row(19, 0, ("1", 40)));
        var warning = window.Context.Times.TakeWarnings().Describe("S1").Single();
        WindowWarnings.Format(warning.Count, warning.What).ShouldBe("1 record was dropped in favor of another record with the same timestamp "
            + "(S1 2025-11-04 17:00). The next period has no row, so one of these rows may belong to it.");
        WindowWarnings.Format(1, "were the first").ShouldBe("1 record was the first.");
        // Early on a Sunday, the cause may be daylight saving time.
        Apply(window, 0, Row(5 * 24 + 2, 0, ("1", 30)), Row(5 * 24 + 2, 0, ("1", 40)));
        window.Context.Times.TakeWarnings().Describe("S1").Single().What.ShouldContain("daylight saving time");
    }

    /// <summary>Compares the window with a model table, in which each record first deletes the cells from its first hour to its last.</summary>
    [Fact]
    [Trait("Tier", "Gate")]
    public void In_replace_mode_a_record_replaces_all_rows_in_its_time_range()
    {
        var row = from hour in Gen.Choose(0, 9)
                  from guns in Gen.Elements("01", "02", "03").ArrayOf()
                  from value in Gen.Choose(0, 300)
                  select (hour, guns: guns.Distinct().DefaultIfEmpty("01").ToArray(), value);
        Prop.ForAll(row.NonEmptyListOf().ListOf().ToArbitrary(), records =>
        {
            var topic = Realtime with { Mode = UpdateMode.Replace, Grid = Realtime.Grid! with { KeyedSeries = [Realtime.Grid.KeyedSeries[0]], RowSeries = [Realtime.Grid.RowSeries[0]] } };
            var (window, crashed) = (DefaultTopics.Window(topic), DefaultTopics.Window(topic));
            var cells = new Dictionary<(int Hour, string Gun), int>();
            foreach (var (record, index) in records.Select((record, index) => (record.DistinctBy(row => row.hour).ToList(), index)))
            {
                string[] rows = [.. record.Select(one => Row(one.hour, 0, [.. one.guns.Select(gun => (gun, (int?)one.value))]))];
                Apply(window, index, rows);
                Apply(crashed, index, rows);
                crashed = TopicWindows.Load(topic, DefaultTopics.Zone, crashed.Save());
                foreach (var (hour, gun) in cells.Keys.Where(cell => cell.Hour >= record.Min(one => one.hour) && cell.Hour <= record.Max(one => one.hour)))
                    cells.Remove((hour, gun));
                foreach (var (hour, guns, value) in record)
                    foreach (var gun in guns) cells[(hour, gun)] = value;
                foreach (var old in cells.Keys.Where(cell => cell.Hour <= cells.Keys.Max(other => other.Hour) - topic.Window)) cells.Remove(old);
                Cells(window, cells.Keys.Max(cell => cell.Hour)).ShouldBe(cells, ignoreOrder: true);
            }

            crashed.Save().ShouldBe(window.Save());
        }).Check(TestSeed.Config.WithMaxTest(300));
    }

    [Fact]
    public void A_late_record_does_not_replace_the_rows_of_a_newer_record()
    {
        var window = DefaultTopics.Window(Realtime with { Mode = UpdateMode.Replace });
        Apply(window, 3 * Hour, Row(1, 0, ("1", 1)), Row(2, 0, ("1", 2)), Row(3, 0, ("1", 3)));
        Apply(window, 2 * Hour, Row(0, 0, ("1", 9)), Row(1, 0, ("1", 9)), Row(2, 0, ("1", 9))).Changed.ShouldBeFalse();
        window.Context.Times.TakeWarnings().Outdated.ShouldBe(3);
        // An hour that no newer record covers is accepted.
        Apply(window, 0, Row(0, 0, ("1", 9))).Changed.ShouldBeTrue();
        Text(window, "outputPowerPerGunAvg").ShouldBe("[[9],[1],[2],[3]]");
    }

    [Theory]
    [InlineData(0, -2, 0, 0)]
    [InlineData(-1, 1, -1, 1)]
    [InlineData(0, -30, -30, 0)]
    public void Rows_a_few_seconds_before_the_hour_belong_to_that_hour(params int[] seconds)
    {
        var rows = seconds.Select((second, hour) => Row(hour, 0, ("1", hour + 1))).ToArray();
        for (var hour = 0; hour < rows.Length; hour++)
            rows[hour] = rows[hour].Replace($"2025-11-04 0{hour}:00:00",
                new DateTime(2025, 11, 4, hour, 0, 0, DateTimeKind.Unspecified).AddSeconds(seconds[hour]).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture),
                StringComparison.Ordinal);
        var (together, each) = (DefaultTopics.Window(Realtime), DefaultTopics.Window(Realtime));
        Apply(together, 0, rows);
        foreach (var row in rows) Apply(each, 0, row);
        Text(together, "outputPowerPerGunAvg").ShouldBe("[[1],[2],[3],[4]]");
        Text(each, "outputPowerPerGunAvg").ShouldBe("[[1],[2],[3],[4]]");
        Text(each, "sendTime").ShouldEndWith("\"2025-11-04 03:00:00\"]");
    }

    [Fact]
    public void Hours_labeled_by_their_end_are_shown_with_their_start()
    {
        string[] rows = [.. Enumerable.Range(21, 4).Select(hour => $$"""{"sendTime":"2025-11-04 {{hour}}:00:00","outputPowerPerStationAvg":{{hour}}}""")];
        var window = DefaultTopics.Window(Realtime);
        // Only the last row (24:00) reveals that hours are labeled by their end.
        foreach (var row in rows) Apply(window, 0, row);
        Text(window, "sendTime").ShouldBe("""["2025-11-04 20:00:00","2025-11-04 21:00:00","2025-11-04 22:00:00","2025-11-04 23:00:00"]""");
        Text(window, "outputPowerPerStationAvg").ShouldBe("[21,22,23,24]");
        window = TopicWindows.Load(Realtime, DefaultTopics.Zone, window.Save());
        Apply(window, 0, """{"sendTime":"2025-11-05 01:00:00","outputPowerPerStationAvg":1}""");
        Text(window, "outputPowerPerStationAvg").ShouldBe("[22,23,24,1]");
        // A producer that writes midnight as 00:00 of the next day needs an explicit alignment in the pipeline.
        window = DefaultTopics.Window(Realtime with { Align = GridAlignment.End });
        Apply(window, 0, """{"sendTime":"2025-11-05 00:00:00","outputPowerPerStationAvg":24}""");
        Text(window, "sendTime").ShouldEndWith("\"2025-11-04 23:00:00\"]");
    }

    [Fact]
    public void Sentinels_and_out_of_range_numbers_become_missing_values()
    {
        var rules = new NumberRules(0, 500, [65535], 0.001);
        var series = Realtime.Grid!.RowSeries[0] with { Numbers = rules };
        var window = DefaultTopics.Window(Realtime with { Fill = FillStrategy.Missing, Grid = Realtime.Grid with { RowSeries = [series] } });
        Apply(window, 0, [.. new[] { "65535", "50000", "2147483647", "12345.6" }.Select((value, hour) =>
            $$"""{"sendTime":"2025-11-04 0{{hour}}:00:00","outputPowerPerStationAvg":{{value}}}""")]);
        Text(window, "outputPowerPerStationAvg").ShouldBe("[null,50,null,12.3456]");
        window.Context.Times.TakeWarnings().OutOfRange.ShouldBe(1);
    }

    [Theory]
    [InlineData(50_000, true)]
    [InlineData(500, false)]
    public void A_thousandfold_jump_in_power_raises_a_unit_warning(int power, bool warns)
    {
        var window = DefaultTopics.Window(Realtime);
        Apply(window, 0, Row(0, 0, ("1", 50)), Row(1, 0, ("1", 0)));
        Apply(window, 0, Row(2, 0, ("1", power)));
        window.Context.Times.TakeWarnings().Describe("S1").Any(warning => warning.Kind == "other-unit").ShouldBe(warns);
    }

    [Theory]
    [InlineData(50, 50_000, true)]
    // The other stations were nearly idle.
    [InlineData(1, 600, false)]
    public void A_first_record_with_a_thousand_times_the_power_of_other_stations_raises_a_unit_warning(int others, int power, bool warns)
    {
        var contexts = new WindowContexts(DefaultTopics.Zone, long.MaxValue);
        Apply(TopicWindows.Create(contexts.Of(Realtime)), 0, Row(0, 0, ("1", others)));
        var window = TopicWindows.Create(contexts.Of(Realtime));
        Apply(window, 0, Row(0, 0, ("1", power)), Row(1, 0, ("1", power)));
        var warnings = window.Context.Times.TakeWarnings();
        warnings.Describe("S2").Any(warning => warning.Kind == "other-unit").ShouldBe(warns);
        warnings.UnitHint.ShouldBe(warns ? "50000, but other stations reached at most 50" : null);
    }

    [Fact]
    public void An_older_value_does_not_replace_a_newer_value()
    {
        var window = DefaultTopics.Window(Realtime);
        Apply(window, 3 * Hour, Row(2, 40, ("01", 5)), Row(3, 0, ("01", 6)));
        // These are an earlier row of the same hour, and the same row from an earlier record.
        Apply(window, 4 * Hour, Row(2, 20, ("01", 1))).Changed.ShouldBeFalse();
        Apply(window, 2 * Hour, Row(3, 0, ("01", 1))).Changed.ShouldBeFalse();
        window.Context.Times.TakeWarnings().Outdated.ShouldBe(2);
        Text(window, "outputPowerPerGunAvg").ShouldBe("[[0],[0],[5],[6]]");
        // If the times are equal, the later record in the log wins.
        Apply(window, 3 * Hour, Row(3, 0, ("01", 7))).Changed.ShouldBeTrue();
        Text(window, "outputPowerPerGunAvg").ShouldBe("[[0],[0],[5],[7]]");
        Apply(window, 3 * Hour, Row(-1, 0, ("01", 1))).Changed.ShouldBeFalse("it is before the window");
    }

    /// <summary>
    /// Compares the window with a model table of the newest value per cell. It also reloads the window after each record, and reverses the record order.
    /// </summary>
    [Fact]
    [Trait("Tier", "Gate")]
    public void The_window_holds_the_newest_value_of_every_cell()
    {
        var row = from hour in Gen.Choose(0, 9)
                  from minute in Gen.Elements(0, 0, 0, 15, 30)
                  from guns in Gen.Elements("01", "02", "03").ArrayOf()
                  from values in Gen.Choose(-1, 300).ArrayOf(4)
                  select new TestRow(hour, minute, [.. guns.Distinct()], values);
        var record = from sentHour in Gen.Choose(0, 12) from rows in row.NonEmptyListOf() select (sentHour, rows: rows.Take(6).ToList());
        Prop.ForAll(record.ListOf().ToArbitrary(), records =>
        {
            var topic = Realtime with { Grid = Realtime.Grid! with { KeyedSeries = [Realtime.Grid.KeyedSeries[0]], RowSeries = [Realtime.Grid.RowSeries[0]] } };
            var (window, crashed, backwards) = (DefaultTopics.Window(topic), DefaultTopics.Window(topic), DefaultTopics.Window(topic));
            // All records have distinct timestamps, so that their order in the log does not matter.
            var sent = records.Select((one, index) => (SentMs: one.sentHour * Hour + index, Rows: one.rows.Select(each => each.Json()).ToArray())).ToList();
            var cells = new Dictionary<(int Hour, string Gun), (long, long, int Value)>();
            foreach (var ((sentMs, rows), index) in sent.Select((one, index) => (one, index)))
            {
                Apply(window, sentMs, rows);
                Apply(crashed, sentMs, rows);
                crashed = TopicWindows.Load(topic, DefaultTopics.Zone, crashed.Save());
                foreach (var each in records[index].rows) each.ApplyTo(cells, sentMs);
            }

            foreach (var (sentMs, rows) in Enumerable.Reverse(sent)) Apply(backwards, sentMs, rows);
            crashed.Save().ShouldBe(window.Save());
            var newest = records.SelectMany(one => one.rows).Where(each => each.Guns.Length > 0 || each.Values[3] >= 0).Select(each => each.Hour).DefaultIfEmpty().Max();
            var expected = cells.Where(cell => cell.Key.Hour > newest - topic.Window).ToDictionary(cell => cell.Key, cell => cell.Value.Value);
            Cells(window, newest).ShouldBe(expected, ignoreOrder: true);
            Cells(backwards, newest).ShouldBe(expected, ignoreOrder: true);
        }).Check(TestSeed.Config.WithMaxTest(500));
    }

    private sealed record TestRow(int Hour, int Minute, string[] Guns, int[] Values)
    {
        public string Json() => Row(Hour, Minute, [.. Guns.Select((gun, index) => (gun, Value(index)))])[..^1]
            + $",\"outputPowerPerStationAvg\":{Value(3)?.ToString(CultureInfo.InvariantCulture) ?? "null"}}}";

        public void ApplyTo(Dictionary<(int Hour, string Gun), (long, long, int Value)> cells, long sentMs)
        {
            for (var index = 0; index < Guns.Length; index++) SetCell(Guns[index], Value(index));
            SetCell("station", Value(3));

            void SetCell(string gun, int? value)
            {
                if (Guns.Length == 0 && Value(3) is null || value is null) return;
                var (minute, storedMs, _) = cells.GetValueOrDefault((Hour, gun), (-1, 0, 0));
                if ((Minute, sentMs).CompareTo(((int)minute, storedMs)) >= 0) cells[(Hour, gun)] = (Minute, sentMs, value.Value);
            }
        }

        private int? Value(int index) => Values[index] < 0 ? null : Values[index];
    }

    private static Dictionary<(int Hour, string Gun), int> Cells(TopicWindow window, int newest)
    {
        var cells = new Dictionary<(int, string), int>();
        if (((GridWindow)window).Grid is not { } grid) return cells;
        for (var row = 0; row < grid.Count; row++)
        {
            for (var key = 0; key < grid.Keys.Length; key++)
                if (!grid.Keyed[0].IsMissing(row * grid.Keys.Length + key))
                    cells.Add((newest - grid.Count + 1 + row, (string)JsonNode.Parse(grid.Keys[key])!), (int)grid.Keyed[0][row * grid.Keys.Length + key]);
            if (grid.Single[0]?.IsMissing(row) == false) cells.Add((newest - grid.Count + 1 + row, "station"), (int)grid.Single[0]![row]);
        }

        return cells;
    }

    private static WindowChange Apply(TopicWindow window, long sentMs, params string[] rows) =>
        window.Apply(DefaultTopics.Items(rows), StartMs + sentMs, StartMs + 40 * Hour);

    private static string Row(int hour, int minute, params (string Gun, int? Value)[] guns)
    {
        var time = new DateTime(2025, 11, 4, 0, minute, 0, DateTimeKind.Unspecified).AddHours(hour).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
        return $$$"""{"sendTime":"{{{time}}}","gunPower":{"gunNo":[{{{string.Join(',', guns.Select(gun => $"\"{gun.Gun}\""))}}}],"outputPowerPerGunAvg":[{{{string.Join(
            ',', guns.Select(gun => gun.Value?.ToString(CultureInfo.InvariantCulture) ?? "null"))}}}]}}""";
    }

    private static string Text(TopicWindow window, string field) => System.Text.Encoding.UTF8.GetString(window.Shape()!.GetJson(field).Span);
}
