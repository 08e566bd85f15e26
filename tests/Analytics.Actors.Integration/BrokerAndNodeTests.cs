using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration;

/// <summary>
/// Runs the <c>broker</c> and <c>node</c> commands as processes. Records flow while a broker goes down and while the node is killed. Afterwards, the
/// database and the output topics must reflect every record exactly once.
/// </summary>
[Trait(Suite.Trait, Suite.Faults)]
public class BrokerAndNodeTests
{
    private const string Param = "SCHEDULE-STATION-PARAM";
    private const string Realtime = "SCHEDULE-STATION-REALTIME-DATA";
    private const string Price = "SCHEDULE-CAR-PRICE";
    private const int StationsPerRecord = 5;
    private const double PowerKw = 12.5;
    private const double FeePerKwh = 0.8;
    private static readonly TimeSpan ReadLimit = TimeSpan.FromSeconds(180);
    private static readonly string[] Stations = [.. Enumerable.Range(1, 40).Select(number => $"station-{number}")];

    [Fact]
    public async Task Nothing_is_lost_when_brokers_fail_and_the_node_is_killed_and_restarted()
    {
        await using var processes = await NodeProcesses.StartAsync();
        var sent = await WarmUpAsync(processes);

        await using (var flow = new Flow(processes, sent))
        {
            await flow.AtLeastAsync(50);
            var waited = 0;
            foreach (var broker in new[] { 1, 2, 3 })
            {
                await processes.BrokerDownAsync(broker);
                await flow.AtLeastAsync(flow.Count + 60);
                // Records wait for the partitions that this broker leads, if it leads any. Other records continue.
                waited += flow.Unacknowledged;
                await processes.BrokerUpAsync(broker);
                await flow.AllAcknowledgedAsync();
            }

            waited.ShouldBeGreaterThan(0);

            await flow.AtLeastAsync(flow.Count + 20);
            await processes.KillNodeAsync();
            await processes.StartNodeAsync();
            await flow.AtLeastAsync(flow.Count + 50);
        }

        sent.AddRange(await ResentAsync(processes, sent));
        await CheckUploadsAsync(processes, sent);
        (await processes.StopNodeAsync()).ShouldBe(0, processes.Node.State());
        await CheckDedupOffsetsAsync(processes.Database, sent);

        // Only prices are sent from here on, so the modules' grid data must come from the state that was stored before the stop.
        await processes.StartNodeAsync();
        foreach (var stations in Stations.Chunk(StationsPerRecord))
            sent.Add(await SentRecord.SendAsync(processes.Producer, Price, PriceJson(stations), stations));
        foreach (var result in (await UploadsOfAsync(processes, NodeProcesses.Evaluation,
            [.. sent.Where(record => record.Record.Topic == Price)])).Values.SelectMany(upload => upload.Stations.Values))
        {
            result.GetProperty("energyKwh").GetDouble().ShouldBe(168 * PowerKw, 1e-6);
            result.GetProperty("revenue").GetDouble().ShouldBe(168 * PowerKw * FeePerKwh, 1e-6);
        }

        (await processes.StopNodeAsync()).ShouldBe(0, processes.Node.State());
        await CheckDedupOffsetsAsync(processes.Database, sent);
    }

    // Gives every station its grid and both results that the guidance module requires.
    private static async Task<List<SentRecord>> WarmUpAsync(NodeProcesses processes)
    {
        List<SentRecord> sent = [new(await processes.SendCalendarAsync(), [], IsFlow: false)];
        foreach (var stations in Stations.Chunk(StationsPerRecord))
            sent.Add(await SentRecord.SendAsync(processes.Producer, Param, ParamJson(stations), stations));
        foreach (var stations in Stations.Chunk(StationsPerRecord))
            sent.Add(await SentRecord.SendAsync(processes.Producer, Realtime, RealtimeJson(stations), stations));
        await Wait.UntilAsync(
            () => !Stations.Except(Read(processes, NodeProcesses.Guidance).SelectMany(upload => upload.Stations.Keys)).Any(),
            ReadLimit, () => $"guidance for every station; the node {processes.Node.State()}");
        return sent;
    }

