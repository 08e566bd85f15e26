using Analytics.Actors.Core;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Node.Http.Stations;
using Analytics.Actors.Tool.Cli.Administration;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests which waits are reported, and how the waits of several shards and nodes are combined.</summary>
[Trait("Tier", "Component")]
public sealed class TopicWaitTests
{
    private const long NowMs = 36_000_000;

    private static readonly DateTimeOffset Now = DateTimeOffset.FromUnixTimeMilliseconds(NowMs);
    private static readonly MergeWait Momentary = new(["A", "B"], WaitReason.Input, NowMs - 999, null, ["A[0]"], []);

    [Fact]
    public void A_wait_is_reported_only_if_it_lasts_or_the_clock_lags()
    {
        In(0, Momentary).ShouldBeNull();
        In(0, Momentary with { SinceMs = NowMs - 1_000 }).ShouldNotBeNull();
        In(0, Momentary with { ClockMs = 1 }).ShouldNotBeNull();
        In(0, Momentary with { Stalled = ["B[1]"] })!.Reason.ShouldBe(WaitReason.None);
    }

    [Fact]
    public void Sources_combine_the_waits_of_all_shards_and_accept_shards_without_the_field()
    {
        var own = In(2, Momentary with { ClockMs = 7_200_000, SinceMs = NowMs - 60_000, Stalled = ["B[1]"] })!;
        var other = In(1, Momentary with { ClockMs = 3_600_000, Awaited = ["shard 3", "A[0]"], Stalled = ["B[1]"] })!;
        ShardView[] shards = [new(0, "n", "running", 1), new(1, "n", "running", 1) { Waits = TopicWait.ToViews([other]) }];
        var sources = ApiJson.Read<List<SourceView>>("""[{ "topic": "A" }, { "topic": "A", "waits": [] }, { "topic": "B" }, { "topic": "C" }]""");
        WaitText.Of(sources, Now).ShouldBeEmpty();

        sources = WaitViews.AddTo(sources, [own, .. shards.SelectMany(shard => TopicWait.Read(shard.Waits))]);

        sources.Select(line => line.Waits is not null).ShouldBe([true, false, true, false]);
        WaitText.Of(sources, Now).TrimStart().ShouldBe($"""
            Waiting:
            - In shards 1, 2, topics A, B wait for A[0], shard 3, which may have older records.
              The wait began at 1970-01-01 09:59:00Z. Processing has reached 1970-01-01 01:00:00Z.

            Skipped:
            - Related topics continue without B[1], which delivered nothing for 30 s.
              {WaitViews.StalledAdvice}
            """);
    }

    [Theory]
    [InlineData(29_000, "info")]
    [InlineData(30_000, "problem")]
    public void Only_a_long_wait_is_a_problem_of_a_station(long waitedMs, string severity)
    {
        var facts = new StationFacts(CapturedStation.Unknown("S1", default, default), 0, [], [], new Dictionary<string, string>(), null, "")
        {
            Waits = [In(0, Momentary with { SinceMs = NowMs - waitedMs })!],
        };
        StationDiagnosis.Diagnose(LiveNode.Meters, facts, "node-1", Now).Findings[1].Severity.ShouldBe(severity);
    }

    private static TopicWait? In(int shard, MergeWait wait) => TopicWait.Of(wait, new ShardId(shard), NowMs);
}
