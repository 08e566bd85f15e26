using System.Text;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>Tests suggestions for records whose station or time is in a key, a header or an envelope.</summary>
public class SuggestedEncodingTests
{
    private const long StartMs = 1_762_225_200_000, StepMs = 20 * 60_000;

    [Theory]
    [InlineData("0000000000000031", "0000000000000131", "305 49")]
    [InlineData("13146E11", "000003E9", "1001 320106001")]
    public void Integer_keys_become_the_stations(string one, string other, string stations) =>
        StationsOf(Records((station, at) => Line(Reading(at)) with { Key = Convert.FromHexString(station == 0 ? one : other) })).ShouldBe(stations);

    [Fact]
    public void An_AMQP_header_of_IoT_Hub_names_the_station() =>
        StationsOf(Records((station, at) => Line(Reading(at)) with
        {
            Headers = [new RecordHeader("iothub-connection-device-id", [0xA1, 2, (byte)'S', (byte)('0' + station)])],
        })).ShouldBe("S0 S1");

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_subject_of_a_CloudEvent_names_the_station_unless_only_the_key_varies(bool varies) =>
        StationsOf(Records((station, at) =>
        {
            var subject = varies ? $"S{station}" : "meters";
            var value = $$$"""{"specversion":"1.0","subject":"{{{subject}}}","time":"{{{at}}}","data":{"connectorId":1,"powerKw":7.5}}""";
            return Line(value) with { Key = varies ? null : Encoding.UTF8.GetBytes($"S{station}") };
        })).ShouldBe("S0 S1");

    [Fact]
    public void The_cases_of_a_oneof_are_message_types()
    {
        var progress = Records((station, at) => Line($$$"""{"progress":{"pileCode":"S{{{station}}}","gunNo":1,"timestamp":"{{{at}}}","powerKw":7.5}}"""));
        var heartbeats = Records((station, _) => Line($$$"""{"heartbeat":{"pileCode":"S{{{station}}}","signal":3}}"""));
        StationsOf([.. progress, .. heartbeats]).ShouldBe("S0 S1");
    }

    [Theory]
    [InlineData("3100000000000000", "keyFormat")]
    [InlineData("", "connectorId (if all records come from one site)")]
    public void A_connector_number_is_only_a_candidate(string key, string advice) =>
        RefusalOf(Records((_, at) => Line(Reading(at)) with { Key = key.Length == 0 ? null : Convert.FromHexString(key) })).ShouldContain(advice);

    [Fact]
    public void Two_equally_likely_times_are_only_candidates() =>
        RefusalOf(Records((station, at) => Line($$"""{"stationId":"S{{station}}","note":"x","localTime":"{{at}}","otherTime":"{{at.Replace("2025", "2024")}}"}""")))
            .ShouldContain("Candidates: localTime, otherTime, record");

    [Fact]
    public void A_topic_with_tombstones_for_keys_of_its_own_is_a_table()
    {
        RecordedLine Row(int id, string? value) => Line(value) with { Key = [0, 0, 0, (byte)id], TimestampMs = StartMs };
        RemovedBy([Row(1, """{"id":1,"station_id":2,"kw":5}"""), Row(2, """{"id":2,"station_id":7,"kw":6}"""), Row(2, null)]).ShouldBe(["7"]);
    }

    [Fact]
    public void The_CloudEvents_of_Debezium_are_a_table()
    {
        RecordedLine Change(string operation, int id)
        {
            var row = $$"""{"id":{{id}},"station_id":"S{{id}}","kw":5}""";
            var data = operation == "d" ? $$"""{"before":{{row}},"after":null}""" : $$"""{"before":null,"after":{{row}}}""";
            return Line($$"""{"specversion":"1.0","iodebeziumop":"{{operation}}","data":{{data}}}""") with { Key = [(byte)('0' + id)], TimestampMs = StartMs };
        }

        RemovedBy([Change("c", 1), Change("c", 2), Change("d", 2)]).ShouldBe(["S2"]);
    }

    [Fact]
    public void A_change_event_without_a_schema_gets_the_settings_of_the_connector() =>
        Suggest(Records((station, _) => Line($$$"""{"op":"c","after":{"station_id":"S{{{station}}}","price":"D0g="}}"""))).Text
            .ShouldContain("decimal.handling.mode=string");

    private static string Reading(string at) => $$"""{"connectorId":1,"timestamp":"{{at}}","powerKw":7.5}""";

    private static RecordedLine Line(string? value) => new(0, "T", value is null ? null : Encoding.UTF8.GetBytes(value));

    private static List<RecordedLine> Records(Func<int, string, RecordedLine> make) =>
    [
        .. from step in Enumerable.Range(0, 8)
           from station in Enumerable.Range(0, 2)
           let timeMs = StartMs + step * StepMs
           select make(station, $"{DateTimeOffset.FromUnixTimeMilliseconds(timeMs).UtcDateTime:s}Z") with { TimestampMs = timeMs },
    ];

    private static SuggestedTopic Suggest(List<RecordedLine> records) => SuggestedTopic.Of("T", records, LocalClock.Utc);

    private static IEnumerable<string> RemovedBy(List<RecordedLine> records) => new SuggestionRun(records).Removed;

    private static string RefusalOf(List<RecordedLine> records) => Should.Throw<BadArgumentsException>(() => Suggest(records)).Message;

    private static string StationsOf(List<RecordedLine> records) => string.Join(' ', Suggest(records).Inputs
        .Where(found => found.Input.Quality.AvailableTopics.Count > 0).Select(found => found.Input.Station).Distinct().Order(StringComparer.Ordinal));
}
