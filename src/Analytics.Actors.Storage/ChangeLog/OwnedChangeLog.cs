using System.Diagnostics;
using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.ChangeLog;

/// <summary>
/// The change log of a shard that this process has taken over: a copy of its committed changes, and the encoder that continues it. One
/// commit at a time may claim the log. Readers run concurrently and see only committed changes.
/// </summary>
internal sealed class OwnedChangeLog : IDisposable
{
    // PostgreSQL limits an index entry to about 2,700 bytes, and a character takes up to three.
    private const int KeyLengthMax = 600;

    private readonly Lock gate = new();
    private readonly Dictionary<TopicPartition, long> lastSequences = [];
    private ShardChanges changes;
    private ChangeLogEncoder? encoder;
    private TaskCompletionSource? compaction;
    private long number, startedAt = Stopwatch.GetTimestamp();
    private bool isClaimed, isDisposed;

    // Increases when a write to the tables begins and when it ends, so it is odd during such a write.
    private long tableVersion;

    /// <param name="recovered">The shard's state, including <paramref name="stored"/>.</param>
    /// <param name="stored">The log that the previous owner left.</param>
    public OwnedChangeLog(RecoveredShard recovered, string owner, ShardChanges stored)
    {
        Owner = owner;
        Shard = recovered.Shard;
        Epoch = recovered.Epoch;
        number = recovered.CheckpointNumber;
        changes = stored;
        AdvanceSequences(recovered.Outbox);
    }

    public ShardId Shard { get; }

    public Epoch Epoch { get; }

    public string Owner { get; }

    /// <summary>Only the commit that has claimed the log may use this property.</summary>
    public RecentRows Recent { get; } = new();

    /// <summary>Completes when the compaction in progress has ended, with any outcome. Null if there is none.</summary>
    public Task? Compaction => compaction?.Task;

    /// <summary>True if the log must be compacted before the next commit, or is being compacted.</summary>
    public bool BlocksCommit
    {
        get
        {
            lock (gate) return compaction is not null || (!isClaimed && !isDisposed && encoder is null && changes.Count > 0);
        }
    }

    /// <summary>The committed changes. Only the commit that has claimed the log may use this property.</summary>
    public ShardChanges Changes => changes;

    /// <summary>
    /// The encoder of the stored rows. It is null if the log is empty, or if the log cannot be continued and must be compacted.
    /// </summary>
    public ChangeLogEncoder? Encoder => encoder;

    /// <summary>
    /// Claims the log for a checkpoint. Returns false if the checkpoint does not follow the last one that this object has seen.
    /// </summary>
    public bool TryClaim(ShardCheckpoint checkpoint)
    {
        lock (gate)
        {
            if (isClaimed || isDisposed) return false;
            if (checkpoint.Epoch != Epoch || checkpoint.Number != number + 1) return false;
            isClaimed = true;
            return true;
        }
    }

    /// <summary>
    /// Returns false if a table might reject one of the checkpoint's rows. Such a checkpoint goes to the tables directly, so that its own
    /// commit fails. In the log, the row would make every later compaction fail.
    /// </summary>
    public static bool FitsTables(ShardCheckpoint checkpoint)
    {
        for (var index = 0; index < checkpoint.Entities.Count; index++)
            if (checkpoint.Entities[index].Key.Length > KeyLengthMax) return false;
        return checkpoint.DedupOffsets.All(offset => IsName(offset.Log.Topic, offset.Source))
            && checkpoint.OutboxRemoved.All(removed => IsName(removed.Destination.Topic))
            && checkpoint.OutboxAdded.All(entry => IsName(entry.Destination.Topic));
    }

    /// <summary>
    /// Raises the last sequence number of each destination. Returns false if an entry does not exceed that number, because the outbox table might
    /// reject the entry. A failed commit leaves the numbers raised. That only sends its retry to the tables, which a failure does anyway.
    /// </summary>
    public bool AdvanceSequences(IReadOnlyList<OutboxEntry> entries)
    {
        var isAscending = true;
        foreach (var entry in entries)
        {
            ref var last = ref CollectionsMarshal.GetValueRefOrAddDefault(lastSequences, entry.Destination, out var exists);
            if (exists && entry.Sequence <= last) isAscending = false;
            else last = entry.Sequence;
        }

        return isAscending;
    }