    /// <summary>
    /// Returns the records that are in the log without an acknowledgement. If a broker goes down before it acknowledges a write, the test's producer
    /// sends the record again, and the embedded broker does not deduplicate it. The node must then apply both copies.
    /// </summary>
    private static async Task<List<SentRecord>> ResentAsync(NodeProcesses processes, IReadOnlyList<SentRecord> sent)
    {
        var acknowledged = sent.Where(record => record.Record.Topic == Param).ToDictionary(record => (record.Record.Partition, record.Record.Offset));
        await using var log = await TopicReader.StartAsync(processes.Bootstrap, [KeyValuePair.Create(Param, NodeProcesses.Partitions)]);
        await Wait.UntilAsync(
            () => log.Records.Count(record => acknowledged.ContainsKey((record.Partition, record.Offset))) == acknowledged.Count,
            ReadLimit, () => $"{acknowledged.Count} acknowledged records of {Param}, {log.Count} read");
        return
        [
            .. from copy in log.Records
               where !acknowledged.ContainsKey((copy.Partition, copy.Offset))
               let original = acknowledged.Values.First(record => record.Record.Value.SequenceEqual(copy.Value))
               select original with { Record = original.Record with { Partition = copy.Partition, Offset = copy.Offset } },
        ];
    }

    /// <summary>Checks that each record of the flow produced one complete batch for each of the two modules and for the dependent guidance module.</summary>
    private static async Task CheckUploadsAsync(NodeProcesses processes, IReadOnlyList<SentRecord> sent)
    {
        var flowed = sent.Where(record => record.IsFlow).ToList();
        foreach (var topic in new[] { NodeProcesses.Load, NodeProcesses.Evaluation, NodeProcesses.Guidance }) await UploadsOfAsync(processes, topic, flowed);

        var records = processes.Reader.Records;
        records.Where(record => record.Topic == NodeProcesses.DeadLetters).ShouldBeEmpty();
        // An upload may be repeated after a crash, but uploads with the same origin must have the same content.
        foreach (var repeats in records.GroupBy(record => (record.Topic, record.Origin.ShouldNotBeNull())))
        {
            repeats.Select(record => Convert.ToBase64String(record.Value)).Distinct().Count().ShouldBe(1, repeats.Key.ToString());
        }
    }

    private static Task<Dictionary<string, Upload>> UploadsOfAsync(NodeProcesses processes, string topic, IReadOnlyList<SentRecord> records) =>
        UploadsOfAsync(processes, topic, records.ToDictionary(record => record.Record.BatchId, record => (IReadOnlyCollection<string>)record.Stations));

    /// <summary>Waits for the uploads of these batches, and checks that each batch has one upload with all its stations.</summary>
    private static async Task<Dictionary<string, Upload>> UploadsOfAsync(
        NodeProcesses processes, string topic, Dictionary<string, IReadOnlyCollection<string>> batches)
    {
        List<Upload> uploads = [];
        await Wait.UntilAsync(
            () => (uploads = Read(processes, topic).Where(upload => batches.ContainsKey(upload.BatchId)).ToList()).Select(upload => upload.BatchId).Distinct()
                .Count() == batches.Count,
            ReadLimit,
            () => $"{batches.Count} batches in {topic}, {uploads.Select(upload => upload.BatchId).Distinct().Count()} read; the node {processes.Node.State()}");
        var distinct = uploads.DistinctBy(upload => upload.Origin).ToList();
        distinct.Select(upload => upload.BatchId).ShouldBeUnique();
        foreach (var upload in distinct)
        {
            upload.Stations.Keys.ShouldBe(batches[upload.BatchId], ignoreOrder: true, upload.Describe());
            upload.ExpectedCount.ShouldBe(batches[upload.BatchId].Count, upload.BatchId);
        }

        return distinct.ToDictionary(upload => upload.BatchId);
    }

