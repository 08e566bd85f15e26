using System.Globalization;
using System.Text.Json.Nodes;
using NodaTime;

namespace Analytics.Actors.Tests.Core.Windows.Samples;

/// <summary>Compares sampled grids with a naive reference, for samples in any order, with repeats, versions and restarts.</summary>
[Trait("Tier", "Gate")]
public class SampledGridProperties
{
    private const long MinuteMs = 60_000, HourMs = 60 * MinuteMs, MaxGapMs = 20 * MinuteMs;
    private const int PeriodCount = 12;

    private const string Series = """
        { "from": "kw", "as": "mean", "kind": "gauge", "maxGap": "20min" },
        { "from": "kw", "as": "max", "kind": "gauge", "aggregate": "max", "maxGap": "20min" },
        { "from": "kw", "as": "min", "kind": "gauge", "aggregate": "min", "maxGap": "20min" },
        { "from": "kw", "as": "last", "kind": "gauge", "aggregate": "last", "maxGap": "20min" },
        { "from": "register", "as": "increase", "kind": "counter", "max": 100 },
        { "from": "register", "as": "rate", "kind": "counter", "aggregate": "rate", "max": 100 },
        { "from": "status", "as": "share", "kind": "state", "in": ["Charging", "Finishing"] },
        { "from": "fee", "as": "fees", "kind": "delta" },
        { "from": "kwh", "as": "spread", "kind": "delta", "until": "end" },
        { "from": "kwh", "as": "spreadRate", "kind": "delta", "until": "end", "aggregate": "rate" },
        { "from": "plain" }
        """;

    private static readonly string[] SeriesNames = ["mean", "max", "min", "last", "increase", "rate", "share", "fees", "spread", "spreadRate", "plain"];
    private static readonly string[] Guns = ["1", "2", "10"];
    private static readonly string[] States = ["Available", "Charging", "Finishing", "Faulted"];

    // Each time is a daylight saving transition of its zone, if the zone has any.
    private static readonly (string Zone, string Middle)[] Places =
    [
        ("UTC", "2025-11-04T00:00:00Z"), ("Asia/Kolkata", "2025-11-04T00:00:00Z"), ("Europe/Berlin", "2025-03-30T01:00:00Z"),
        ("Europe/Berlin", "2025-10-26T01:00:00Z"), ("America/New_York", "2025-03-09T07:00:00Z"), ("America/New_York", "2025-11-02T06:00:00Z"),
    ];

    private static readonly int[] PeriodMinutes = [15, 60, 90, 120, 1440];

    public static TheoryData<int> Cases => new(Enumerable.Range(0, 2 * Places.Length * PeriodMinutes.Length));

