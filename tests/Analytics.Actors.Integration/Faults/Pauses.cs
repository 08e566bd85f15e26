using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage.PostgreSql;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Measures how long records waited for their stations' shards: from when the test could read a record in its topic until the database stored it, by
/// the database's clock. No node is queried.
/// </summary>
internal sealed class Pauses
{
    private readonly List<Move> moves = [];
    private readonly List<double> others = [];

    /// <summary>A record that waits for its shard, with the time of its arrival.</summary>
    internal sealed record Waiting(TopicPartition Partition, long Offset, DateTime At);

    /// <summary>A shard that moved to another owner, or that the same owner took over again, with or without a restart.</summary>
    /// <param name="Pause">The longest wait of any record at the time of the new owner's first commit.</param>
    /// <param name="IsReleased">True if the previous owner released the shard gracefully.</param>
    internal sealed record Move(int Shard, string From, string To, DateTime At, double Pause, bool IsReleased)
    {
        public override string ToString() =>
            string.Create(CultureInfo.InvariantCulture, $"{At:HH:mm:ss.fff} shard {Shard} from {From} to {To}: {Pause:0.00} s");
    }

    /// <summary>The shards that were released or changed owner while they had waiting records.</summary>
    public IReadOnlyList<Move> Moves => [.. moves.Where(move => move.IsReleased || move.From != move.To)];

    /// <summary>The shards that their owner took over again, because it was fenced or did not know the outcome of a commit.</summary>
    public IReadOnlyList<Move> Retaken => [.. moves.Where(move => !move.IsReleased && move.From == move.To)];

    /// <summary>The waiting times of the records whose shard did not move, in seconds.</summary>
    public IReadOnlyList<double> Others => others;

