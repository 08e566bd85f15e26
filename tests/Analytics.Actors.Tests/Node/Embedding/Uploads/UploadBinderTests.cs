using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Groups;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Node.Embedding.Uploads;

namespace Analytics.Actors.Tests.Node.Embedding.Uploads;

/// <summary>Converts the documented forms of output records to typed uploads.</summary>
public class UploadBinderTests
{
    private const string Origin = "aa-origin=0af3c21b9d4e.3.2.17";

    private const string Revision = """
        {"batch_id": "METERS:0:7", "module": "charge", "timestamp": 1762225205,
         "stations": [{"amount": 0.10, "station_id": "S1"}, {"amount": 2, "station_id": "S4"}], "station_count": 2, "expected_count": 4,
         "failed": ["S3"], "missing": ["S2"], "revision": 2, "version": "v1", "versions": {"S4": "v2"},
         "forecast_start": 1762225200, "forecast_starts": {"S4": null}, "record_timestamp": 1762225200.5, "reprocessed": true}
        """;

    private const string Single = """
        {"station_id": "S1", "module": "charge", "output": {"amount": 45.0}, "version": "v1", "recomputed": true,
         "window": {"start": "2025-11-04T03:00:00Z", "end": "2025-11-04T03:15:00Z", "revision": 3}}
        """;

    private readonly List<string> warnings = [];

    [Theory]
    [InlineData("stations")]
    [InlineData("results")]
    public void A_revision_has_its_results_and_its_failed_stations(string listName)
    {
        var upload = Read<Cost>(Revision.Replace("\"stations\"", $"\"{listName}\""), Origin, "aa-complete=false")!;
        (upload.BatchId, upload.Revision, upload.IsComplete, upload.IsReprocessed, upload.IsRecomputed).ShouldBe(("METERS:0:7", 2, false, true, false));
        (upload.Partition, upload.Offset, upload.Origin).ShouldBe((2, 41, "0af3c21b9d4e.3.2.17"));
        upload.Stations.Select(entry => (entry.StationId, entry.Result, entry.Version, entry.ForecastStart?.ToUnixTimeSeconds()))
            .ShouldBe([("S1", new Cost("S1", 0.10m), "v1", 1762225200), ("S4", new Cost("S4", 2), "v2", null)]);
        upload.Failed.ShouldBe(["S3"]);
        upload.Missing.ShouldBe(["S2"]);
        upload.RecordTime.ShouldBe(DateTimeOffset.FromUnixTimeMilliseconds(1762225200500));
    }

    [Fact]
    public void A_part_of_a_large_upload_counts_the_missing_stations_that_it_cannot_list()
    {
        var upload = Read<Cost>(Revision.Replace("\"missing\": [\"S2\"]", "\"missing\": [], \"missing_count\": 900"))!;
        (upload.Missing.Count, upload.MissingCount, upload.IsComplete).ShouldBe((0, 900, false));
    }

    [Fact]
    public void A_single_result_is_a_complete_upload_of_one_station()
    {
        var upload = Read<Cost>(Single, Origin, "aa-batch=charge:2025-11-04T03:00:00Z")!;
        upload.Stations.ShouldHaveSingleItem().Result.ShouldBe(new Cost("S1", 45));
        (upload.BatchId, upload.Revision, upload.IsComplete, upload.IsRecomputed).ShouldBe((null, 3, true, true));
        upload.Window.ShouldBe(new EventSpan(1762225200000, 1762226100000, 3));
    }

    [Theory]
    [InlineData("\"amount\": null", "is missing (null)")]
    [InlineData("\"amount\": \"high\"", "is \"high\", which does not fit decimal. Change the type of the property.")]
    [InlineData("\"amout\": 2", "did you mean \"amout\"")]
    public void A_result_that_does_not_fit_names_its_offset_its_station_and_the_property(string field, string problem)
    {
        var wrong = Should.Throw<UploadFormatException>(() => Read<Cost>(Revision.Replace("\"amount\": 2", field), Origin));
        (wrong.Partition, wrong.Offset, wrong.Property).ShouldBe((2, 41, "Cost.Amount"));
        wrong.Message.ShouldStartWith("Cannot read the upload at offset 41 of OUT[2]: Cost.Amount of station S4 ");
        wrong.Message.ShouldContain(problem);
    }

    [Fact]
    public void A_type_that_no_result_can_fit_is_refused_at_once() =>
        Should.Throw<InvalidOperationException>(() => new UploadBinder<int>(warnings.Add)).Message.ShouldContain("Use a record");

