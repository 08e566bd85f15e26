using System.Text.Json;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Node.Http.Stations;
using static Analytics.Actors.Tests.Node.History.Journal.JournalExamples;

namespace Analytics.Actors.Tests.Node.History.Journal;

/// <summary>
/// Tests the writer, queries and retention on a real database.
/// </summary>
public abstract class HistoryJournalConformance : IAsyncLifetime
{
    private readonly JournalExamples clock = new();
    private readonly Dictionary<string, long> retention = new() { ["load"] = 90 * Day, ["fee"] = 2 * Day };
    private JournalDatabase database = null!;
    private HistoryJournal journal = null!;

    /// <summary>The provider name and connection string that a reader of the journal configures.</summary>
    protected abstract (string Provider, string ConnectionString) Reader { get; }

    private protected abstract StoreOptions Store { get; }

    public async Task InitializeAsync()
    {
        database = JournalDatabase.BesideStore(Store, Waiting.Timeout);
        journal = new HistoryJournal(database, () => retention, clock);
        // Several nodes start together.
        await Task.WhenAll(
            Enumerable.Range(0, 4).Select(_ => JournalDatabase.BesideStore(Store, Waiting.Timeout).PrepareAsync(CancellationToken.None)));
    }

    public virtual Task DisposeAsync()
    {
        database.Dispose();
        return Task.CompletedTask;
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Each_result_is_stored_once_in_any_order_of_delivery()
    {
        var random = new Random(43);
        var results = Enumerable.Range(0, 30).Select(hours => clock.Result(hours * Hour, hours)).ToList();
        StationResult[] deliveries =
            [.. results, .. results, .. results.Select(result => result with { Origin = "restored.0.0.1", UploadedMs = clock.NowMs })];
        random.Shuffle(deliveries);
        var stored = 0;
        foreach (var chunk in deliveries.Chunk(4)) stored += await StoreAsync(chunk);

        (stored, await RowsAsync()).ShouldBe((30, 30));
        (await ValuesAsync()).ShouldBe(Enumerable.Range(0, 30).Reverse());
    }

    [Fact]
    public async Task Stations_that_share_a_lookup_get_only_their_own_results()
    {
        var stations = Enumerable.Range(0, 250).ToList();
        await StoreAsync([.. stations.Where(int.IsEvenInteger).SelectMany(ResultsOf)]);

        (await StoreAsync([.. stations.SelectMany(ResultsOf)])).ShouldBe(250);

        (await ValuesAsync("S7")).ShouldBe([7, 7]);

        StationResult[] ResultsOf(int number) =>
        [
            clock.Result(Hour, number, $"S{number}") with { BatchId = "POWER:2025-11-13T02:00:00Z", Json = LongValue(number) },
            clock.Result(2 * Hour, number, $"S{number}"),
        ];
    }

    [Fact]
    public async Task An_unreadable_event_is_reported()
    {
        await StoreAsync(clock.Result(Hour, 1));
        await database.QueryAsync("UPDATE history_journal SET manifest = 'result.v9'", [], _ => 0, CancellationToken.None);

        (await Should.ThrowAsync<HistoryUnavailableException>(() => StoreAsync(clock.Result(Hour, 1)))).Message.ShouldContain("result.v9");
    }

    [Fact]
    public async Task A_higher_revision_takes_the_place_of_a_lower_one()
    {
        var batch = clock.Result(5 * Hour, 1);
        var window = clock.Result(4 * Hour, 2) with { BatchId = null, WindowStart = "2025-11-04T03:00:00Z" };
        var windowBatch = clock.Result(3 * Hour, 3) with { BatchId = "ORDERS:2025-11-13T02:13:00Z" };
        var numbered = clock.Result(2 * Hour, 4) with { BatchId = "OCPP:S1:17" };
        await StoreAsync(batch, window, windowBatch, numbered);
        (await StoreAsync(
            Recomputed(batch, 11),
            window with { Revision = 2, TimeMs = clock.NowMs, Json = Value(12) },
            windowBatch with { Revision = 3, TimeMs = clock.NowMs, Json = Value(13) },
            Recomputed(numbered, 14) with { BatchId = $"OCPP:S1:recomputed-{numbered.TimeMs}-1" })).ShouldBe(4);
        (await StoreAsync(batch, window with { TimeMs = clock.NowMs }, windowBatch with { Revision = 2 }, numbered)).ShouldBe(0);

        (await ValuesAsync()).ShouldBe([11, 12, 13, 14]);
        (await ValuesAsync(untilMs: clock.NowMs - Hour)).ShouldBe([11, 12, 13, 14]);
        var first = (await journal.ReadAsync(new HistoryQuery("S1", "load", null, null, 10), CancellationToken.None)).Entries[0];
        (first.Revision, first.IsRecomputed, first.BatchId, first.TimeMs).ShouldBe((1_000_001, true, batch.BatchId, batch.TimeMs));
    }

    [Fact]
    public async Task Different_results_stay_apart_if_they_share_a_time_or_a_batch_id()
    {
        var first = clock.Result(2 * Hour, 1);
        await StoreAsync(
            first, first with { BatchId = "METERS:1:7", Json = Value(2) }, clock.Result(Hour, 3) with { BatchId = first.BatchId });
        (await ValuesAsync()).ShouldBe([1, 2, 3]);
    }

    [Fact]
    public async Task Single_results_of_one_millisecond_are_kept_and_their_repetitions_are_not()
    {
        var first = clock.Result(Hour, 1) with { BatchId = null, Origin = "store1.0.0.1" };
        var second = first with { Origin = "store1.0.0.2" };
        (await StoreAsync(first, second, first)).ShouldBe(2);
        var reprocessed = first with { Origin = "store1.0.0.9", UploadedMs = clock.NowMs };
        (await StoreAsync(second, reprocessed, first with { Origin = "restored.0.0.1", Json = Value(5) })).ShouldBe(0);

        (await StoreAsync(Recomputed(second, 2) with { ResultId = $"{second.TimeMs}-2" })).ShouldBe(1);
        (await ValuesAsync()).ShouldBe([1, 2]);
    }

    [Fact]
    public async Task A_numbered_batch_that_is_repeated_under_another_number_is_stored_once()
    {
        var first = clock.Result(Hour, 1) with { BatchId = "OCPP:S1:17", Origin = "store1.0.0.1" };
        (await StoreAsync(first, first with { BatchId = "OCPP:S1:19", Origin = "store1.0.0.2" })).ShouldBe(2);
        var reprocessed = first with { BatchId = "OCPP:S1:80", Origin = "store1.0.0.9", UploadedMs = clock.NowMs };
        (await StoreAsync(reprocessed, first with { BatchId = "OCPP:S1:21", Origin = "restored.0.0.1", Json = Value(5) })).ShouldBe(0);

        (await StoreAsync(reprocessed with { BatchId = "OCPP:S1:82", Origin = "store1.0.0.10", Json = Value(2) })).ShouldBe(1);
        (await ValuesAsync()).ShouldBe([1, 1, 2]);
    }

    [Fact]
    public async Task Two_feeders_store_each_result_once()
    {
        StationResult[] results = [.. Enumerable.Range(0, 2_000).Select(number => clock.Result(Hour, number, $"S{number}"))];

        (await Task.WhenAll(StoreAsync(results), StoreAsync(results))).Order().ShouldBe([0, 2_000]);

        (await RowsAsync()).ShouldBe(2_000);
    }

    [Fact]
    public async Task A_query_selects_by_module_and_time_and_returns_the_newest_results()
    {
        var results = Enumerable.Range(1, 2_000).Select(hours => clock.Result(hours * Hour, hours)).ToArray();
        await StoreAsync([.. results, clock.Result(Hour + 1, -1, module: "fee")]);
        await StoreAsync([.. Enumerable.Range(2, 40).Select(revision => results[0] with { Revision = revision })]);

        (await ValuesAsync(limit: 3)).ShouldBe([2, -1, 1]);
        (await ValuesAsync(module: "load", limit: 3)).ShouldBe([3, 2, 1]);
        (await ValuesAsync(sinceMs: clock.NowMs - (5 * Hour), untilMs: clock.NowMs - (3 * Hour))).ShouldBe([5, 4]);
        (await ValuesAsync(sinceMs: long.MinValue, untilMs: long.MaxValue, limit: int.MaxValue)).Count.ShouldBe(2_001);
        (await ValuesAsync(station: "S2")).ShouldBeEmpty();
        foreach (var (limit, hasOlder) in new[] { (1_999, true), (2_000, false) })
            (await journal.ReadAsync(
                new HistoryQuery("S1", "load", null, null, limit), CancellationToken.None)).HasOlder.ShouldBe(hasOlder);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    public async Task Large_results_end_a_page_early_and_the_pages_contain_each_result_once(int bytesMax)
    {
        var results = Enumerable.Range(1, 60)
            .Select(value => clock.Result(
                value / 2 * Hour, value, module: value % 7 == 0 ? "fee" : "load") with { BatchId = $"METERS:0:{value}" }).ToArray();
        await StoreAsync(results);
        await StoreAsync([.. results.Take(20).Select(result => result with { Revision = 2 })]);

        var limited = new JournalPages(new HistoryJournal(database, () => retention, clock) { PageBytesMax = bytesMax });
        List<int> values = [];
        HistoryCursor? before = null;
        do
        {
            (var entries, before) = await HistoryCursor.ReadPageAsync(
                limited, new HistoryQuery("S1", null, null, null, 100), before, CancellationToken.None);
            entries.Count.ShouldBeInRange(1, 20);
            values.InsertRange(0, entries.Select(entry => ValueOf(entry.Result)));
        }
        while (before is not null);
        values.Count.ShouldBe(60);
        values.ShouldBe(await ValuesAsync());
    }

    [Fact]
    public async Task Retention_applies_per_module_and_leaves_no_row_of_a_silent_station()
    {
        await StoreAsync(
            clock.Result(Day, 1, module: "fee"), clock.Result(Hour, 2), clock.Result(89 * Day, 3), clock.Result(2, 4, module: "fee"));
        (await StoreAsync(clock.Result(91 * Day, 5))).ShouldBe(0);
        (await journal.SweepAsync(CancellationToken.None)).ShouldBe(0);

        clock.NowMs += Day + Hour;
        (await ValuesAsync()).ShouldBe([2, 4]);
        (await journal.SweepAsync(CancellationToken.None)).ShouldBe(2);
        (await ValuesAsync()).ShouldBe([2, 4]);

        retention["load"] = Day;
        (await ValuesAsync()).ShouldBe([4]);
        clock.NowMs += Day;
        await journal.SweepAsync(CancellationToken.None);
        (await RowsAsync()).ShouldBe(0);
        await StoreAsync(clock.Result(0, 6));
        (await ValuesAsync()).ShouldBe([6]);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task The_sweep_reaches_all_stations_and_deletes_the_modules_that_lost_their_history()
    {
        string[] modules = ["a", "load-2", "load_2", "z", "load"];
        await StoreAsync([.. Enumerable.Range(0, 450).SelectMany(station => modules.Select(module => clock.Result(0, 1, $"S{station}", module)))]);
        (await ValuesAsync()).ShouldBe([1]);
        (await journal.SweepAsync(CancellationToken.None)).ShouldBe(0, "another node may already run a pipeline that has these modules");

        clock.NowMs += 2 * Hour;
        (await journal.SweepAsync(CancellationToken.None)).ShouldBe(4 * 450);
        (await ValuesAsync()).ShouldBe([1]);
    }

    [Fact]
    public async Task Forgetting_deletes_the_results_and_rejects_earlier_uploads()
    {
        await StoreAsync(clock.Result(3 * Hour, 1), clock.Result(3 * Hour, 2, module: "fee"));
        await StoreAsync(clock.Result(3 * Hour, 3, "S2"));
        await journal.Writer.ForgetAsync("S1", clock.NowMs - Hour, CancellationToken.None);
        (await StoreAsync(clock.Result(2 * Hour, 4))).ShouldBe(0);
        await journal.Writer.ForgetAsync("S1", clock.NowMs - Day, CancellationToken.None);
        (await RowsAsync()).ShouldBe(2, "the result of S2 and one forget event remain");

        (await StoreAsync(clock.Result(3 * Hour, 1), clock.Result(2 * Hour, 4, module: "new"), clock.Result(0, 5))).ShouldBe(1);
        (await ValuesAsync()).ShouldBe([5]);
        (await ValuesAsync(station: "S2")).ShouldBe([3]);

        clock.NowMs += 98 * Day;
        await journal.SweepAsync(CancellationToken.None);
        (await RowsAsync()).ShouldBe(0);
    }

    [Fact]
    public async Task Unusual_station_ids_and_long_module_names_are_stored()
    {
        var module = new string('m', 200);
        retention[module] = Day;
        string[] stations = ["", "a'b\"c\\d;--%_", "站 点/🔌", "a\0b", new string('x', 5_000), new string('x', 5_001), "@p0 :p1 $1 ?\n"];
        foreach (var (value, station) in stations.Index())
        {
            await StoreAsync(clock.Result(2, value, station, module) with { BatchId = "T:2025-11-13T02:13:00Z" });
            await StoreAsync(clock.Result(1, value, station, module), clock.Result(0, value, station, module));
        }

        foreach (var (value, station) in stations.Index()) (await ValuesAsync(station)).ShouldBe([value, value, value]);
    }

    [Fact]
    public async Task A_missing_table_is_reported_and_the_journal_resumes_after_it_is_prepared_again()
    {
        await StoreAsync(clock.Result(Hour, 1));
        await database.QueryAsync("DROP TABLE history_journal", [], _ => 0, CancellationToken.None);
        await Should.ThrowAsync<HistoryUnavailableException>(() => StoreAsync(clock.Result(0, 2)));
        (await Should.ThrowAsync<HistoryUnavailableException>(() => ValuesAsync())).Message.ShouldContain("history_journal");

        await journal.PrepareAsync(CancellationToken.None);
        await StoreAsync(clock.Result(0, 2));
        (await ValuesAsync()).ShouldBe([2]);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Another_actor_system_reads_the_events_with_Akka_Persistence_Query()
    {
        await StoreAsync(clock.Result(89 * Day, 0), clock.Result(2 * Hour, 1) with { Json = LongValue(1) });
        await StoreAsync(clock.Result(Hour, 2, module: "fee"));
        await StoreAsync(clock.Result(Hour, 3, "S2"));
        clock.NowMs += Day + Hour;
        (await journal.SweepAsync(CancellationToken.None)).ShouldBe(1);

        // This is the configuration that the manual shows.
        var reader = TestActorSystem.Create("reader", $$"""
            akka.actor.serializers.analytics-history = "Analytics.Actors.Node.History.Journal.HistorySerializer, Analytics.Actors.Node"
            history-journal {
              provider-name = "{{Reader.Provider}}"
              connection-string = "{{Reader.ConnectionString}}"
              default.journal.table-name = history_journal
              class = "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql"
              auto-initialize = false
              tag-write-mode = Csv
            }
            history {
              provider-name = "{{Reader.Provider}}"
              connection-string = "{{Reader.ConnectionString}}"
              default.journal.table-name = history_journal
              class = "Akka.Persistence.Sql.Query.SqlReadJournalProvider, Akka.Persistence.Sql"
              write-plugin = history-journal
              tag-read-mode = Csv
            }
            """);
        try
        {
            var history = PersistenceQuery.Get(reader).ReadJournalFor<ICurrentEventsByPersistenceIdQuery>("history");
            (await ReadAsync(history.CurrentEventsByPersistenceId("station-S1", 0, long.MaxValue))).ShouldBe([("load", 1), ("fee", 2)]);
            (await ReadAsync(((ICurrentEventsByTagQuery)history).CurrentEventsByTag("fee", Offset.NoOffset()))).ShouldBe([("fee", 2)]);
        }
        finally
        {
            await reader.Terminate();
        }

        async Task<IEnumerable<(string, int)>> ReadAsync(Source<EventEnvelope, Akka.NotUsed> events) =>
            (await events.RunWith(Sink.Seq<EventEnvelope>(), reader.Materializer()).EventuallyAsync())
            .Select(envelope => (StationResult)envelope.Event).Select(result => (result.Module, ValueOf(result.Json)));
    }

    [Fact]
    public async Task The_statements_do_not_grow_with_the_fleet()
    {
        var before = database.Statements;

        (await StoreAsync([.. Enumerable.Range(0, 5_000).Select(number => clock.Result(Hour, number, $"S{number}"))])).ShouldBe(5_000);

        (database.Statements - before).ShouldBe(2);
    }

    private static StationResult Recomputed(StationResult result, int value) =>
        result with { Revision = 1_000_001, IsRecomputed = true, Origin = "run.0.0.1", Json = Value(value) };

    private static int ValueOf(ReadOnlyMemory<byte> json) => JsonElement.Parse(json.Span).GetProperty("kw").GetInt32();

    private Task<int> StoreAsync(params StationResult[] results) => journal.Writer.StoreAsync(results, CancellationToken.None);

    private async Task<int> RowsAsync() =>
        (await database.QueryAsync("SELECT count(*) FROM history_journal", [], row => (int)row.GetInt64(0), CancellationToken.None))[0];

    private async Task<List<int>> ValuesAsync(string station = "S1", string? module = null, long? sinceMs = null, long? untilMs = null, int limit = 100) =>
    [
        .. (await journal.ReadAsync(new HistoryQuery(station, module, sinceMs, untilMs, limit), CancellationToken.None)).Entries
            .Select(entry => ValueOf(entry.Result)),
    ];

    private sealed class JournalPages(HistoryJournal journal) : IResultHistory
    {
        public Task<HistoryPage> ReadAsync(HistoryQuery query, CancellationToken cancellation) => journal.ReadAsync(query, cancellation);

        public Task ForgetAsync(string station, CancellationToken cancellation) => throw new NotSupportedException();
    }
}
