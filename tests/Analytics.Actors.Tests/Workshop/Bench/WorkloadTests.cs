using System.Text;
using System.Text.Json;
using Analytics.Actors.Benchmarks.Feeds;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Tests.Workshop.Bench;

/// <summary>Checks that the benchmark workloads match their description in the README of the benchmarks.</summary>
public sealed class WorkloadTests
{
    public static TheoryData<string> Names => ["mix", "grid", "uc2", "scale"];

    private static Workload Of(string name, int seed = 1)
    {
        var options = new WorkloadOptions { Seed = seed };
        return name switch
        {
            "mix" => new MixWorkload(50, options),
            "grid" => new GridWorkload(3, options),
            "uc2" => new Uc2Workload(50, options),
            _ => new ScaleWorkload(500, options),
        };
    }

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Tier", "Gate")]
    public void A_record_is_a_function_of_seed_and_number(string name)
    {
        var (forwards, backwards, other) = (Of(name), Of(name), Of(name, seed: 2));
        var records = Enumerable.Range(0, 200).Select(number => forwards.At(number)).ToList();
        for (var number = 199; number >= 0; number--)
        {
            var again = backwards.At(number);
            (again.Topic, again.TimestampMs).ShouldBe((records[number].Topic, records[number].TimestampMs));
            again.Value.ShouldBe(records[number].Value);
            again.Key.ShouldBe(records[number].Key);
        }

        Enumerable.Range(0, 200).Any(number => !other.At(number).Value.AsSpan().SequenceEqual(records[number].Value)).ShouldBeTrue();
        records.Zip(records.Skip(1)).ShouldAllBe(pair => pair.First.TimestampMs <= pair.Second.TimestampMs);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void The_pipeline_of_a_workload_declares_its_topics(string name)
    {
        var workload = Of(name);
        foreach (var isKeyed in (bool[])[false, true])
        {
            var pipeline = workload.Configuration(isKeyed);
            workload.Topics.ShouldBeSubsetOf(pipeline.Topics.Keys);
            workload.Topics.ShouldAllBe(topic => pipeline.Topics[topic].Keyed == (isKeyed && pipeline.Topics[topic].Scope == TopicScope.Station));
            pipeline.Topics.Values.Where(topic => topic.OutputOf is null).ShouldAllBe(topic => topic.Start.Kind == StartKind.Earliest);
        }
    }

    [Fact]
    public void The_mix_has_the_shares_and_sizes_of_its_definition()
    {
        var workload = new MixWorkload();
        var records = Enumerable.Range(0, 40_000).Select(number => workload.At(number)).ToList();
        Share(ScheduleTopics.CarOrder).ShouldBe((0.6, 437, 437));
        Share(ScheduleTopics.HostDcdc).ShouldBe((0.3, 355, 355));
        Share(ScheduleTopics.Storage).ShouldBe((0.075, 230, 230));
        Share(ScheduleTopics.Meter).ShouldBe((0.025, 99, 99));
        records.Select(record => Encoding.ASCII.GetString(record.Key)).Distinct().Count().ShouldBe(1_000);
        foreach (var record in records.Take(4_000))
        {
            using var json = JsonDocument.Parse(record.Value);
            json.RootElement.GetProperty("stationId").GetString().ShouldBe(Encoding.ASCII.GetString(record.Key));
            if (record.Topic == ScheduleTopics.CarOrder) json.RootElement.EnumerateObject().Count().ShouldBe(14);
            if (record.Topic != ScheduleTopics.HostDcdc) continue;
            json.RootElement.GetProperty("dcWorkStatus").GetArrayLength().ShouldBe(20);
            json.RootElement.GetProperty("dcdcPower").GetArrayLength().ShouldBe(20);
        }

        (double, int, int) Share(string topic)
        {
            var sizes = records.Where(record => record.Topic == topic).Select(record => record.Value.Length).ToList();
            return (sizes.Count / (double)records.Count, sizes.Min(), sizes.Max());
        }
    }

    [Fact]
    public void A_grid_record_holds_168_hours_of_8_guns_and_a_day_has_all_inputs_of_load_prediction()
    {
        var workload = new GridWorkload(3);
        var day = Enumerable.Range(0, (int)workload.Day).Select(number => workload.At(number)).ToList();
        day.CountBy(record => record.Topic).ShouldBe(
            [new(ScheduleTopics.Calendar, 1), new(ScheduleTopics.StationParam, 3), new(ScheduleTopics.RealtimeData, 72)], ignoreOrder: true);
        var push = day.Last();
        push.Value.Length.ShouldBeInRange(69_600, 69_750);
        using var json = JsonDocument.Parse(push.Value);
        var rows = json.RootElement.GetProperty("realTimeData");
        rows.GetArrayLength().ShouldBe(168);
        rows.EnumerateArray().ShouldAllBe(row => row.GetProperty("gunPower").GetProperty("outputPowerPerGunAvg").GetArrayLength() == 8);
        // An hour has the same values in consecutive records.
        using var before = JsonDocument.Parse(day[^4].Value);
        rows[166].GetRawText().ShouldBe(before.RootElement.GetProperty("realTimeData")[167].GetRawText());
    }

    [Fact]
    public void The_scale_workload_sends_small_records_for_distinct_stations()
    {
        var workload = new ScaleWorkload(1_000);
        Enumerable.Range(0, 1_000).Select(number => Encoding.ASCII.GetString(workload.At(number).Key)).Distinct().Count().ShouldBe(1_000);
        workload.At(7).Value.Length.ShouldBe(99);
    }
}