    [Theory]
    [MemberData(nameof(Cases))]
    public void The_grid_equals_the_reference_for_any_order_repeats_and_restarts(int number)
    {
        var random = TestSeed.Random(number);
        var (zone, middle) = Places[number % Places.Length];
        var periodMs = PeriodMinutes[number / Places.Length % PeriodMinutes.Length] * MinuteMs;
        var bounds = Boundaries(zone, DateTimeOffset.Parse(middle, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds(), periodMs);
        var latenessMs = random.GetItems<long>([0, MinuteMs, periodMs, 3 * periodMs, 20 * periodMs], 1)[0];
        var (window, fillsZero) = (random.GetItems([1, 4, PeriodCount, PeriodCount], 1)[0], random.Next(4) == 0);
        List<Item> items = [.. Guns.SelectMany(gun => Readings(random, gun, bounds)), .. Sessions(random, bounds, latenessMs)];
        items.Add(new Item("1", bounds[^1] + 7_000) { Plain = 1 });

        var options = $$""" "id": "id", "lateness": "{{latenessMs}}ms", "fill": "{{(fillsZero ? "zero" : "missing")}}" """;
        var stored = new StoredSampleWindow(StoredSampleWindow.PipelineOf(Series, options, $"{periodMs}ms", window, zone));
        foreach (var item in Deliveries(random, items, latenessMs))
        {
            stored.Apply(item.TimeMs + item.Version, item.ToJson());
            if (random.Next(5) > 0) continue;
            stored.Checkpoint();
            if (random.Next(40) == 0) stored.Load();
        }

        // The last periods wait until their keys are overdue.
        while (stored.Window.ClosedPeriodEndMs < bounds[^1]) stored.Window.Fire(stored.Window.DueMs);
        var current = items.Where(item => item.Id is null)
            .Concat(items.Where(item => item.Id is not null).GroupBy(item => item.Id, (_, versions) => versions.MaxBy(item => item.TimeMs + item.Version)!))
            .OrderBy(item => item.TimeMs).ToLookup(item => item.Gun);
        AssertGrid();
        stored.Checkpoint();
        stored.Load();
        AssertGrid();

        void AssertGrid()
        {
            var grid = stored.Grid;
            var guns = grid["guns"]!.AsArray().Select(gun => (string)gun!).ToList();
            grid["times"]!.AsArray().Count.ShouldBe(window);
            foreach (var (name, gun, row) in from name in SeriesNames from gun in Guns from row in Enumerable.Range(0, window) select (name, gun, row))
            {
                var period = PeriodCount - window + row;
                var expected = Reference(name, [.. current[gun]], bounds[period], bounds[period + 1], fillsZero) ?? (fillsZero ? 0 : double.NaN);
                var actual = (guns.Contains(gun) ? (double?)grid[name]?[row]?[guns.IndexOf(gun)] : null) ?? (fillsZero ? 0 : double.NaN);
                (double.IsNaN(expected) ? double.IsNaN(actual) : Math.Abs(actual - expected) < 1e-5)
                    .ShouldBeTrue($"{name} of gun {gun} in period {period} is {actual}, not {expected} ({zone}, {periodMs} ms, window {window},{options})");
            }
        }
    }

    private static double? Reference(string name, List<Item> items, long fromMs, long untilMs, bool fillsZero)
    {
        double lengthMs = untilMs - fromMs;
        var inside = items.FindAll(item => item.TimeMs >= fromMs && item.TimeMs < untilMs);
        if (name == "plain") return inside.FindLast(item => item.Plain is not null)?.Plain;
        if (name == "fees") return inside.Exists(item => item.Fee is not null) ? inside.Sum(item => item.Fee) : null;

        var spans = name switch
        {
            "increase" or "rate" => Between(item => item.Total, (first, next) => (first.TimeMs, next?.TimeMs ?? first.TimeMs, next?.Total - first.Total ?? 0)),
            "spread" or "spreadRate" => items.Where(item => item.Kwh is not null).Select(item => (item.TimeMs, item.ReachMs, item.Kwh!.Value)),
            "share" => Between(item => item.Status, (first, next) => (first.TimeMs, next?.TimeMs ?? untilMs, first.Status is "Charging" or "Finishing" ? 1 : 0)),
            _ => Between(item => item.Kw, (first, next) => (first.TimeMs, Math.Min(next?.TimeMs ?? long.MaxValue, first.TimeMs + MaxGapMs), first.Kw!.Value)),
        };
        var parts = spans.Select(span => (Ms: Math.Min(span.Item2, untilMs) - Math.Max(span.Item1, fromMs), WholeMs: span.Item2 - span.Item1, Value: span.Item3))
            .Where(part => part.Ms > 0).ToList();
        return parts.Count == 0 ? null : name switch
        {
            "mean" => parts.Sum(part => part.Value * part.Ms) / (fillsZero ? lengthMs : parts.Sum(part => part.Ms)),
            "max" => parts.Max(part => part.Value),
            "min" => parts.Min(part => part.Value),
            "last" => parts[^1].Value,
            "share" => parts.Sum(part => part.Value * part.Ms) / lengthMs,
            _ => parts.Sum(part => part.Value * part.Ms / part.WholeMs) * (name is "rate" or "spreadRate" ? HourMs / lengthMs : 1),
        };

        IEnumerable<(long, long, double)> Between(Func<Item, object?> field, Func<Item, Item?, (long, long, double)> spanOf)
        {
            var given = items.FindAll(item => field(item) is not null);
            return given.Select((item, index) => spanOf(item, given.ElementAtOrDefault(index + 1)));
        }
    }

    // Periods up to an hour keep their length. A longer period begins when the local clock first reaches its start.
    private static List<long> Boundaries(string zoneName, long middleMs, long periodMs)
    {
        var zone = DateTimeZoneProviders.Tzdb[zoneName];
        List<long> bounds = [];
        var timeMs = middleMs - PeriodCount / 2 * periodMs;
        for (var highest = LocalOf(timeMs - 1) / periodMs; bounds.Count <= PeriodCount; timeMs += 15 * MinuteMs)
        {
            if (periodMs <= HourMs ? LocalOf(timeMs) % periodMs == 0 : LocalOf(timeMs) / periodMs > highest) bounds.Add(timeMs);
            highest = Math.Max(highest, LocalOf(timeMs) / periodMs);
        }

        return bounds;

        long LocalOf(long utcMs) => utcMs + zone.GetUtcOffset(Instant.FromUnixTimeMilliseconds(utcMs)).Milliseconds;
    }

    // The generator knows the true energy behind every register reading, so the reference needs no rules for anomalies.
    private static IEnumerable<Item> Readings(Random random, string gun, List<long> bounds)
    {
        var times = Enumerable.Range(0, random.Next(2) == 0 ? 12 : 500).Select(_ => random.NextInt64(bounds[0], bounds[^1]))
            .Select(timeMs => random.Next(4) > 0 ? timeMs / 1000 * 1000 : timeMs).Concat(bounds.Where(_ => random.Next(3) == 0)).Distinct().Order().ToList();
        var silence = bounds[random.Next(PeriodCount)];
        if (random.Next(3) == 0) times.RemoveAll(timeMs => timeMs > silence && timeMs < silence + (bounds[^1] - bounds[0]) / 2);
        var (total, register, previousMs, regularCount) = (0m, 100_000m, bounds[0], 0);
        foreach (var (index, timeMs) in times.Index())
        {
            var item = new Item(gun, timeMs)
            {
                Kw = Sometimes(random.Next(-5_000, 150_000) / 1000.0), Fee = Sometimes(random.NextDouble()), Plain = Sometimes(random.Next(100)),
                Status = random.Next(3) == 0 ? States[random.Next(States.Length)] : null,
            };
            if (index < times.Count - 1 && random.Next(6) == 0)
            {
                yield return item;
                continue;
            }

            var anomaly = regularCount >= 2 && index < times.Count - 1 ? random.Next(30) : -1;
            regularCount++;
            if (anomaly is 0 or 1 && register > 0)
            {
                regularCount = 0;
                yield return item with { Register = anomaly == 0 ? 0 : (double)register + 1e7 };
                continue;
            }

            var growth = Math.Floor(random.Next(51) * (timeMs - previousMs) / 3_600m) / 1000;
            if (anomaly == 2 && register >= 100_000) (register, regularCount) = (0, 0);
            else if (anomaly == 3) (register, regularCount) = (register + 1_000_000, 0);
            else (register, total) = (register + growth, total + growth);
            previousMs = timeMs;
            yield return item with { Register = (double)register, Total = (double)total };
        }

        double? Sometimes(double value) => random.Next(5) == 0 ? null : value;
    }

    private static IEnumerable<Item> Sessions(Random random, List<long> bounds, long latenessMs)
    {
        for (var session = 0; session < 25; session++)
        {
            var endMs = random.NextInt64(bounds[1], bounds[^1]);
            foreach (var version in Enumerable.Range(1, random.Next(1, 4)))
            {
                var startMs = random.NextInt64(bounds[0], endMs);
                yield return new Item(Guns[random.Next(Guns.Length)], startMs)
                {
                    Id = $"session-{session}", Version = bounds[^1] + version - startMs, Kwh = random.Next(8_000) / 100.0,
                    EndMs = Math.Min(bounds[^1], endMs + random.NextInt64(Math.Min(latenessMs, HourMs) + 1)),
                };
            }
        }
    }

    // Every item arrives one or more times before the watermark makes it, or another version of it, late.
    private static IEnumerable<Item> Deliveries(Random random, List<Item> items, long latenessMs)
    {
        var versions = items.ToLookup(item => item.Id);
        return items.SelectMany(item => Enumerable.Repeat(item, random.Next(4) == 0 ? 2 : 1))
            .OrderBy(item => random.NextInt64(item.ReachMs, (item.Id is null ? item.ReachMs : versions[item.Id].Min(other => other.ReachMs)) + latenessMs + 1));
    }

    private sealed record Item(string Gun, long TimeMs)
    {
        public double? Kw { get; init; }
        public double? Register { get; init; }
        public double? Fee { get; init; }
        public double? Kwh { get; init; }
        public double? Plain { get; init; }
        public string? Status { get; init; }
        public string? Id { get; init; }
        public long? EndMs { get; init; }

        /// <summary>The true energy at this time. Null for a glitch.</summary>
        public double? Total { get; init; }

        /// <summary>How long after its time the item was sent, in milliseconds.</summary>
        public long Version { get; init; }

        public long ReachMs => EndMs ?? TimeMs;

        public string ToJson() => new JsonObject
        {
            ["gun"] = Gun, ["t"] = TimeMs, ["kw"] = Kw, ["register"] = Register, ["fee"] = Fee, ["kwh"] = Kwh, ["plain"] = Plain, ["status"] = Status,
            ["id"] = Id, ["end"] = EndMs,
        }.ToJsonString();
    }
}
