using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Engine.Checkpoints;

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

    /// <summary>Reads the dead letters that exist among these ids, in the given order.</summary>
    ValueTask<IReadOnlyList<StoredDeadLetter>> FindDeadLettersAsync(IReadOnlyList<DeadLetterId> ids, bool withPayloads, CancellationToken cancellation);

    /// <summary>Lists the open dead letters of a module's calls without their payloads, in the order of record time, batch and id.</summary>
    /// <param name="after">The last element of the previous page, which may have been closed or deleted since.</param>
    ValueTask<IReadOnlyList<StoredDeadLetter>> ListFailedCallsAsync(string module, DeadLetter? after, int limit, CancellationToken cancellation);

    /// <summary>Counts the calls of modules and batch handlers by module and reason. The largest groups come first.</summary>
    /// <param name="byError">True to divide the groups further by <see cref="CallDetails.ErrorHashOf"/>.</param>
    ValueTask<IReadOnlyList<CallGroupRow>> GroupFailedCallsAsync(DeadLetterFilter filter, bool byError, int limit, CancellationToken cancellation);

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

/// <summary>Similar failed calls, with the range of their records' timestamps.</summary>
/// <param name="Example">The dead letter with the highest number, without its payload.</param>
internal sealed record CallGroupRow(DeadLetter Example, long Calls, long Stations, long FromMs, long ToMs);

/// <summary>A station and the number of its open dead letters.</summary>
internal readonly record struct DeadLetterStation(string Station, long Count);

/// <summary>Selects the dead letters that match every condition that is set.</summary>
/// <param name="SinceMs">Inclusive lower bound of the write time, in Unix milliseconds.</param>
/// <param name="UntilMs">Exclusive upper bound of the write time.</param>
internal sealed record DeadLetterFilter(
    string? Topic = null, string? Reason = null, string? Station = null, long? SinceMs = null, long? UntilMs = null, DeadLetterState? State = null)
{
    public static readonly DeadLetterFilter All = new();

    public string? Module { get; init; }

    /// <summary>True to exclude the dead letters that have <see cref="CallDetails"/>.</summary>
    public bool OmitsCalls { get; init; }

    /// <summary>True to exclude <see cref="DeadLetter.CallSkipped"/>.</summary>
    public bool OmitsSkipped { get; init; }

    /// <summary>True if <see cref="Station"/> also selects the lists that have items of this and of other stations.</summary>
    public bool SearchesLists { get; init; }

    public bool Matches(StoredDeadLetter stored)
    {
        var deadLetter = stored.DeadLetter;
        if (OmitsCalls && deadLetter.Call is not null) return false;
        if (OmitsSkipped && deadLetter.Reason.Code == DeadLetter.CallSkipped) return false;
        if (deadLetter.TimeMs < SinceMs || deadLetter.TimeMs >= UntilMs) return false;
        var isListed = SearchesLists && Station is not null && deadLetter is { Station: "", Form: RejectedForm.Items or RejectedForm.Element }
            && deadLetter.Bytes.Span.IndexOf(RejectedItems.MarkOf(Station)) >= 0;
        return Allows(Topic, deadLetter.Source.Topic) && Allows(Reason, deadLetter.Reason.Code) && (isListed || Allows(Station, deadLetter.Station))
            && Allows(Module, deadLetter.Call?.Module) && (State ?? stored.State) == stored.State;

        static bool Allows(string? wanted, string? actual) => wanted is null || wanted == actual;
    }
}

/// <summary>Records that a dead letter was replayed or discarded.</summary>
/// <param name="By">Who requested the change.</param>
internal sealed record DeadLetterChange(long Number, DeadLetterState State, string By, long TimeMs)
{
    /// <summary>The shard that wrote the dead letter, if it is another one. Null means the checkpoint's shard.</summary>
    public ShardId? FormerShard { get; init; }

    /// <summary>The change is ignored if the store has since used the row to count more dropped calls.</summary>
    public long CallCount { get; init; } = 1;

    /// <inheritdoc cref="CallDetails.Output"/>
    public byte[]? Output { get; init; }
}

/// <summary>A change of the stored dead letters of calls, which may belong to any shard.</summary>
internal abstract record FailedCallChange;

/// <summary>Deletes the calls of a station, apart from those that the same checkpoint adds.</summary>
internal sealed record CallsForgotten(string Station) : FailedCallChange;

/// <summary>Replaces the error of an open dead letter.</summary>
internal sealed record CallFailedAgain(DeadLetterId Id, string Station, string Detail, string Version) : FailedCallChange;

/// <summary>Removes a window from the <see cref="CallDetails.Windows"/> of the open calls up to an id.</summary>
/// <param name="NewestWindowMs">No such call has a newer window. This bounds the search.</param>
/// <param name="UpToMs">Replaces the id for the rows that another shard wrote before a resharding.</param>
internal sealed record CallsSuperseded(string Station, string Module, ResultWindow Window, long NewestWindowMs, DeadLetterId UpTo, long UpToMs)
    : FailedCallChange;

/// <summary>A window batch or an event-time window. In both, a station's newer result replaces its earlier one.</summary>
internal readonly record struct ResultWindow(string Id, long StartMs);

/// <summary>
/// Selects a shard's expired dead letters: all but the newest ones, and those older than a time. One checkpoint deletes a limited count of each kind,
/// lowest numbers first. Old dead letters of removed shards are deleted by the shard that inherited them
/// (<see cref="Routing.ShardSettings.DeadLetterOwnerOf"/>).
/// </summary>
/// <param name="Kept">The number of dead letters that stay, apart from those of calls.</param>
/// <param name="CallBytes">The budget of each module that has a new dead letter. Older open calls become one <see cref="DeadLetter.CallsDropped"/>.</param>
internal sealed record DeadLetterExpiry(long Kept, long BeforeMs, int Most, long CallBytes = long.MaxValue);

/// <summary>Helper operations built on the methods of the store interface.</summary>
internal static class DeadLetterStoreExtensions
{
    /// <summary>Reads one dead letter with its payload. Returns null if it is not stored.</summary>
    public static async ValueTask<StoredDeadLetter?> FindDeadLetterAsync(this IDeadLetterStore store, DeadLetterId id, CancellationToken cancellation) =>
        await store.FindDeadLettersAsync([id], withPayloads: true, cancellation).ConfigureAwait(false) is [var deadLetter] ? deadLetter : null;
}