    /// <summary>Creates the encoder of an empty log.</summary>
    public void Start()
    {
        encoder = new ChangeLogEncoder();
        startedAt = Stopwatch.GetTimestamp();
    }

    /// <summary>Returns true if the log has rows and was started at least this long ago.</summary>
    public bool IsOlderThan(TimeSpan age)
    {
        lock (gate) return changes.Count > 0 && Stopwatch.GetElapsedTime(startedAt) >= age;
    }

    /// <summary>Tells readers that the claiming commit writes to the tables.</summary>
    public void BeginTableWrite()
    {
        lock (gate) tableVersion++;
    }

    /// <summary>Claims a log that has rows for a compaction without a checkpoint.</summary>
    public bool TryClaimCompaction()
    {
        lock (gate)
        {
            if (isClaimed || isDisposed || changes.Count == 0) return false;
            isClaimed = true;
            compaction = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            tableVersion++;
            return true;
        }
    }

    /// <summary>Ends the claim of a compaction. A failed one may still have committed, so the log is never continued afterwards.</summary>
    public void EndCompaction(bool isCompacted)
    {
        lock (gate)
        {
            if (isCompacted) changes = new ShardChanges();
            EndClaim(keepsEncoder: false);
            compaction!.SetResult();
            compaction = null;
        }
    }

    /// <summary>Ends the claim of a checkpoint that has committed.</summary>
    /// <param name="isAppended">False if the commit has compacted the log and has written the checkpoint to the tables.</param>
    public void Committed(ShardCheckpoint checkpoint, bool isAppended)
    {
        lock (gate)
        {
            number = checkpoint.Number;
            if (isAppended)
            {
                changes.Add(checkpoint);
            }
            else
            {
                AdvanceSequences(checkpoint.OutboxAdded);
                if (changes.Count > 0) changes = new ShardChanges();
            }

            EndClaim(keepsEncoder: isAppended);
        }
    }

    /// <summary>
    /// Ends the claim of a checkpoint that has not committed. The encoder may have consumed it, so the log cannot be continued.
    /// </summary>
    public void RolledBack()
    {
        lock (gate) EndClaim(keepsEncoder: false);
    }

    /// <summary>Returns the changed entities and the shard's row as of the last commit, and the version of the tables.</summary>
    public (List<EntityState> Entities, FenceRow Row, long TableVersion) Read(EntityKind kind, IReadOnlyList<string>? keys)
    {
        lock (gate) return (changes.Entities(kind, keys), new FenceRow(Epoch, Owner, number, changes.Count > 0), tableVersion);
    }

    /// <summary>
    /// Returns true if this process has not written to the tables during or after the <see cref="Read"/> that returned this version.
    /// </summary>
    public bool AreTablesUnchanged(long version)
    {
        lock (gate) return version == tableVersion && long.IsEvenInteger(version);
    }

    /// <summary>
    /// Returns true if the stored row shows that nobody else has written the shard since the <see cref="Read"/> that returned
    /// <paramref name="read"/>, and that the database has lost neither a checkpoint nor a compaction.
    /// </summary>
    public bool IsOnlyWriter(FenceRow stored, FenceRow read)
    {
        if (stored.Epoch != Epoch || stored.Owner != Owner) return false;
        if (stored.Number <= read.Number) return stored.Number == read.Number && (read.HasLog || !stored.HasLog);
        lock (gate) return stored.Number <= (isClaimed ? number + 1 : number);
    }

    /// <summary>Frees the encoder, at the latest when the commit in progress ends.</summary>
    public void Dispose()
    {
        lock (gate)
        {
            isDisposed = true;
            if (!isClaimed) EndClaim(keepsEncoder: false);
        }
    }

    private static bool IsName(string topic, string source = "") =>
        topic.Length + source.Length <= KeyLengthMax && !topic.Contains('\0') && !source.Contains('\0');

    private void EndClaim(bool keepsEncoder)
    {
        isClaimed = false;
        tableVersion += tableVersion & 1;
        if (keepsEncoder && !isDisposed) return;
        encoder?.Dispose();
        encoder = null;
    }
}

/// <summary>The columns of a shard's row that its fence compares.</summary>
internal readonly record struct FenceRow(Epoch Epoch, string Owner, long Number, bool HasLog);
