using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Tests.Core.Windows;

public class ListWindowTests
{
    private const long StartMs = 1_763_000_000_000;

    private static readonly string[][] ValueKinds =
    [
        ["1", "12.30", "-4.5", "0.30000000000000004", "7", "1e3"],
        ["1", "2.5", "null", "-3", "null"],
        ["-0", "-0.0", "1e999", "9007199254740993", "5", "null"],
        ["[1,2]", "[ 3.5 , null ]", "[0,-1]"],
        ["[1,2]", "[3]", "[]", "[[1],[2]]", "[1,\"a,b\"]", "[1,[2,3]]", "null", "4"],
        ["\"null\"", "\"a,\\u0000\"", "true", "{\"x\": null}", "null", "6"],
    ];

    /// <summary>Compares every input with lists that are built from all stored entries, and the stored entries with those of the general window.</summary>
    [Fact]
    public void Inputs_equal_those_that_are_built_from_all_entries()
    {
        var numeric = 0;
        for (var seed = 0; seed < 500; seed++)
        {
            var random = new Random(seed);
            var topic = RandomTopic(random);
            var context = new WindowContexts(LocalClock.Utc, long.MaxValue).Of(topic);
            TopicWindow window = TopicWindows.Create(context).ShouldBeOfType<ListWindow>();
            var general = new AppendWindow(context);
            var (values, absentShare, isShuffled) = (ValueKinds[random.Next(ValueKinds.Length)], random.Next(3) * 0.4, random.Next(2) == 0);
            List<(InputFragment? Fragment, string Json)> inputs = [];
            for (var nowMs = StartMs; nowMs < StartMs + 60_000; nowMs += random.Next(3) * 1_000)
            {
                var recordMs = nowMs - (random.Next(4) == 0 ? random.Next(9_000) : 0);
                var items = Enumerable.Range(0, random.Next(8) == 0 ? random.Next(12) : 1)
                    .Select(_ => RandomItem(random, values, absentShare, isShuffled, nowMs)).ToArray();
                window.Apply(items, recordMs, nowMs).Changed.ShouldBe(general.Apply(items, recordMs, nowMs).Changed, $"seed {seed}");
                if (random.Next(3) == 0) window.Expire(nowMs).ShouldBe(general.Expire(nowMs), $"seed {seed}");
                window.Save().AsSpan().SequenceEqual(general.Save()).ShouldBeTrue($"seed {seed}");
                window.NewestTimeMs.ShouldBe(general.NewestTimeMs, $"seed {seed}");
                if (random.Next(30) == 0) window = TopicWindows.Load(context, window.Save());
                if (random.Next(4) == 0) continue;
                var expected = Expected(context.Plan, WindowState.Parser.ParseFrom(window.Save()).Entries.Entries);
                inputs.Add((window.Shape(), expected));
                JsonOf(general.Shape()).ShouldBe(expected, $"seed {seed}");
            }

            // Later events must not have changed an input.
            foreach (var (fragment, json) in inputs)
            {
                JsonOf(fragment).ShouldBe(json, $"seed {seed}");
                foreach (var name in fragment?.Names ?? [])
                {
                    fragment!.TryGetSeries(name, out var series).ShouldBe(SeriesParser.TryParse(fragment.GetJson(name).Span, out var parsed), $"seed {seed}");
                    (series.Rows, series.Columns, Bits(series)).ShouldBe((parsed.Rows, parsed.Columns, Bits(parsed)), $"seed {seed}: {json}");
                    if (fragment is ListFragment lists && lists.TryGetNumbers(name, out _, out _)) numeric++;
                }
            }
        }

        numeric.ShouldBeGreaterThan(3_000);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_event_allocates_the_same_for_any_window_length(bool selectsFields)
    {
        BytesPerEvent(1_000).ShouldBeLessThan(1.2 * BytesPerEvent(24));

        double BytesPerEvent(int length)
        {
            var topic = Topic with { Window = length, Pad = true, Fill = FillStrategy.Forward, TtlMs = 86_400_000, Fields = selectsFields ? Topic.Fields : [] };
            var window = TopicWindows.Create(topic, LocalClock.Utc);
            var items = DefaultTopics.Items("""{"a":12.5,"b":3}""");
            var (before, sum) = (0L, 0.0);
            for (var number = -length; number < 10_000; number++)
            {
                if (number == 0) before = GC.GetAllocatedBytesForCurrentThread();
                window.Apply(items, StartMs + number, StartMs + number);
                window.Shape()!.TryGetSeries("a", out var series);
                sum += series.Values.Span[0];
            }

            sum.ShouldBe(12.5 * (10_000 + length));
            return (GC.GetAllocatedBytesForCurrentThread() - before) / 10_000.0;
        }
    }

    [Fact]
    public void The_stations_share_one_shape_of_a_global_window_and_its_filled_lists()
    {
        var window = TopicWindows.Create(Topic with { Window = 9, Fill = FillStrategy.Linear, Scope = TopicScope.Global }, LocalClock.Utc);
        window.Apply(DefaultTopics.Items("""{"a":1}""", """{"a":null}""", """{"a":3}"""), StartMs, StartMs);

        window.Shape().ShouldBeSameAs(window.Shape());
        window.Shape()!.GetJson("a").Span.Overlaps(window.Shape()!.GetJson("a").Span).ShouldBeTrue();
    }

    private static TopicConfiguration Topic => DefaultTopics.All[DefaultTopics.Meter] with
    {
        Mode = UpdateMode.Append, Shape = ShapeKind.Fields, Absent = AbsentFields.Omit,
        Fields = [new FieldSelection("a", "a"), new FieldSelection("b", "b")],
    };

    private static TopicConfiguration RandomTopic(Random random) => Topic with
    {
        Window = random.Next(2, 9),
        Pad = random.Next(2) == 0,
        Fill = (FillStrategy)random.Next(4),
        Absent = (AbsentFields)random.Next(2),
        TimeField = random.Next(2) == 0 ? "t" : null,
        TtlMs = random.Next(2) == 0 ? 6_000 : null,
        Fields = random.Next(3) == 0 ? [] : Topic.Fields,
    };

    private static ReadOnlyMemory<byte> RandomItem(Random random, string[] values, double absentShare, bool isShuffled, long nowMs)
    {
        var fields = "abc".Where(_ => random.NextDouble() >= absentShare).Select(name => $"\"{name}\":{values[random.Next(values.Length)]}").ToArray();
        if (isShuffled) random.Shuffle(fields);
        string[] time = random.Next(8) == 0 ? [] : [$"\"t\":{nowMs - (random.Next(3) == 0 ? random.Next(9_000) : 0)}"];
        return DefaultTopics.Bytes($"{{{string.Join(',', [.. time, .. fields])}}}");
    }

    private static string Expected(WindowPlan plan, IReadOnlyList<EntryState> entries)
    {
        var topic = plan.Topic;
        var rows = entries.Select(entry => FieldsShape.ShapeOne(plan, entry.Item.Memory)).ToList();
        var present = rows.SelectMany(row => row?.Names ?? []).Distinct().ToList();
        if (present.Count == 0) return "none";
        var times = entries.Select(entry => entry.TimeMs).ToArray();
        if (times.Zip(times.Skip(1)).Any(pair => pair.First >= pair.Second)) times = [];
        var lists = from name in topic.Fields.Count == 0 ? present : topic.Fields.Select(field => field.Name).Where(present.Contains)
                    let filled = Fill.Pad([.. rows.Select(row => row?.GetJson(name) ?? default)], times, topic.Pad ? topic.Window : rows.Count, topic.Fill)
                    select $"\"{name}\":[{string.Join(',', filled.Select(value => Encoding.UTF8.GetString(value.Span)))}]";
        return $"{{{string.Join(',', lists)}}} {(topic.Pad ? topic.Window - rows.Count : null)}";
    }

    private static string JsonOf(InputFragment? fragment) =>
        fragment is null ? "none" : $"{Encoding.UTF8.GetString(fragment.ToJsonObject())} {fragment.FilledPeriods}";

    private static string Bits(NumericSeries series) => string.Join(' ', series.Values.ToArray().Select(value => $"{value:R}"));
}
