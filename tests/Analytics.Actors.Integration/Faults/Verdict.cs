using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Computes the expected result of a run from the records in the source topic, and compares it with the output topics and the database rows.
/// </summary>
internal sealed class Verdict
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    private readonly Dictionary<string, Queue<double>> windows = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Dictionary<string, double>> batches = new(StringComparer.Ordinal);
    private readonly Dictionary<ChecksumKey, EventChecksum> expected = [];
    private readonly HashSet<EventOffset> places = [];
    private readonly List<string> wrong = [];

    public int Records { get; private set; }
    public int Batches => batches.Count;
    public int Followers { get; private set; }
    public int Repeats { get; private set; }
    public long Lost { get; private set; }
    public long Twice { get; private set; }
    public int BatchesWrong { get; private set; }
    public int StationsWrong { get; private set; }

    /// <summary>A description of the problems; empty if there are none.</summary>
    public string Wrong => string.Join('\n', wrong.Take(20));

    public override string ToString() =>
        $"{Records} records, {Batches} batches and {Followers} that follow them, {Repeats} repeated uploads dropped by origin: {Lost} lost, {Twice} applied "
            + $"twice, {BatchesWrong} batches wrong, {StationsWrong} stations wrong";

    /// <summary>Waits until all uploads have arrived, and then verifies them.</summary>
    /// <param name="records">The number of records in the feed's topic.</param>
    /// <param name="isUpgraded">True if an earlier release processed some records. Its dependent results had their own batch ids or none, so results are
    /// counted by station.</param>
    public static async Task<Verdict> OfUploadsAsync(Cluster cluster, int records, bool isUpgraded = false)
    {
        var verdict = new Verdict();
        await Wait.UntilAsync(() => Of(cluster, Cluster.Feed).Count >= records, Limit, () => $"{records} records of {Cluster.Feed} are read back");
        verdict.Expect(Of(cluster, Cluster.Feed));
        await Wait.UntilAsync(() => Distinct(cluster, Cluster.Evaluation).Count >= verdict.Batches, Limit,
            () => $"{verdict.Batches} uploads to {Cluster.Evaluation}, {Distinct(cluster, Cluster.Evaluation).Count} came; {cluster.State()}");
        await Wait.UntilAsync(
            () => isUpgraded
                ? Followed(cluster).Values.Sum() >= verdict.batches.Values.Sum(stations => stations.Count)
                : Distinct(cluster, Cluster.Guidance).Count >= verdict.Batches, Limit,
            () => $"{verdict.Batches} uploads to {Cluster.Guidance}, {Distinct(cluster, Cluster.Guidance).Count} came; {cluster.State()}");
        verdict.JudgeUploads(cluster, isUpgraded);
        return verdict;
    }

    /// <summary>Verifies what the shards stored. All nodes must have stopped.</summary>
    /// <param name="resharded">The new shard count after resharding, or null if the count did not change. After resharding, the shard that applied an
    /// earlier event cannot be determined.</param>
    public async Task VerifyStoreAsync(Cluster cluster, ICheckpointStore store, int? resharded = null)
    {
        var shards = resharded ?? Cluster.Shards;
        var pipeline = ConfigurationFile.ReadPipeline(cluster.Pipeline).Configuration.ShouldNotBeNull();
        await store.OpenAsync(Cluster.Group, shards, CancellationToken.None);
        List<AppliedChecksum> checksums = [];
        var stored = new Dictionary<string, string>(StringComparer.Ordinal);
        for (var shard = 0; shard < shards; shard++)
        {
            var recovered = await store.TakeOverWholeAsync(new ShardId(shard), "the test", CancellationToken.None);
            foreach (var dedup in recovered.DedupOffsets.Where(dedup => dedup.Log.Topic == $"{Cluster.Group}.station-events" && dedup.AppliedCount > 0))
            {
                // The key of a source partition has the format p|topic|incarnation|partition.
                if (dedup.Source.Split('|') is ["p", var topic, _, var partition])
                    checksums.Add(new AppliedChecksum(resharded is null ? shard : 0, topic, int.Parse(partition, null), dedup.AppliedCount, dedup.AppliedHash));
            }

            foreach (var row in recovered.Entities.Where(row => row.Kind == EntityKind.Window))
            {
                if (StationRows.LoadWindows([row], pipeline).FirstOrDefault() is { Topic.Name: Cluster.Feed } window)
                    stored[StationRows.StationOf(row.Key)] = System.Text.Encoding.UTF8.GetString(window.Shape()!.GetJson("outputPowerPerStationAvg").Span);
            }

            var outputs = recovered.Outbox.Count(entry => !MessageChannel.Is(entry.Destination));
            if (outputs > 0) wrong.Add($"shard {shard} still has {outputs} outputs to send");
        }

        var should = resharded is null ? expected : expected.GroupBy(witness => witness.Key with { Shard = 0 })
            .ToDictionary(all => all.Key,
                all => all.Aggregate(default(EventChecksum), (sum, witness) => new EventChecksum(sum.Count + witness.Value.Count, sum.Hash ^ witness.Value.Hash)));
        foreach (var difference in ChecksumComparison.Compare(should, ChecksumComparison.Sum(checksums, topic => topic == Cluster.Feed), _ => (places, true)))
        {
            Lost += difference.Lost;
            Twice += difference.Duplicated;
            wrong.Add($"shard {difference.Key.Shard}, {difference.Key.Topic}[{difference.Key.Partition}]: {difference.Applied.Count} parts "
                + $"applied, {difference.Expected.Count} were sent {difference.Explanation}");
        }

        foreach (var (station, window) in windows)
        {
            var sent = Padded(window);
            if (stored.GetValueOrDefault(station) is { } text && JsonSerializer.Deserialize<double[]>(text)!.SequenceEqual(sent)) continue;
            StationsWrong++;
            wrong.Add($"{station} holds {stored.GetValueOrDefault(station)}, sent was {string.Join(',', sent)}");
        }
    }

    /// <summary>Waits until a node's history has as many results as were uploaded, and then verifies them for every station.</summary>
    public async Task VerifyHistoryAsync(Cluster.ClusterNode node)
    {
        foreach (var station in windows.Keys)
        {
            var sums = batches.Where(batch => batch.Value.ContainsKey(station)).Select(batch => (batch.Key, batch.Value[station])).Order().ToList();
            List<JsonElement> results = [];
            await Wait.UntilAsync(async () => (results = await node.HistoryAsync(station)).Count >= 2 * sums.Count, Limit,
                () => $"{2 * sums.Count} results of {station} in the history, which has {results.Count}; {node.Process.State()}");
            var modules = results.ToLookup(result => result.GetProperty("module").GetString());
            var stored = modules["evaluation_model"].Select(result => (BatchId(result), result.GetProperty("result").GetProperty("energyKwh").GetDouble()));
            if (!stored.Order().SequenceEqual(sums) || modules["station_guidance"].Count() != sums.Count)
                wrong.Add($"the history of {station} has {string.Join(", ", results)}, but its sums were {string.Join(", ", sums)}");
        }
    }

    private void Expect(IReadOnlyList<ReadRecord> records)
    {
        Records = records.Count;
        foreach (var record in records.OrderBy(record => record.Partition).ThenBy(record => record.Offset))
        {
            var sums = new Dictionary<string, double>(StringComparer.Ordinal);
            using var items = JsonDocument.Parse(record.Value);
            foreach (var (item, index) in items.RootElement.EnumerateArray().Select((item, index) => (item, index)))
            {
                var station = item.GetProperty("stationId").GetString()!;
                if (!windows.TryGetValue(station, out var window)) windows.Add(station, window = new Queue<double>());
                window.Enqueue(item.GetProperty("n").GetDouble());
                if (window.Count > Cluster.Window) window.Dequeue();
                sums.Add(station, window.Sum());
                var key = new ChecksumKey(Murmur2.Partition(station, Cluster.Shards), Cluster.Feed, record.Partition);
                var place = new EventOffset(record.Offset, index, 0);
                expected[key] = expected.GetValueOrDefault(key).With(place);
                places.Add(place);
            }

            batches.Add($"{Cluster.Feed}:{record.Partition}:{record.Offset}", sums);
        }
    }

    private void JudgeUploads(Cluster cluster, bool isUpgraded)
    {
        var evaluations = Distinct(cluster, Cluster.Evaluation);
        var guidance = Distinct(cluster, Cluster.Guidance);
        Repeats = Of(cluster, Cluster.Evaluation).Count - evaluations.Count + Of(cluster, Cluster.Guidance).Count - guidance.Count;
        Followers = guidance.Count;
        Judge(Cluster.Evaluation, evaluations, batches, (result, sum) => result.GetProperty("energyKwh").GetDouble() == sum);
        if (isUpgraded) JudgeFollowed(cluster);
        else Judge(Cluster.Guidance, guidance, batches,
            (result, _) => result.TryGetProperty("score", out var score) && score.ValueKind == JsonValueKind.Number);
        foreach (var deadLetter in Of(cluster, Cluster.DeadLetters)) wrong.Add($"dead letter: {System.Text.Encoding.UTF8.GetString(deadLetter.Value)}");
        foreach (var repeats in Of(cluster, Cluster.Evaluation).Concat(Of(cluster, Cluster.Guidance)).GroupBy(record => (record.Topic, record.Origin)))
        {
            if (repeats.Select(record => Convert.ToBase64String(record.Value)).Distinct().Count() > 1) wrong.Add($"{repeats.Key} has several contents");
        }
    }

    private void JudgeFollowed(Cluster cluster)
    {
        var followed = Followed(cluster);
        foreach (var (station, count) in batches.Values.SelectMany(stations => stations.Keys).CountBy(station => station))
        {
            if (followed.GetValueOrDefault(station) is var came && came == count) continue;
            StationsWrong++;
            wrong.Add($"{Cluster.Guidance}: {came} results of {station}, {count} records named it");
        }
    }

    private static Dictionary<string, int> Followed(Cluster cluster) => Distinct(cluster, Cluster.Guidance).Values
        .SelectMany(upload => upload.TryGetProperty("stations", out var stations)
            ? stations.EnumerateArray().Select(result => result.GetProperty("station_id").GetString()!)
            : [upload.GetProperty("station_id").GetString()!])
        .CountBy(station => station).ToDictionary(StringComparer.Ordinal);

    private void Judge(
        string topic, Dictionary<string, JsonElement> uploads, Dictionary<string, Dictionary<string, double>> should, Func<JsonElement, double, bool> isRight)
    {
        foreach (var group in uploads.Values.GroupBy(BatchId))
        {
            var problem = "";
            var upload = group.First();
            if (!should.TryGetValue(group.Key, out var stations)) problem = "nothing was sent for it";
            else if (group.Count() > 1) problem = $"{group.Count()} uploads of different origins";
            else if (upload.GetProperty("expected_count").GetInt32() != stations.Count) problem = $"{stations.Count} stations were sent";
            else
            {
                var results = upload.GetProperty("stations").EnumerateArray().ToDictionary(result => result.GetProperty("station_id").GetString()!);
                if (!results.Keys.ToHashSet().SetEquals(stations.Keys)) problem = $"has not the results of {string.Join(", ", stations.Keys)}";
                else if (results.Any(result => !isRight(result.Value, stations[result.Key])))
                    problem = $"a result is not that of {string.Join(", ", stations)}";
            }

            if (problem.Length == 0) continue;
            BatchesWrong++;
            wrong.Add($"{topic}, batch {group.Key}: {problem}: {upload}");
        }

        foreach (var missing in should.Keys.Except(uploads.Values.Select(BatchId)))
        {
            BatchesWrong++;
            wrong.Add($"{topic}: no upload of batch {missing}");
        }
    }

    private static double[] Padded(Queue<double> window) => [.. Enumerable.Repeat(0.0, Cluster.Window - window.Count), .. window];

    private static string BatchId(JsonElement upload) => upload.GetProperty("batch_id").GetString()!;

    private static List<ReadRecord> Of(Cluster cluster, string topic) => [.. cluster.Reader.Records.Where(record => record.Topic == topic)];

    /// <summary>Returns the uploads deduplicated by origin, as a consumer would keep them.</summary>
    private static Dictionary<string, JsonElement> Distinct(Cluster cluster, string topic) => Of(cluster, topic)
        .DistinctBy(record => record.Origin).ToDictionary(record => record.Origin.ShouldNotBeNull(), record => JsonDocument.Parse(record.Value).RootElement);
}
