using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Workshop.Bench;
using Xunit.Abstractions;

namespace Analytics.Actors.Tests.Core.Windows.Samples;

/// <summary>
/// Measures a station whose 8 guns each report an energy register and a noisy power every minute, with 24 hours of lateness.
/// </summary>
[Trait("Tier", "Gate")]
public class SampleCostTests(ITestOutputHelper output)
{
    private const long MidnightMs = 1_762_214_400_000, MinuteMs = 60_000;
    private const int Guns = 8;

    private const string Series = """
        { "from": "wh", "as": "avg", "kind": "counter", "aggregate": "rate", "scale": 0.001 },
        { "from": "w", "as": "max", "kind": "gauge", "aggregate": "max", "scale": 0.001 }
        """;

    private readonly Random random = TestSeed.Random(1);
    private readonly long[] registers = [.. Enumerable.Repeat(12_345_678L, Guns)];

    [Fact]
    public void A_week_of_a_station_takes_100_KB_of_memory_and_500_checkpointed_bytes_per_sample()
    {
        const int FilledMinutes = 8 * 1440, MeasuredMinutes = 480;
        var node = new CoreNode(StoredSampleWindow.PipelineOf(Series, window: 168), new CoreNodeOptions { StartMs = MidnightMs });
        for (var minute = 0; minute < FilledMinutes; minute += 60)
        {
            node.Advance(59 * MinuteMs);
            node.Produce("T", $"[{string.Join(',', Enumerable.Range(minute, 60).SelectMany(SamplesAt))}]");
            node.Advance(MinuteMs);
        }

        node.Checkpoints.Clear();
        List<long> memory = [];
        for (var minute = FilledMinutes; minute < FilledMinutes + MeasuredMinutes; minute++)
        {
            foreach (var sample in SamplesAt(minute)) node.Produce("T", sample);
            if (minute % 10 == 0) memory.Add(SizeOf(node.Shard.Stations["S"]));
            node.Advance(MinuteMs);
        }

        var rows = node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities);
        var bytesPerSample = rows.Sum(row => row.Key.Length + (row.State?.Length ?? 0)) / (Guns * MeasuredMinutes);
        output.WriteLine(
            $"memory: {memory.Average():0} bytes on average, {memory.Max()} at most; checkpointed per sample: {bytesPerSample} bytes");
        node.DeadLetters.ShouldBeEmpty();
        node.Calls[^1].Input["avg"]!.AsArray().SelectMany(row => row!.AsArray()).Count(value => value is not null).ShouldBe(168 * Guns);
        node.Checkpoints.Count.ShouldBeGreaterThanOrEqualTo(Guns * MeasuredMinutes);
        bytesPerSample.ShouldBeLessThanOrEqualTo(500);
        memory.Max().ShouldBeInRange(40_000, 100_000);
    }

    [Fact]
    public void A_pending_call_stores_its_grid_only_after_a_closed_period_has_changed()
    {
        var stored = new StoredSampleWindow(StoredSampleWindow.PipelineOf(Series));
        for (var minute = 0; minute < 65; minute++) stored.Apply(MidnightMs + minute * MinuteMs, [.. SamplesAt(minute)]);
        var captured = Inputs.Pin(stored.Window, stored.Window.Shape()!);

        stored.Apply(MidnightMs + 65 * MinuteMs, [.. SamplesAt(65)]);
        captured.IsSuperseded.ShouldBeFalse();
        stored.Apply(MidnightMs + 66 * MinuteMs, [.. SamplesAt(30)]);
        captured.IsSuperseded.ShouldBeTrue();
    }

    [Fact]
    public void A_sample_allocates_the_same_for_a_week_and_a_year_and_its_checkpoint_hardly_grows()
    {
        var (week, year) = (Measure(168), Measure(8760));
        output.WriteLine($"allocated and checkpointed bytes per sample: {week} for a week, {year} for a year");
        year.Allocated.ShouldBeLessThanOrEqualTo(week.Allocated + 16);
        year.Checkpointed.ShouldBeLessThanOrEqualTo(2 * week.Checkpointed);
    }

    [Fact]
    public void A_gap_of_years_between_samples_takes_no_memory()
    {
        const long EarlyMs = MidnightMs - 20 * 365 * 1440 * MinuteMs;
        var stored = new StoredSampleWindow(
            StoredSampleWindow.PipelineOf("""{ "from": "kw", "kind": "gauge" }""", "\"lateness\": \"10min\"", "1min", 200));
        var times = Enumerable.Range(0, 100).Select(minute => EarlyMs + minute * MinuteMs).Append(MidnightMs)
            .Append(MidnightMs + 15 * MinuteMs);
        foreach (var timeMs in times) stored.Apply(timeMs, $$"""{"gun":1,"t":{{timeMs}},"kw":7}""");
        var before = GC.GetAllocatedBytesForCurrentThread();
        var grid = stored.Grid;
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(5_000_000);
        ((double)grid["kw"]![199]![0]!).ShouldBe(7);
    }

    [Fact]
    public void A_short_window_limits_the_number_of_keys()
    {
        var stored = new StoredSampleWindow(StoredSampleWindow.PipelineOf("""{ "from": "kw", "kind": "gauge" }"""));
        var numbers = string.Join(',', Enumerable.Range(1, 10_001));
        var item = new ReadOnlyMemory<byte>(Encoding.UTF8.GetBytes($$"""{"gun":[{{numbers}}],"kw":[{{numbers}}],"t":{{MidnightMs}}}"""));
        stored.Window.Apply([item], MidnightMs, MidnightMs).Rejected.ShouldHaveSingleItem().Reason.Code.ShouldBe("too-many-keys");
        stored.Window.IsEmpty.ShouldBeTrue();
    }

    private (long Allocated, long Checkpointed) Measure(int window)
    {
        const int MeasuredMinutes = 2 * 1440;
        var stored = new StoredSampleWindow(StoredSampleWindow.PipelineOf(Series, window: window));
        var start = (window + 24) * 60;
        var history = Enumerable.Range(0, window).Select(hour => hour * 60).Concat(Enumerable.Range(window * 60, 1440));
        stored.Apply(MidnightMs + start * MinuteMs, [.. history.SelectMany(SamplesAt)]);
        var allocated = 0L;
        var withinPeriod = Enumerable.Range(start + 1, 59).SelectMany(SamplesAt)
            .Select(sample => new ReadOnlyMemory<byte>(Encoding.UTF8.GetBytes(sample)));
        stored.Apply(MidnightMs + start * MinuteMs, [.. SamplesAt(start)]);
        foreach (var sample in withinPeriod)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            stored.Window.Apply([sample], MidnightMs, MidnightMs);
            allocated += GC.GetAllocatedBytesForCurrentThread() - before;
        }

        stored.Checkpoint();
        var checkpointed = 0L;
        foreach (var sample in Enumerable.Range(start + 60, MeasuredMinutes).SelectMany(SamplesAt))
        {
            stored.Apply(MidnightMs, sample);
            checkpointed += stored.Checkpoint();
        }

        return (allocated / (59 * Guns), checkpointed / (MeasuredMinutes * Guns));
    }

    // Every gun charges all the time, at a level that changes every 40 minutes, with a noise of 1 kW.
    private IEnumerable<string> SamplesAt(int minute) => Enumerable.Range(0, Guns).Select(gun =>
    {
        var watts = 11_000 + (minute / 40 + gun) % 7 * 20_000 + random.Next(-1_000, 1_000);
        return $$"""{"stationId":"S","gun":{{gun + 1}},"t":{{MidnightMs + minute * MinuteMs}},"wh":{{registers[gun] += watts / 60}},"w":{{watts}}}""";
    });

    // The managed memory that the station refers to and does not share with its shard.
    private static long SizeOf(Station station)
    {
        HashSet<object> seen = new(ReferenceEqualityComparer.Instance);
        Walk(station.Context, seen, owned => owned is Station or TopicWindow);
        return Walk(station, seen, _ => false).Sum(ShallowSizeOf);
    }

    private static List<object> Walk(object root, HashSet<object> seen, Func<object, bool> isExcluded)
    {
        List<object> found = [];
        for (Stack<(object Value, bool IsInline)> pending = new([(root, false)]); pending.TryPop(out var next);)
        {
            var (value, type) = (next.Value, next.Value.GetType());
            if (!IsData(type) || isExcluded(value) || (!next.IsInline && !seen.Add(value))) continue;
            if (!next.IsInline) found.Add(value);
            if (value is Array array && type.GetElementType() is { IsPrimitive: false } element)
            {
                foreach (var item in array.OfType<object>()) pending.Push((item, element.IsValueType));
            }

            for (; type is not null; type = type.BaseType)
            {
                foreach (var field in type.GetFields(
                    BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly))
                    if (!field.FieldType.IsPrimitive && field.GetValue(value) is { } child)
                        pending.Push((child, field.FieldType.IsValueType));
            }
        }

        return found;
    }

    // Objects of the runtime, such as handles and delegates, cannot safely be inspected or instantiated.
    private static bool IsData(Type type) =>
        type.IsArray || type == typeof(string) || (!type.IsSubclassOf(typeof(Delegate)) && type.Namespace is { } space
        && (type.IsValueType ? type.IsGenericType || space.StartsWith("Analytics", StringComparison.Ordinal)
            : ((string[])["Analytics", "Google", "System.Collections"]).Any(prefix => space.StartsWith(prefix, StringComparison.Ordinal))));

    private static long ShallowSizeOf(object value) => value switch
    {
        string text => 24 + 2L * text.Length,
        Array array => Allocation.Of(() => GC.KeepAlive(array.Clone())),
        _ => Allocation.Of(() => GC.KeepAlive(RuntimeHelpers.GetUninitializedObject(value.GetType()))),
    };
}
