using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests;
using Analytics.Actors.Tests.Core.Modules;
using Analytics.Actors.Tests.Workshop.Replay;
using Analytics.Actors.Workshop.Replay;

namespace Analytics.Actors.Integration;

/// <summary>
/// Replays sixty days of the Melbourne stations through a complete node, with a restart in the middle of the push of day 30. Every window and upload
/// is compared with values computed from the files without the code under test.
/// </summary>
[Trait(Suite.Trait, Suite.Properties)]
public class MelbourneTests
{
    private const string Realtime = "SCHEDULE-STATION-REALTIME-DATA";
    private const string Price = "SCHEDULE-CAR-PRICE";
    private const string LoadTopic = "MODULE-OUTPUT-LOAD_PREDICTION";
    private const string EvaluationTopic = "MODULE-OUTPUT-EVALUATION_MODEL";
    private const string GuidanceTopic = "MODULE-OUTPUT-STATION_GUIDANCE";
    private const int Days = 60;
    private const int RestartDay = 30;
    private static readonly TimeSpan StepLimit = Waiting.Timeout;

    [SharedDataFact]
    public async Task Sixty_days_of_data_produce_the_windows_and_uploads_computed_from_the_files()
    {
        var oracle = new MelbourneOracle(SharedData.Path("data"));
        await using var run = await MelbourneRun.StartAsync();
        foreach (var day in ReadDays())
        {
            await run.DayAsync(day.Key, [.. day.Where(record => record.Topic != Realtime)], [.. day.Where(record => record.Topic == Realtime)]);
        }

        await CheckWindowsAsync(run.Node, oracle);
        CheckUploads(run, oracle);
    }