    /// <summary>Finishes a run. Asserts that every record was applied exactly once, and then logs and returns how long the shards paused.</summary>
    /// <param name="running">The nodes that must still be stopped.</param>
    /// <param name="records">The number of acknowledged feed records.</param>
    /// <param name="since">Records that arrived before this time are ignored. By default, all records count.</param>
    public static async Task<Pauses> OfRunAsync(
        Cluster cluster, IEnumerable<Cluster.ClusterNode> running, int records, string address, CommitAudit audit, ITestOutputHelper output,
        DateTime since = default)
    {
        var verdict = await Verdict.OfUploadsAsync(cluster, records);
        foreach (var node in running) await node.StopAsync();
        await using (var store = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address))) await verdict.VerifyStoreAsync(cluster, store);
        var commits = await audit.ReadAsync();
        var pauses = await ReadAsync(cluster, audit, since);
        output.WriteLine($"{verdict}; {commits}");
        output.WriteLine(pauses.Report());
        verdict.Wrong.ShouldBe("");
        commits.Stale.ShouldBe(0);
        return pauses;
    }

    private static async Task<Pauses> ReadAsync(Cluster cluster, CommitAudit audit, DateTime since)
    {
        var pauses = new Pauses();
        var (now, ticks) = (DateTime.UtcNow, Stopwatch.GetTimestamp());
        var records = cluster.Reader.Records.Where(record => record.Topic == Cluster.Feed)
            .SelectMany(record => JsonDocument.Parse(record.Value).RootElement.EnumerateArray()
            .Select(item => Murmur2.Partition(item.GetProperty("stationId").GetString()!, cluster.ShardCount)).Distinct()
            .Select(shard =>
                (Shard: shard,
                    Record: new Waiting(new TopicPartition(record.Topic, record.Partition), record.Offset,
                        now - Stopwatch.GetElapsedTime(record.ReadTicks, ticks)))))
            .Where(record => record.Record.At >= since).ToLookup(record => record.Shard, record => record.Record);
        foreach (var shard in (await audit.ReadChangesAsync()).GroupBy(change => change.Shard))
            pauses.Add(shard, [.. records[shard.Key].OrderBy(record => record.At)]);
        return pauses;
    }

    /// <summary>Describes the pauses of the moved shards and the waiting times of the other shards' records.</summary>
    public override string ToString() =>
        $"{Moves.Count} moves of shards with records waiting: paused {Seconds.Describe(Moves.Select(move => move.Pause))}; "
        + $"records of shards that stayed "
        + $"waited {Seconds.Describe(others)}{(Retaken.Count == 0 ? "" : $"; {Retaken.Count} shards taken over again by their owner: paused {Seconds.Describe(Retaken.Select(move => move.Pause))}")}";

    /// <summary>Returns <see cref="ToString"/>, followed by the three longest moves.</summary>
    private string Report() => string.Join('\n', [$"{this}", .. Moves.OrderByDescending(move => move.Pause).Take(3).Select(move => $"  {move}")]);

    /// <summary>Adds the moves and waiting times of one shard, from its changes and records in the order of their times.</summary>
    internal void Add(IEnumerable<CommitAudit.ShardChange> changes, List<Waiting> waiting)
    {
        var owner = "";
        CommitAudit.ShardChange? takeover = null;
        var hasOwnerReleased = false;
        var resumed = DateTime.MinValue;
        (string Owner, bool HasReleased) previous = ("", false);
        foreach (var change in changes)
        {
            if (change.Owner is not null)
            {
                // For consecutive takeovers, the previous owner is the one before the first takeover.
                if (takeover is null) previous = (owner, hasOwnerReleased);
                (takeover, owner) = (change, change.Owner);
                hasOwnerReleased = false;
                continue;
            }

            if (change.IsRelease)
            {
                hasOwnerReleased = true;
                continue;
            }

            var done = waiting.FindAll(record => record.Partition == change.Partition && record.Offset < change.Next);
            if (done.Count == 0) continue;
            waiting.RemoveAll(done.Contains);
            if (takeover is null)
            {
                // Records that arrived during a pause count toward that pause.
                others.AddRange(done.Where(record => record.At > resumed).Select(record => (change.At - record.At).TotalSeconds));
                continue;
            }

            var pause = (change.At - done[0].At).TotalSeconds;
            if (previous.Owner.Length > 0) moves.Add(new Move(change.Shard, previous.Owner, owner, change.At, pause, previous.HasReleased));
            (takeover, resumed) = (null, change.At);
        }
    }
}

/// <summary>Computes and formats durations for test reports.</summary>
internal static class Seconds
{
    public static string Describe(IEnumerable<double> seconds)
    {
        var sorted = seconds.Order().ToList();
        return sorted.Count == 0
            ? "never"
            : string.Create(CultureInfo.InvariantCulture, $"p50 {At(sorted, 0.5):0.000} s, p99 {At(sorted, 0.99):0.000} s, at most {sorted[^1]:0.000} s");
    }

    /// <summary>Returns the latencies in seconds from each FEED record to the upload of its batch.</summary>
    /// <param name="since">A <see cref="Stopwatch"/> timestamp. Earlier records are ignored.</param>
    public static IReadOnlyList<double> FromRecordToUpload(Cluster cluster, long since)
    {
        var records = cluster.Reader.Records;
        var sent = records.Where(record => record.Topic == Cluster.Feed && record.ReadTicks >= since)
            .ToDictionary(record => $"{record.Topic}:{record.Partition}:{record.Offset}", record => record.ReadTicks);
        return [.. records.Where(record => record.Topic == Cluster.Evaluation).DistinctBy(record => record.Origin)
            .Select(record => (Batch: JsonDocument.Parse(record.Value).RootElement.GetProperty("batch_id").GetString()!, record.ReadTicks))
            .Where(upload => sent.ContainsKey(upload.Batch)).Select(upload => Stopwatch.GetElapsedTime(sent[upload.Batch], upload.ReadTicks).TotalSeconds)];
    }

    private static double At(List<double> sorted, double share) => sorted[Math.Min(sorted.Count - 1, (int)(sorted.Count * share))];
}
