using System.Text;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Workshop.Bench;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>The timelines that modules read as objects, without JSON.</summary>
public sealed class TimelineInputTests
{
    private static readonly DataQuality Quality = new()
    {
        AvailableTopics = [], MissingTopics = [], FailedTopics = [], TotalTopics = 1, AgeSeconds = [], Overwritten = [],
    };

    [Fact]
    public void An_edit_of_the_end_equals_the_same_edit_of_the_whole_timeline_and_leaves_earlier_versions_unchanged()
    {
        var random = TestSeed.Random(1);
        List<GunInterval> whole = [];
        List<(IntervalList List, string Text)> versions = [(IntervalList.Empty, "")];
        for (var step = 1; step < 600; step++)
        {
            long startMs = random.Next(10) == 0 ? random.Next(10 * step) : 10 * step;
            long? untilMs = startMs < 10 * step ? startMs + random.Next(1, 30) : null;
            var added = new GunInterval { StartMs = startMs, State = (Availability)random.Next(4), ErrorCodes = { $"E{random.Next(3)}" } };
            GunIntervals.Replace(whole, [added.Clone()], untilMs);
            versions.Add((versions[^1].List.Edit(startMs, end => GunIntervals.Replace(end, [added], untilMs)), TextOf(whole)));
        }

        whole.Count.ShouldBeGreaterThan(200);
        foreach (var (list, text) in versions) TextOf(list.ToMessages()).ShouldBe(text);

        static string TextOf(List<GunInterval> intervals) =>
            string.Join(' ', intervals.Select(one => $"{one.StartMs}{one.State}{string.Concat(one.ErrorCodes)}"));
    }

    [Fact]
    public void The_shipped_modules_give_the_same_results_for_the_objects_and_for_the_stored_JSON()
    {
        var typed = WindowOf(days: 20).Shape()!;
        var restored = JsonFragment.Parse(typed.ToJsonObject());

        foreach (var module in (SynchronousModule[])[new StationGuidance(), new Actors.Samples.Reliability(new ReliabilitySettings())])
        {
            var result = Call(module, typed);
            result.ShouldContain("{");
            result.ShouldBe(Call(module, restored));
        }
    }

    [Fact]
    public void A_change_and_a_call_that_reads_the_current_state_allocate_the_same_for_a_long_timeline()
    {
        AllocatedBytes(days: 399).ShouldBeLessThan(AllocatedBytes(days: 9) + 2_000);

        static long AllocatedBytes(int days) => Allocation.OfPrepared(() =>
        {
            var window = WindowOf(days);
            return () =>
            {
                Apply(window, (days * 1440) - 100, "occupied");
                Call(new StationGuidance(), window.Shape()!);
            };
        });
    }

    // Each day has two outages.
    private static TopicWindow WindowOf(int days)
    {
        var topic = PipelineFiles.Valid(PipelineFiles.WithTopic("\"ocpp\": \"availability\"")).Topics["T"];
        var window = TopicWindows.Create(topic, LocalClock.Utc);
        for (var step = 0; step < 4 * days; step++) Apply(window, 360 * step, step % 2 == 0 ? "faulted" : "available");
        return window;
    }

    private static void Apply(TopicWindow window, int minute, string state)
    {
        var item = $$"""
            {"charger":"C","gunNo":"1","asOf":"{{Time(minute)}}","sequence":{{minute}},
             "intervals":[{"start":"{{Time(minute)}}","state":"{{state}}","errorCodes":["E"]}]}
            """;
        window.Apply([Encoding.UTF8.GetBytes(item)], OriginMs, OriginMs);
    }

    private static string Call(SynchronousModule module, InputFragment fragment) => Encoding.UTF8.GetString(
        module.Call(new ModuleInput("C", OriginMs, [new TopicFragment("T", fragment)], Quality), CancellationToken.None).Json.Span);
}