    private static IEnumerable<IGrouping<int, ReplayRecord>> ReadDays()
    {
        var begin = new DateTime(2023, 4, 1);
        // The last push happens at the last midnight.
        var options = new ReplayOptions { HoursBetweenPushes = 24, From = begin, To = begin.AddDays(Days).AddHours(1) };
        var beginMs = options.TimeZone.ToUtcMs((begin.Ticks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMillisecond);
        return ReplayData.Read(SharedData.Path("data"), options)
            .GroupBy(record => (int)((record.TimestampMs - beginMs) / TimeSpan.FromDays(1).TotalMilliseconds));
    }

    private static async Task CheckWindowsAsync(TestNode node, MelbourneOracle oracle)
    {
        var windows = await node.AskAsync(core => core.Running.SelectMany(shard => shard.Stations.Values).ToDictionary(
            station => station.Id,
            station => (SendTime: Read<string>(station.Windows.All[Realtime], "sendTime"),
                Power: Read<double>(station.Windows.All[Realtime], "outputPowerPerStationAvg"))));
        windows.Keys.ShouldBe(MelbourneOracle.Stations.Select(id => "mel-" + id), ignoreOrder: true);
        foreach (var id in MelbourneOracle.Stations)
        {
            var expected = oracle.Window(id, Days);
            var (sendTime, power) = windows["mel-" + id];
            sendTime.ShouldBe(expected.SendTime, $"times of mel-{id}");
            power.ShouldBe(expected.OutputPowerPerStationAvg.Select(text => double.Parse(text, CultureInfo.InvariantCulture)), $"powers of mel-{id}");
        }
    }

    private static T[] Read<T>(TopicWindow window, string field) => JsonSerializer.Deserialize<T[]>(window.Shape()!.GetJson(field).Span)!;

    private static void CheckUploads(MelbourneRun run, MelbourneOracle oracle)
    {
        var records = run.Reader.Records;
        records.Where(record => record.Topic == MelbourneRun.DeadLetters).ShouldBeEmpty();
        var uploads = records.Select(MelbourneUpload.Read).ToList();
        uploads.Select(upload => $"{upload.Topic}:{upload.Origin}").ShouldBeUnique();

        // Prices open batches only after the first grid has arrived. Parameters also arrive before that grid.
        var sources = run.Sent.Where(sent => sent.Record.Topic == Realtime || (sent.Record.Topic == Price && sent.Day >= 2))
            .ToDictionary(sent => sent.Record.BatchId);
        List<(string, string)> expected =
        [
            .. sources.Values.Where(sent => sent.Record.Topic == Realtime).Select(sent => (LoadTopic, sent.Record.BatchId)),
            .. sources.Values.Select(sent => (EvaluationTopic, sent.Record.BatchId)),
            .. sources.Values.Select(sent => (GuidanceTopic, sent.Record.BatchId)),
        ];
        uploads.Select(upload => (upload.Topic, upload.BatchId)).ShouldBe(expected, ignoreOrder: true);

        var capacities = oracle.GridCapacities();
        Dictionary<string, ReadOnlyMemory<byte>> states = [];
        foreach (var upload in uploads.OrderBy(upload => sources[upload.BatchId].Day))
        {
            var stations = sources[upload.BatchId].Stations;
            upload.Stations.Keys.ShouldBe(stations, ignoreOrder: true, upload.BatchId);
            upload.ExpectedCount.ShouldBe(stations.Count, upload.BatchId);
            upload.Revision.ShouldBe(1, upload.BatchId);
            if (upload.Topic == GuidanceTopic) CheckGuidance(upload);
            else if (upload.Topic == LoadTopic) CheckLoad(upload, sources[upload.BatchId].Day, oracle, capacities, states);
            else CheckEvaluation(upload, sources[upload.BatchId], oracle);
        }

        uploads.Count(upload => upload.Topic == LoadTopic).ShouldBeGreaterThanOrEqualTo(Days);
    }

    private static void CheckEvaluation(MelbourneUpload upload, SentRecord source, MelbourneOracle oracle)
    {
        // A day's prices arrive before its push, so they are combined with the previous day's grid.
        var windowDays = source.Record.Topic == Price ? source.Day - 1 : source.Day;
        foreach (var (station, result) in upload.Stations)
        {
            var expected = oracle.Evaluation(station["mel-".Length..], windowDays);
            var where = $"{upload.BatchId}, {station}, day {source.Day}";
            result.GetProperty("energyKwh").GetDouble().ShouldBe(expected.EnergyKwh, 1e-5, where);
            result.GetProperty("averagePowerKw").GetDouble().ShouldBe(expected.AveragePowerKw, 1e-5, where);
            result.GetProperty("peakPowerKw").GetDouble().ShouldBe(expected.PeakPowerKw, 1e-5, where);
            if (expected.PeakToAverageRatio is { } ratio) result.GetProperty("peakToAverageRatio").GetDouble().ShouldBe(ratio, 1e-5, where);
            else result.GetProperty("peakToAverageRatio").ValueKind.ShouldBe(JsonValueKind.Null, where);
            if (expected.Revenue is { } revenue) result.GetProperty("revenue").GetDouble().ShouldBe(revenue, 1e-4, where);
        }
    }

    // The module keeps earlier days in its private state, which must also survive the restart.
    private static void CheckLoad(
        MelbourneUpload upload, int day, MelbourneOracle oracle, IReadOnlyDictionary<string, double> capacities, Dictionary<string, ReadOnlyMemory<byte>> states)
    {
        var calendar = MelbourneOracle.Calendar(day);
        foreach (var (station, result) in upload.Stations)
        {
            var id = station["mel-".Length..];
            var window = oracle.Window(id, day);
            var measured = window.OutputPowerPerStationAvg.Select((kw, hour) => hour < 168 - (24 * day) ? "null" : kw);
            var input = JsonInput.Of($$"""
                {"gridCapacity": {{JsonSerializer.Serialize(capacities[id])}},
                 "sendTime": {{JsonSerializer.Serialize(window.SendTime)}}, "outputPowerPerStationAvg": [{{string.Join(',', measured)}}],
                 "date": {{JsonSerializer.Serialize(calendar.Select(date => date.Date))}},
                 "isHoliday": {{JsonSerializer.Serialize(calendar.Select(date => date.IsHoliday ? 1 : 0))}},
                 "isWeekend": {{JsonSerializer.Serialize(calendar.Select(date => date.IsWeekend ? 1 : 0))}}}
                """, states.GetValueOrDefault(id));
            var returned = new LoadPrediction().Call(input, CancellationToken.None);
            states[id] = returned.State;
            var expected = returned.Element()!.Value;
            var given = result.EnumerateObject().Where(field => field.Name != "station_id")
                .ToDictionary(field => field.Name, field => field.Value.GetRawText());
            given.ShouldBe(expected.EnumerateObject().ToDictionary(field => field.Name, field => field.Value.GetRawText()),
                $"{upload.BatchId}, {station}, day {day}");
        }
    }

    private static void CheckGuidance(MelbourneUpload upload)
    {
        foreach (var (station, result) in upload.Stations) result.GetProperty("score").GetDouble().ShouldBeInRange(0, 100, $"{upload.BatchId}, {station}");
    }

    /// <summary>A sent record, the day on which it was sent, and the stations that it names.</summary>
    private sealed record SentRecord(Acknowledged Record, int Day, IReadOnlyList<string> Stations);

    /// <summary>An upload as parsed by the test.</summary>
    private sealed record MelbourneUpload(
        string Topic, string Origin, string BatchId, int ExpectedCount, int Revision, IReadOnlyDictionary<string, JsonElement> Stations)
    {
        public static MelbourneUpload Read(ReadRecord record)
        {
            var json = JsonDocument.Parse(record.Value).RootElement;
            json.GetProperty("failed").GetArrayLength().ShouldBe(0);
            json.GetProperty("missing").GetArrayLength().ShouldBe(0);
            var stations = json.GetProperty("stations").EnumerateArray().ToList();
            json.GetProperty("station_count").GetInt32().ShouldBe(stations.Count);
            // A station that appeared twice in the upload would throw here.
            return new MelbourneUpload(
                record.Topic, record.Origin.ShouldNotBeNull(), json.GetProperty("batch_id").GetString()!, json.GetProperty("expected_count").GetInt32(),
                json.GetProperty("revision").GetInt32(), stations.ToDictionary(station => station.GetProperty("station_id").GetString()!));
        }
    }

    /// <summary>
    /// Holds the broker, the node and the sent records. Each step waits until all records are applied and nothing is pending, and advances the clock
    /// past timers. This makes every module input deterministic.
    /// </summary>
    private sealed class MelbourneRun : IAsyncDisposable
    {
        public const string DeadLetters = TestNode.Group + ".dead-letters";

        private readonly EmbeddedBroker broker;
        private readonly TestFolder folder = new();
        private readonly SourceProducer producer;
        private readonly EventClock clock = new(new DateTimeOffset(2023, 4, 1, 0, 0, 0, TimeSpan.FromHours(8)));
        private readonly Dictionary<string, long> events = new(StringComparer.Ordinal);
        private readonly Dictionary<string, int> uploads = new(StringComparer.Ordinal) { [LoadTopic] = 0, [EvaluationTopic] = 0, [GuidanceTopic] = 0 };

        private MelbourneRun()
        {
            broker = TestNode.StartBroker(TestNode.DefaultPipeline());
            producer = new SourceProducer(broker.BootstrapServers, TestNode.Partitions);
        }

        public TestNode Node { get; private set; } = null!;
        public TopicReader Reader { get; private set; } = null!;
        public List<SentRecord> Sent { get; } = [];

        public static async Task<MelbourneRun> StartAsync()
        {
            var run = new MelbourneRun();
            try
            {
                var topics = TestNode.OutputTopics(TestNode.DefaultPipeline()).Append(DeadLetters).ToDictionary(topic => topic, _ => TestNode.Partitions);
                run.Reader = await TopicReader.StartAsync(run.broker.BootstrapServers, topics);
                run.Node = await run.StartNodeAsync();
                return run;
            }
            catch
            {
                await run.DisposeAsync();
                throw;
            }
        }

        /// <summary>Sends what a platform publishes at midnight, waits until every shard has applied it, and then sends the grid pushes.</summary>
        public async Task DayAsync(int day, IReadOnlyList<ReplayRecord> published, IReadOnlyList<ReplayRecord> pushes)
        {
            clock.MoveTo(DateTimeOffset.FromUnixTimeMilliseconds(published[0].TimestampMs));
            foreach (var record in published) await SendAsync(day, record);
            await SettleAsync($"what was published on day {day}");
            foreach (var record in pushes) await SendAsync(day, record);
            if (day == RestartDay)
            {
                // The node stops with work in every stage: in the log, routed, being called, or waiting for a checkpoint or an acknowledgement.
                (await Node.Host.StopAsync()).ShouldBeEmpty();
                await Node.DisposeAsync();
                Node = await StartNodeAsync();
            }

            await SettleAsync($"the push of day {day}");
        }

        private Task<TestNode> StartNodeAsync() =>
            TestNode.StartAsync(TestNode.Options(broker.BootstrapServers, folder.File("node.db")), TestNode.DefaultPipeline(), time: clock);

        private async Task SendAsync(int day, ReplayRecord record)
        {
            var acknowledged = await producer.SendAsync(record.Topic, record.Key, record.Value, record.TimestampMs);
            var sent = new SentRecord(acknowledged, day, StationsOf(record));
            Sent.Add(sent);
            var isGlobal = record.Topic == "SCHEDULE-ENVIRONMENT-CALENDAR";
            Expect(record.Topic, isGlobal ? TestNode.Shards : sent.Stations.Count);
            if (record.Topic == Realtime) uploads[LoadTopic]++;
            if (record.Topic != Realtime && (record.Topic != Price || day < 2)) return;
            uploads[EvaluationTopic]++;
            // The guidance module runs once, after all its dependencies.
            uploads[GuidanceTopic]++;
        }

        private void Expect(string topic, int count) => events[topic] = events.GetValueOrDefault(topic) + count;

        private async Task SettleAsync(string what)
        {
            Dictionary<string, long> applied = [];
            await Wait.UntilAsync(
                async () => events.All((applied = await Node.AppliedAsync()).Contains),
                StepLimit, () => $"{what} is applied: {Show(events)} expected, {Show(applied)} applied\n{string.Join('\n', Node.Log.Lines)}");

            // Inputs that are incomplete by design wait two seconds: guidance without a charging order, and parameters before the first push.
            var pending = 0;
            await Wait.UntilAsync(
                async () =>
                {
                    (var running, pending, var due) = await Node.AskAsync(core => (
                        core.Running.Sum(shard => shard.Calls.RunningCount + shard.Outputs.Outbox.Count),
                        core.Running.Sum(shard => shard.Stations.Values.Sum(station => station.Calls.Count)
                            + shard.Batches.Batches.Values.Count(batch => batch.IsOpen)),
                        core.Running.SelectMany(shard => shard.Stations.Values).Where(station => station.Calls.Count > 0).Max(station => station.NextDueMs)));
                    if (running == 0 && due is { } time) clock.MoveTo(DateTimeOffset.FromUnixTimeMilliseconds(time));
                    return running == 0 && pending == 0 && Reader.Count >= uploads.Values.Sum();
                },
                StepLimit,
                () => $"the uploads of {what}: {uploads.Values.Sum()} expected, {Reader.Count} read, {pending} calls and batches "
                    + $"owed\n{string.Join('\n', Node.Log.Lines)}");
            Reader.Count.ShouldBe(uploads.Values.Sum(), what);
        }

        private static string Show(Dictionary<string, long> counts) =>
            string.Join(", ", counts.OrderBy(count => count.Key, StringComparer.Ordinal).Select(count => $"{count.Key} {count.Value}"));

        private static IReadOnlyList<string> StationsOf(ReplayRecord record)
        {
            var json = JsonDocument.Parse(record.Value).RootElement;
            var items = json.ValueKind == JsonValueKind.Array ? json : json.EnumerateObject().First().Value;
            return [.. items.EnumerateArray().Where(item => item.TryGetProperty("stationId", out _)).Select(item => item.GetProperty("stationId").GetString()!)
                .Distinct()];
        }

        public async ValueTask DisposeAsync()
        {
            if (Node is not null) await Node.DisposeAsync();
            if (Reader is not null) await Reader.DisposeAsync();
            producer.Dispose();
            broker.Dispose();
            folder.Dispose();
        }
    }
}
