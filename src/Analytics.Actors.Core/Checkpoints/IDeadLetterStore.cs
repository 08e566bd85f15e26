using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Core.Checkpoints;

/// <summary>
/// Read access to stored dead letters, for operators. Only checkpoints write dead letters (see <see cref="ShardCheckpoint.DeadLettersAdded"/>), so each
/// appears exactly once. Readers see the committed rows of all shards, whichever node owns them. Methods fail like those of
/// <see cref="ICheckpointStore"/>.
/// </summary>
internal interface IDeadLetterStore
{
    /// <summary>
    /// Lists the dead letters of all shards without their payloads, in descending order of time, shard and number. If <paramref name="after"/> is given,
    /// the list starts after that dead letter, and is empty if that dead letter has been deleted.
    /// </summary>
    ValueTask<IReadOnlyList<StoredDeadLetter>> ListDeadLettersAsync(DeadLetterFilter filter, DeadLetterId? after, int limit, CancellationToken cancellation);

    /// <summary>
    /// Reads a shard's dead letters with numbers above <paramref name="above"/>, including their payloads. They are sorted by number, which is the replay
    /// order. The shard may be one that resharding has removed.
    /// </summary>
    ValueTask<IReadOnlyList<StoredDeadLetter>> ReadDeadLettersAsync(
        ShardId shard, DeadLetterFilter filter, long above, int limit, CancellationToken cancellation);

    /// <summary>The stations that open dead letters of source records name, ordered by id, beginning at <paramref name="from"/>.</summary>
    ValueTask<IReadOnlyList<DeadLetterStation>> ListDeadLetterStationsAsync(string from, int limit, CancellationToken cancellation);

    /// <summary>Returns the last owner of a shard and the epoch of its takeover. The name is empty if the shard has never had an owner.</summary>
    ValueTask<ShardOwner> OwnerAsync(ShardId shard, CancellationToken cancellation);
}

/// <summary>The state of a dead letter. The numbers are persisted and must not change.</summary>
internal enum DeadLetterState
{
    Open = 1,

    /// <summary>The dead letter was processed again. If the replay failed, a new dead letter refers to this one.</summary>
    Replayed = 2,

    /// <summary>An operator decided that the dead letter needs no action.</summary>
    Discarded = 3,
}

/// <summary>A stored dead letter and its state.</summary>
/// <param name="ChangedBy">Who replayed or discarded the dead letter; empty while it is open.</param>
/// <param name="ChangedMs">When it was replayed or discarded, in Unix milliseconds; 0 while it is open.</param>
internal sealed record StoredDeadLetter(DeadLetter DeadLetter, DeadLetterState State, string ChangedBy, long ChangedMs)
{
    public DeadLetterId Id => DeadLetter.Id!.Value;
}

/// <summary>A station and the number of its open dead letters.</summary>
internal readonly record struct DeadLetterStation(string Station, long Count);

/// <summary>Selects the dead letters that match every condition that is set.</summary>
/// <param name="SinceMs">Inclusive lower bound of the write time, in Unix milliseconds.</param>
/// <param name="UntilMs">Exclusive upper bound of the write time.</param>
internal sealed record DeadLetterFilter(
    string? Topic = null, string? Reason = null, string? Station = null, long? SinceMs = null, long? UntilMs = null, DeadLetterState? State = null)
{
    public static readonly DeadLetterFilter All = new();
}

/// <summary>Records that a dead letter was replayed or discarded.</summary>
/// <param name="By">Who requested the change.</param>
internal sealed record DeadLetterChange(long Number, DeadLetterState State, string By, long TimeMs)
{
    /// <summary>The shard that wrote the dead letter, if resharding has removed that shard. Null means the checkpoint's shard.</summary>
    public ShardId? FormerShard { get; init; }
}

/// <summary>
/// Selects a shard's expired dead letters: those below a number and those older than a time. One checkpoint deletes a limited count of each kind,
/// lowest numbers first. Old dead letters of removed shards are deleted by the shard that inherited them
/// (<see cref="Routing.ShardSettings.DeadLetterOwnerOf"/>).
/// </summary>
internal sealed record DeadLetterExpiry(long BelowNumber, long BeforeMs, int Most);

/// <summary>Helper operations built on the methods of the store interface.</summary>
internal static class DeadLetterStoreExtensions
{
    /// <summary>Reads one dead letter with its payload. Returns null if it is not stored.</summary>
    public static async ValueTask<StoredDeadLetter?> FindDeadLetterAsync(this IDeadLetterStore store, DeadLetterId id, CancellationToken cancellation)
    {
        var found = await store.ReadDeadLettersAsync(id.Shard, DeadLetterFilter.All, id.Number - 1, 1, cancellation).ConfigureAwait(false);
        return found is [var deadLetter] && deadLetter.Id == id ? deadLetter : null;
    }
}
