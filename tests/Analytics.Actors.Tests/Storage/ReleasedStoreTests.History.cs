using System.IO.Compression;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.History.Feed;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Tests.Node.History.Journal;
using static Analytics.Actors.Tests.Storage.ReleasedStore;

namespace Analytics.Actors.Tests.Storage;

// Checks the result history. The modules "count" and "load_prediction" of the release kept one.
public sealed partial class ReleasedStoreTests
{
    [Theory]
    [MemberData(nameof(WithTelemetry))]
    public async Task Queries_return_every_result_of_its_history(string name)
    {
        using var released = new ReleasedStore(name, server);
        using var database = released.OpenJournal();
        var journal = JournalOf(released, database);
        var stored = await StoredResultsAsync(database);
        stored.Select(result => result.Module).Distinct().ShouldBe(["count", "load_prediction"], ignoreOrder: true);
        await journal.PrepareAsync(default);
        (await journal.SweepAsync(default)).ShouldBe(0);

        foreach (var station in stored.GroupBy(result => result.Station))
        {
            var expected = station.GroupBy(result => (result.Module, result.TimeMs, result.Id)).Select(revisions => revisions.MaxBy(one => one.Revision)!);
            var page = await journal.ReadAsync(new HistoryQuery(station.Key, null, null, null, 10_000), default);
            page.Entries.Select(entry => Line(entry.Module, entry.TimeMs, entry.BatchId, entry.Revision, entry.Version, entry.ForecastStartMs, entry.Result.ToArray()))
                .ShouldBe(expected.Select(Describe), ignoreOrder: true);
        }

        (await HistoryReadingsAsync(journal)).ShouldBe(Enumerable.Range(1, ReadingsIn(name)));

        var offsets = await database.QueryAsync(
            "SELECT topic, partition_number, next_offset, topic_id FROM history_offsets", [], row => Line(row[0], row[1], row[2], row[3]), default);
        offsets.ShouldNotBeEmpty();
        (await new FeedOffsets(database).LoadAsync(default)).Select(read => Line(read.Key.Topic, read.Key.Partition, read.Value.Next, read.Value.TopicId))
            .ShouldBe(offsets, ignoreOrder: true);

        static string Describe(ResultData result) => Line(
            result.Module, result.TimeMs, result.BatchId, result.Revision, result.Version, result.HasForecastStartMs ? result.ForecastStartMs : null,
            result.Json.ToByteArray());
    }

    [Theory, Trait("Tier", "Gate")]
    [MemberData(nameof(WithTelemetry))]
    public async Task Its_history_takes_new_results_and_ignores_repeated_ones(string name)
    {
        const string Output = "MODULE-OUTPUT-COUNT";
        using var released = new ReleasedStore(name, server);
        using var database = released.OpenJournal();
        var journal = JournalOf(released, database);
        var repeated = (await StoredResultsAsync(database)).Where(result => result.Module == "count").Select(result => new StationResult
        {
            Station = result.Station, Module = result.Module, TimeMs = result.TimeMs, UploadedMs = result.UploadedMs, Json = result.Json.Memory,
            BatchId = result.BatchId, Origin = result.Origin,
        });
        var node = ContinueTelemetry(released, name);
        var added = node.Logs(Output)
            .SelectMany(upload => UploadParser.Parse(new LogRecord(new TopicPartition(Output, 0), 0, upload.TimestampMs, upload.Value, Origin: upload.Origin))!)
            .ToList();
        node.Close();

        (await journal.Writer.StoreAsync([.. repeated, .. added], CancellationToken.None)).ShouldBe(6 - ReadingsIn(name));
        (await HistoryReadingsAsync(journal)).ShouldBe([1, 2, 3, 4, 5, 6]);
    }

    // The clock stands at the end of the release's run, so that no result expires.
    private static HistoryJournal JournalOf(ReleasedStore released, JournalDatabase database)
    {
        var retention = PipelineOf(released).Modules.Values.Where(module => module.HistoryMs is not null)
            .ToDictionary(module => module.Name, module => module.HistoryMs!.Value);
        return new HistoryJournal(database, () => retention, new JournalExamples { NowMs = RestartMs(released) });
    }

    private static Task<List<ResultData>> StoredResultsAsync(JournalDatabase database) =>
        database.QueryAsync("SELECT manifest, message FROM history_journal", [], row => DecodeResult((string)row[0], (byte[])row[1]), default);

    // The format is decoded here, so that the test does not depend on the serializer that it checks.
    private static ResultData DecodeResult(string manifest, byte[] message)
    {
        if (manifest != "result.v2") return ResultData.Parser.ParseFrom(message);
        using var stream = new BrotliStream(new MemoryStream(CompressedData.Parser.ParseFrom(message).Brotli.ToByteArray()), CompressionMode.Decompress);
        return ResultData.Parser.ParseFrom(stream);
    }

    private static async Task<IEnumerable<int>> HistoryReadingsAsync(HistoryJournal journal)
    {
        var page = await journal.ReadAsync(new HistoryQuery("M1", "count", null, null, 100), default);
        return page.Entries.Select(entry => (int)JsonNode.Parse(entry.Result.Span)!["readings"]!);
    }
}
