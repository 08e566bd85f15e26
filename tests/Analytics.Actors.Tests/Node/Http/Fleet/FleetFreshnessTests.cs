using System.Text.Json.Nodes;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Fleet;

namespace Analytics.Actors.Tests.Node.Http.Fleet;

/// <summary>Tests when the fleet's states count as outdated.</summary>
public sealed class FleetFreshnessTests
{
    private const long MinuteMs = 60_000, NowMs = 1_762_243_200_000;

    [Theory]
    [InlineData(10, 2_000, 0, false, null, false)]
    [InlineData(0, 0, 5_000, false, null, false)]
    [InlineData(1_001, 0, 0, false, "lag of 1,001 records", true)]
    [InlineData(0, 31_000, 0, false, "waiting to be processed", true)]
    [InlineData(0, 0, 5_000, true, "receiving old records", true)]
    [InlineData(0, 0, 120, true, "receiving old records", false)]
    public void Only_a_delay_of_the_OCPP_source_counts(long lag, long delayMs, long ageMinutes, bool isReplaying, string? warning, bool pauses)
    {
        var source = new JsonObject
        {
            ["topic"] = "frames", ["lag"] = lag, ["delay_ms"] = delayMs, ["newest"] = NowMs - ageMinutes * MinuteMs, ["replaying"] = isReplaying,
        };
        var shard = ApiJson.Read<ShardView>(new JsonObject { ["lag"] = 50_000L, ["ocpp_sources"] = new JsonArray(source) }.ToJsonString());

        var freshness = new FleetFreshness(NowMs, [], [.. SourceFreshness.Read(shard, ["frames"])]);

        if (warning is null) freshness.Warnings.ShouldBeEmpty();
        else freshness.Warnings.ShouldHaveSingleItem().ShouldContain(warning);
        freshness.Delays.Any().ShouldBe(pauses);
    }

    [Fact]
    public void The_whole_lag_counts_for_a_node_of_an_earlier_release() =>
        SourceFreshness.Read(ApiJson.Read<ShardView>(new JsonObject { ["lag"] = 5_000L }.ToJsonString()), ["frames"]).ShouldHaveSingleItem().Lag.ShouldBe(5_000);

    [Theory]
    [InlineData(1, true, true)]
    [InlineData(18, true, false)]
    [InlineData(1, false, false)]
    public void A_silence_is_partial_while_another_partition_has_records(long ageMinutes, bool isKeyed, bool isPartial)
    {
        var (topics, partitions) = new SilenceClassifier().Classify(SilenceOfShard3(NowMs, ageMinutes), _ => isKeyed);
        topics.Keys.ShouldBe(isPartial ? [] : ["frames"]);
        partitions.ShouldBe(isPartial ? [("frames", 3)] : []);
    }

    [Fact]
    public void A_topic_stays_silent_while_its_partitions_resume()
    {
        var classifier = new SilenceClassifier();
        classifier.Classify(SilenceOfShard3(NowMs, ageMinutes: 20), _ => true).Topics.ShouldHaveSingleItem();
        classifier.Classify(SilenceOfShard3(NowMs + 9 * MinuteMs, ageMinutes: 0), _ => true).Partitions.ShouldBeEmpty();
        classifier.Classify(SilenceOfShard3(NowMs + 10 * MinuteMs, ageMinutes: 0), _ => true).Partitions.ShouldBe([("frames", 3)]);
        classifier.Classify(SilenceOfShard3(NowMs + 90 * MinuteMs, ageMinutes: 70), _ => true).Topics.ShouldHaveSingleItem();
    }

    private static FleetFreshness SilenceOfShard3(long atMs, long ageMinutes) =>
        new(atMs, [new(3, "frames", NowMs - 20 * MinuteMs)], [new("frames", 0, 0, atMs - ageMinutes * MinuteMs, false)]);
}