    [Fact]
    public void An_exception_of_the_type_names_the_offset_too()
    {
        var wrong = Should.Throw<UploadFormatException>(() => Read<Validated>(Revision, Origin));
        wrong.Offset.ShouldBe(41);
        wrong.InnerException.ShouldBeOfType<ArgumentOutOfRangeException>();
    }

    [Fact]
    public void A_misspelled_optional_property_causes_one_warning()
    {
        Read<Misspelled>(Revision, Origin)!.Stations.Count.ShouldBe(2);
        warnings.ShouldHaveSingleItem().ShouldContain("Amout has matched no field so far (did you mean \"amount\"?)");
    }

    [Fact]
    public void A_payload_never_passes_for_an_upload_without_results()
    {
        string[] headers = [Origin, "aa-batch=METERS:0:7", "aa-revision=2", "aa-complete=true"];
        const string Json = """{"stationId": "all", "amount": 3}""";
        Should.Throw<UploadFormatException>(() => Read<Cost>(Json, headers)).Message.ShouldContain("ReadPayloadsAsync");

        var payload = new UploadBinder<Cost>(warnings.Add).ReadPayload(RecordOf(Encoding.UTF8.GetBytes(Json), headers))!;
        (payload.Value, payload.BatchId, payload.Revision, payload.IsComplete).ShouldBe((new Cost("all", 3), "METERS:0:7", 2, true));
    }

    [Theory]
    [InlineData("""{"batch_id": "b", "module": "charge", "results": [{"station_id": "S1", "amount": 1}]}""")]
    [InlineData("""{"station_id": "S1", "module": "charge", "output": {"amount": 1}}""")]
    public void A_payload_that_resembles_an_upload_is_no_upload(string value) =>
        Should.Throw<UploadFormatException>(() => Read<Cost>(value, Origin, "aa-revision=2")).Message.ShouldContain("ReadPayloadsAsync");

    [Fact]
    public void A_single_result_has_the_same_metadata_as_a_whole_value()
    {
        var record = RecordOf(Encoding.UTF8.GetBytes(Single), [Origin, "aa-batch=charge:2025-11-04T03:00:00Z"]);
        var whole = new UploadBinder<JsonElement>(warnings.Add).ReadPayload(record)!;
        (whole.BatchId, whole.Revision, whole.IsComplete).ShouldBe((null, 3, true));
    }

    [Theory]
    [InlineData(Revision)]
    [InlineData(Single)]
    public void A_dictionary_has_only_the_entries_of_the_module(string value) =>
        Read<Dictionary<string, double>>(value, Origin)!.Stations[0].Result.Keys.ShouldBe(["amount"]);

    [Theory]
    [InlineData("")]
    [InlineData("not JSON")]
    [InlineData("[1]")]
    [InlineData("""{"module": "charge", "batch_id": "b", "stations": [{"station_id": "\ud800"}]}""")]
    public void Only_a_record_of_another_producer_can_be_skipped(string value)
    {
        Read<Cost>(value).ShouldBeNull();
        Should.Throw<UploadFormatException>(() => Read<Cost>(value, Origin));
    }

    [Fact]
    public void A_damaged_upload_is_read_or_reported_with_its_offset()
    {
        var random = TestSeed.Random(1);
        var binder = new UploadBinder<JsonElement>(warnings.Add);
        var reported = 0;
        for (var count = 0; count < TestSeed.Scaled(5_000); count++)
        {
            var value = Encoding.UTF8.GetBytes(count % 2 == 0 ? Revision : Single);
            value[random.Next(value.Length)] = count % 3 == 0 ? (byte)random.Next(256) : "\"0-e[]{}\\n,"u8[random.Next(11)];
            try
            {
                binder.ReadUpload(RecordOf(value, [Origin])).ShouldNotBeNull();
            }
            catch (UploadFormatException)
            {
                reported++;
            }
        }

        reported.ShouldBePositive();
    }

    private static GroupRecord RecordOf(byte[] value, string[] headers) => new(
        new TopicPartition("OUT", 2), 41, value,
        [.. headers.Select(header => header.Split('=')).Select(parts => new RecordHeader(parts[0], Encoding.UTF8.GetBytes(parts[1])))]);

    private Upload<T>? Read<T>(string value, params string[] headers) =>
        new UploadBinder<T>(warnings.Add).ReadUpload(RecordOf(Encoding.UTF8.GetBytes(value), headers));

    private sealed record Cost(string StationId, decimal Amount);

    private sealed record Misspelled(decimal? Amout);

    private sealed class Validated
    {
        public Validated(decimal amount) => ArgumentOutOfRangeException.ThrowIfGreaterThan(amount, 1);
    }
}
