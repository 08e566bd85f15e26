using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Suggest;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>Tests when <c>config suggest</c> proposes to key a topic by station.</summary>
public class StationKeysTests
{
    [Theory]
    [InlineData(12, 12)]
    [InlineData(12, null)]
    [InlineData(2, 2)]
    public void Records_in_the_partitions_of_their_stations_get_the_proposal_with_the_shard_count(int partitions, int? known)
    {
        var suggested = Suggest(Records(partitions), known);

        var advice = suggested.Advice.ShouldHaveSingleItem().Text;
        advice.ShouldContain("\"keyed\": \"station\"");
        advice.ShouldContain($"\"shards\": {partitions} ");
        suggested.Text.ShouldContain($"// {advice}");
    }

    [Fact]
    public void OCPP_frames_that_are_keyed_by_charger_get_the_proposal()
    {
        var workload = new EnergyWorkload(20, 1, new WorkloadOptions());
        var records = Enumerable.Range(0, 1_000).Select(number => workload.At(number))
            .Select(frame => new RecordedLine(0, "T", frame.Value)
            {
                Key = frame.Key, Partition = Murmur2.Partition(frame.Key, 8), TimestampMs = frame.TimestampMs,
            });
        Suggest([.. records], 8).Advice.ShouldContain(advice => advice.Text.Contains("\"shards\": 8 ") && advice.Text.Contains("three chargers"));
    }

    [Fact]
    public void One_record_that_does_not_fit_prevents_the_proposal()
    {
        var fitting = Records(12);
        var last = fitting[^1];
        RecordedLine[] misfits =
        [
            last with { Key = null }, last with { Partition = null }, last with { Partition = (last.Partition + 1) % 12 },
            last with { Key = fitting[0].Key, Partition = fitting[0].Partition },
            last with { Value = Encoding.UTF8.GetBytes($$"""[{{Encoding.UTF8.GetString(last.Value!)}},{"stationId":"S0","kw":1}]""") },
        ];
        foreach (var misfit in misfits) Suggest([.. fitting, misfit], 12).Advice.ShouldBeEmpty();
    }

    [Fact]
    public void A_partition_count_that_is_one_or_does_not_fit_or_is_uncertain_prevents_the_proposal()
    {
        Suggest(Records(1), 1).Advice.ShouldBeEmpty();
        Suggest(Records(12), 16).Advice.ShouldBeEmpty();
        Suggest(Records(4, stations: 9), 4).Advice.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("Upper", false, 1)]
    [InlineData("Lower", false, 0)]
    [InlineData("Sensitive", true, 0)]
    public void Ids_that_change_their_case_or_a_cluster_that_reads_the_topic_prevent_the_proposal(string idCase, bool isRead, int proposals)
    {
        var settings = new SuggestionSettings { IdCase = Enum.Parse<IdCase>(idCase), IsReadAlready = isRead };
        SuggestedTopic.Of("T", Records(12), LocalClock.Utc, settings).Advice.Count.ShouldBe(proposals);
    }

    private static SuggestedTopic Suggest(List<RecordedLine> records, int? partitions) =>
        SuggestedTopic.Of("T", records, LocalClock.Utc, new SuggestionSettings { PartitionCount = partitions });

    private static List<RecordedLine> Records(int partitions, int stations = 40) =>
    [
        .. from number in Enumerable.Range(0, 120)
           let key = Encoding.UTF8.GetBytes($"S{number % stations}")
           select new RecordedLine(number, "T", Encoding.UTF8.GetBytes($$"""{"stationId":"S{{number % stations}}","kw":{{number}}}"""))
           {
               Key = key, Partition = Murmur2.Partition(key, partitions),
           },
    ];
}