    private static IEnumerable<Upload> Read(NodeProcesses processes, string topic) =>
        processes.Reader.Records.Where(record => record.Topic == topic).Select(Upload.Read);

    /// <summary>Compares the count and digest of the applied station events in the database with the acknowledged records.</summary>
    private static async Task CheckDedupOffsetsAsync(string database, IReadOnlyList<SentRecord> sent)
    {
        await using var store = new SqliteCheckpointStore(database);
        await store.OpenAsync(NodeProcesses.Group, NodeProcesses.Shards, CancellationToken.None);
        for (var shard = 0; shard < NodeProcesses.Shards; shard++)
        {
            var expected = new SortedDictionary<string, (long Count, ulong Hash)>(StringComparer.Ordinal);
            foreach (var record in sent)
            {
                var key = $"p|{record.Record.Topic}|0|{record.Record.Partition}";
                foreach (var place in record.PlacesOf(shard))
                {
                    var (count, hash) = expected.GetValueOrDefault(key);
                    expected[key] = (count + 1, hash ^ place.Hash());
                }
            }

            var recovered = await store.TakeOverAsync(new ShardId(shard), "the test", CancellationToken.None);
            recovered.ReleasedGracefully.ShouldBeTrue();
            // Unsent messages between shards stay in the outbox until the next start.
            recovered.Outbox.ShouldAllBe(entry => MessageChannel.Is(entry.Destination));
            var applied = new SortedDictionary<string, (long Count, ulong Hash)>(
                recovered.DedupOffsets
                    .Where(dedup =>
                        dedup.Log.Topic == $"{NodeProcesses.Group}.station-events" && dedup.Source.StartsWith("p|SCHEDULE-", StringComparison.Ordinal)
                        && dedup.AppliedCount > 0)
                    .ToDictionary(dedup => dedup.Source, dedup => (dedup.AppliedCount, dedup.AppliedHash)), StringComparer.Ordinal);
            applied.ShouldBe(expected, $"shard {shard}");
        }
    }

    private static string ParamJson(IEnumerable<string> stations) =>
        "[" + string.Join(',', stations.Select(station => $$"""{"stationId":"{{station}}","gunNum":4,"gridCapacity":200}""")) + "]";

    private static string RealtimeJson(IEnumerable<string> stations)
    {
        var newest = DateTimeOffset.UtcNow;
        return "{\"realTimeData\":[" + string.Join(',', stations.SelectMany(station => Enumerable.Range(0, 168).Select(hour => string.Create(
            CultureInfo.InvariantCulture,
            $$"""{"stationId":"{{station}}","sendTime":"{{NodeProcesses.LocalHour(newest.AddHours(-hour))}}","outputPowerPerStationAvg":{{PowerKw}}}""")))) + "]}";
    }

    private static string PriceJson(IEnumerable<string> stations)
    {
        var kinds = string.Join(',', Enumerable.Range(1, 48).Select(position => $"\"feeNo{position}\":\"02\""));
        var start = NodeProcesses.LocalHour(DateTimeOffset.UtcNow.AddDays(-8));
        return "{\"fee\":[" + string.Join(',', stations.Select(station => string.Create(
            CultureInfo.InvariantCulture,
            $$"""{"stationId":"{{station}}","startTime":"{{start}}","flatElectricFee":{{FeePerKwh}},"flatServerFee":0,{{kinds}}}"""))) + "]}";
    }

    /// <summary>A sent record, and the events that the shards must have applied from it.</summary>
    private sealed record SentRecord(Acknowledged Record, IReadOnlyList<string> Stations, bool IsFlow)
    {
        public static async Task<SentRecord> SendAsync(
            SourceProducer producer, string topic, string json, IReadOnlyList<string> stations, long? flowTimestampMs = null) =>
            new(await producer.SendAsync(topic, null, json, flowTimestampMs), stations, IsFlow: flowTimestampMs is not null);

