using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Core.Windows;

/// <summary>Tests grids that are long enough to keep their older rows apart.</summary>
[Trait("Tier", "Component")]
public sealed class LongGridTests
{
    private const long Hour = 3_600_000, StartMs = 480_000 * Hour;

    public static TheoryData<string> Settings =>
    [
        """ "mode": "merge" """, """ "mode": "replace" """, """ "mode": "merge", "ttl": "300h" """, """ "mode": "merge", "align": "newest" """,
    ];

    [Theory]
    [MemberData(nameof(Settings))]
    public void A_split_grid_equals_the_whole_grid(string settings)
    {
        var topic = TopicOf(520, settings);
        for (var seed = 0; seed < 4; seed++)
        {
            var random = new Random(TestSeed.Value + seed);
            var split = TopicWindows.Create(topic, LocalClock.Utc);
            var whole = new GridWindow(new WindowContexts(LocalClock.Utc, long.MaxValue).Of(topic)) { Splits = false };
            var feed = new Feed(random, hasJitter: seed % 2 == 1);
            for (var step = 0; step < 900; step++)
            {
                var (rows, recordMs) = feed.Next();
                var because = $"seed {TestSeed.Value + seed}, step {step}: {string.Join(' ', rows)}";
                split.Apply(DefaultTopics.Items(rows), recordMs, feed.NowMs).Changed.ShouldBe(whole.Apply(DefaultTopics.Items(rows), recordMs, feed.NowMs).Changed, because);
                split.Expire(feed.NowMs).ShouldBe(whole.Expire(feed.NowMs), because);
                if (random.Next(8) == 0) TextOf(split).ShouldBe(TextOf(whole), because);
                if (random.Next(300) == 0) split = TopicWindows.Load(topic, LocalClock.Utc, split.Save());
            }
        }
    }

    [Theory]
    [MemberData(nameof(Settings))]
    public void A_new_row_costs_the_same_in_a_long_grid(string settings)
    {
        BytesPerRow(24_000).ShouldBeLessThan(2 * BytesPerRow(240));

        long BytesPerRow(int periods)
        {
            const int Rows = 600;
            var window = TopicWindows.Create(TopicOf(periods, settings.Replace("300h", $"{periods / 2}h")), LocalClock.Utc);
            var endMs = StartMs + (periods * Hour);
            window.Apply(DefaultTopics.Items([.. Enumerable.Range(0, periods).Select(hour => Row(StartMs + (hour * Hour), [1, 2], _ => "1"))]), endMs, endMs);
            // Each gun has its own record.
            var rows = Enumerable.Range(0, Rows).Select(row => DefaultTopics.Items(Row(endMs + (row / 2 * Hour), [1 + (row % 2)], _ => $"{row % 7}.5"))).ToList();
            var before = GC.GetAllocatedBytesForCurrentThread();
            foreach (var (index, row) in rows.Index())
            {
                var nowMs = endMs + (index / 2 * Hour) + index;
                window.Apply(row, nowMs, nowMs).Changed.ShouldBeTrue();
                window.Expire(nowMs);
            }
            return (GC.GetAllocatedBytesForCurrentThread() - before) / Rows;
        }
    }

    private static TopicConfiguration TopicOf(int window, string settings) => PipelineFiles.Valid($$"""
        {
          "timeZone": "UTC", "modules": {},
          "topics": {
            "T": {
              {{settings}}, "time": "time", "period": "1h", "window": {{window}},
              "shape": {"kind": "grid", "times": "times", "keys": "guns", "series": ["kws"], "rowSeries": ["kw"]}
            }
          }
        }
        """).Topics["T"];

    private static string Row(long timeMs, int[] guns, Func<int, string> value, string more = "") =>
        $$"""{"time":{{timeMs}},"guns":[{{string.Join(',', guns)}}],"kws":[{{string.Join(',', guns.Select(value))}}]{{more}}}""";

    private static string TextOf(TopicWindow window) =>
        window.Shape() is { } shape ? $"{window.NewestTimeMs} {shape.FilledPeriods} {Encoding.UTF8.GetString(shape.ToJsonObject())}" : "";

    private sealed class Feed(Random random, bool hasJitter)
    {
        private int hour, firstGun = 1;

        public long NowMs => StartMs + ((hour + 2) * Hour);

        public (string[] Rows, long RecordMs) Next()
        {
            hour += random.Next(200) == 0 ? random.Next(200) : random.Next(4) == 0 ? 0 : 1;
            if (random.Next(100) == 0) firstGun += random.Next(-1, 3);
            var last = hour - (random.Next(15) == 0 ? random.Next(50) : 0);
            var count = random.Next(10) == 0 ? 1 + random.Next(5) : 1;
            return ([.. Enumerable.Range(last - count + 1, count).Select(RowAt)], NowMs - (random.Next(20) == 0 ? random.Next(100) * Hour : 0));
        }

        private string RowAt(int at)
        {
            long[] offsetsMs = [0, 0, 0, 1_000, -1_000, -1_000, 600_000];
            var timeMs = StartMs + (at * Hour) + (hasJitter ? offsetsMs[random.Next(offsetsMs.Length - (random.Next(50) == 0 ? 0 : 1))] : 0);
            int[] guns = [.. Enumerable.Range(firstGun, 3).Where(_ => random.Next(6) > 0)];
            return Row(timeMs, guns, _ => Number(), at % 700 < 100 && random.Next(5) > 0 ? $",\"kw\":{Number()}" : "");
        }

        private string Number() => random.Next(600) switch
        {
            0 => "12345678901234567890123",
            1 => (random.NextDouble() * 1e-7).ToString(CultureInfo.InvariantCulture),
            < 60 => "null",
            var other => (other / 4.0).ToString(CultureInfo.InvariantCulture),
        };
    }
}
