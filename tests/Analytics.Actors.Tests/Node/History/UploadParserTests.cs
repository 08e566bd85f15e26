using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Node.History.Feed;
using Analytics.Actors.Node.History.Journal;

namespace Analytics.Actors.Tests.Node.History;

/// <summary>Tests how the history reads uploads, and when it trusts a stored offset.</summary>
public sealed class UploadParserTests
{
    private const string Batch = """
        {"batch_id":"m:1","module":"m","timestamp":20.5,"stations":[{"p":1.50,"\u00e9":[{}],"station_id":"a"},{"station_id":"b"}],"revision":2,
        "version":"v1","versions":{"b":"v2"},"forecast_start":3600,"forecast_starts":{"b":null},"record_timestamp":10.25}
        """;

    [Fact]
    public void A_batch_yields_each_station_with_its_own_version_and_forecast_start()
    {
        var upload = Parse(Batch).ShouldNotBeNull();
        upload.Select(one => (one.Station, Encoding.UTF8.GetString(one.Json.Span), one.Version, one.ForecastStartMs))
            .ShouldBe([("a", """{"p":1.50,"\u00e9":[{}]}""", "v1", 3_600_000), ("b", "{}", "v2", null)]);
        upload.ShouldAllBe(one => one.TimeMs == 10_250 && one.BatchId == "m:1" && one.Revision == 2 && one.UploadedMs == 20_500);
    }

    [Theory]
    [InlineData("""{"batch_id":"x","module":"m","timestamp":7,"results":[{"p":1,"station_id":"a"}],"stations_count":1}""", 1, null, false)]
    [InlineData("""{"station_id":"a","module":"m","output":{"p":1},"timestamp":7,"record_timestamp":null}""", 1, null, false)]
    [InlineData("""{"station_id":"a","module":"m","output":{"p":1},"window":{"start":"S","revision":3},"timestamp":7}""", 3, "S", false)]
    [InlineData("""{"station_id":"a","module":"m","output":{"p":1},"timestamp":7,"revision":1000001,"recomputed":true}""", 1_000_001, null, true)]
    public void Legacy_single_and_recomputed_uploads_are_read(string json, int revision, string? window, bool isRecomputed)
    {
        var entry = Parse(json).ShouldNotBeNull().ShouldHaveSingleItem();
        (entry.Station, entry.TimeMs, entry.Revision, entry.WindowStart, entry.IsRecomputed).ShouldBe(("a", 7_000L, revision, window, isRecomputed));
        Encoding.UTF8.GetString(entry.Json.Span).ShouldBe("""{"p":1}""");
    }

    [Theory]
    [InlineData("")]
    [InlineData("[1]")]
    [InlineData("""{"module":"m","batch_id":"x","stations":["a"]}""")]
    [InlineData("""{"module":"m","station_id":"\ud800","output":{}}""")]
    [InlineData("""{"batch_id":"x","stations":[{"station_id":"a"}]}""")]
    public void Other_values_are_not_uploads(string json) => Parse(json).ShouldBeNull();

    [Fact]
    public void A_record_without_an_origin_is_not_an_upload() => Parse(Batch, origin: null).ShouldBeNull();

    [Fact]
    public void Damaged_uploads_never_throw()
    {
        var (random, parsed) = (new Random(1), 0);
        for (var round = 0; round < 5_000; round++)
        {
            var bytes = Encoding.UTF8.GetBytes(Batch);
            bytes[random.Next(bytes.Length)] = random.Next(2) == 0 ? (byte)random.Next(256) : (byte)"e9-\"[{,"[random.Next(7)];
            if (UploadParser.Parse(new LogRecord(new TopicPartition("T", 0), 0, 1, bytes, Origin: "s.0.0.1")) is not { } upload) continue;
            parsed++;
            upload.ShouldAllBe(one => one.Station.Length > 0 && one.TimeMs >= 0);
        }

        parsed.ShouldBeGreaterThan(0);
    }

    [Theory]
    [InlineData("id", 0, 10, 7u, null)]
    [InlineData("", 10, 10, null, null)]
    [InlineData("other", 0, 20, 7u, "re-created")]
    [InlineData("id", 0, 9, null, "truncated")]
    [InlineData("", 0, 20, 8u, "truncated")]
    [InlineData("id", 11, 20, null, "retention")]
    public void A_position_is_valid_only_in_its_own_log(string topicId, long low, long high, uint? checksum, string? reason)
    {
        var why = new FeedPosition(10, "id", new RecordDigest(1, 7))
            .WhyInvalid(topicId, new LogRange(low, high), checksum is { } found ? new RecordDigest(1, found) : null);
        if (reason is null) why.ShouldBeNull();
        else why.ShouldNotBeNull().ShouldContain(reason);
    }

    private static IReadOnlyList<StationResult>? Parse(string json, string? origin = "s.0.0.1") =>
        UploadParser.Parse(new LogRecord(new TopicPartition("T", 0), 0, 1, Encoding.UTF8.GetBytes(json), Origin: origin));
}