        /// <summary>
        /// Returns the offsets of the shard's events. A station event has the index of its station's first item. Every shard applies a global record once.
        /// </summary>
        public IEnumerable<EventOffset> PlacesOf(int shard)
        {
            if (Stations.Count == 0) return [new EventOffset(Record.Offset, 0, 0)];
            var rows = Record.Topic == Realtime ? 168 : 1;
            return Stations.Select((station, index) => (station, index)).Where(pair => Murmur2.Partition(pair.station, NodeProcesses.Shards) == shard)
                .Select(pair => new EventOffset(Record.Offset, pair.index * rows, 0));
        }
    }

    private sealed record Upload(
        string BatchId, string Origin, int ExpectedCount, IReadOnlyDictionary<string, JsonElement> Stations, JsonElement Json)
    {
        /// <summary>Returns all fields except the results. They name the module, and say why a station has no result.</summary>
        public string Describe() => string.Join(", ", Json.EnumerateObject().Where(field => field.Name != "stations"));

        public static Upload Read(ReadRecord record)
        {
            var json = JsonDocument.Parse(record.Value).RootElement;
            return new Upload(
                json.GetProperty("batch_id").GetString()!, record.Origin.ShouldNotBeNull(), json.GetProperty("expected_count").GetInt32(),
                json.GetProperty("stations").EnumerateArray().ToDictionary(station => station.GetProperty("station_id").GetString()!), json);
        }
    }

    /// <summary>Sends a record of station parameters every few milliseconds until it is disposed. After disposal, all records are acknowledged.</summary>
    private sealed class Flow : IAsyncDisposable
    {
        // The flow pauses this many records after the count that the test last waited for. Otherwise a slow restart would build an unlimited backlog.
        private const int AheadMax = 100;
        private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(15);

        // All records share one timestamp. A window skips an update that is older than its data, so a record that another partition
        // overtakes would otherwise have no result.
        private readonly long timestampMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

        private readonly NodeProcesses processes;
        private readonly List<SentRecord> sent;
        private readonly List<Task<SentRecord>> sending = [];
        private readonly CancellationTokenSource stop = new();
        private readonly Lock gate = new();
        private readonly Task running;
        private volatile int countMax = AheadMax;

        public Flow(NodeProcesses processes, List<SentRecord> sent)
        {
            this.processes = processes;
            this.sent = sent;
            running = RunAsync();
        }

        public int Count
        {
            get { lock (gate) return sending.Count; }
        }

        public int Unacknowledged
        {
            get { lock (gate) return sending.Count(record => !record.IsCompleted); }
        }

        public Task AtLeastAsync(int records)
        {
            countMax = records + AheadMax;
            return Wait.UntilAsync(() => Count >= records, ReadLimit, () => $"{records} records are sent");
        }

        /// <summary>Waits until all records sent so far are acknowledged.</summary>
        public Task AllAcknowledgedAsync()
        {
            lock (gate) return Task.WhenAll(sending.ToList()).EventuallyAsync();
        }

        public async ValueTask DisposeAsync()
        {
            await stop.CancelAsync();
            await running;
            sent.AddRange(await Task.WhenAll(sending).EventuallyAsync());
            stop.Dispose();
        }

        private async Task RunAsync()
        {
            using var timer = new PeriodicTimer(Period);
            try
            {
                for (var number = 0; await timer.WaitForNextTickAsync(stop.Token); number++)
                {
                    if (Count >= countMax) continue;
                    var stations = Enumerable.Range(0, StationsPerRecord)
                        .Select(position => Stations[(number * StationsPerRecord + position * 3) % Stations.Length]).Distinct().ToArray();
                    var sends = SentRecord.SendAsync(processes.Producer, Param, ParamJson(stations), stations, timestampMs);
                    lock (gate) sending.Add(sends);
                }
            }
            catch (OperationCanceledException)
            {
                // The end of the flow.
            }
        }
    }
}
