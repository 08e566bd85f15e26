using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Sql.Journal;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>
/// The journal of Akka.Persistence.Sql, except that actors which start together read their sequence numbers in one statement. The library builds
/// a LINQ query and opens a transaction for each actor, which costs more than storing several results.
/// </summary>
internal sealed class IndexedSqlJournal(Config config) : SqlWriteJournal(config)
{
    private readonly JournalIndex index = Context.System.GetExtension<Binding>().Index!;
    private readonly ConcurrentDictionary<string, Task> pendingWrites = new(StringComparer.Ordinal);
    private bool hasFailedWrite;

    /// <summary>Call this before the journal starts. Akka creates a journal by reflection, and passes only its configuration.</summary>
    public static void Bind(ActorSystem system, JournalIndex index) => system.WithExtension<Binding, Binding>().Index = index;

    public override async Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        // A previous incarnation may have stopped during its write. Reusing its sequence number would fail the transaction of many stations.
        if (pendingWrites.TryGetValue(persistenceId, out var write)) await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // An actor recovers after a failed write, and then repeats it.
        var mayBeBlocked = Interlocked.Exchange(ref hasFailedWrite, false);
        if (mayBeBlocked) await index.Database.EndAbandonedWritesAsync(cancellationToken).ConfigureAwait(false);
        return await index.ReadHighestSequenceAsync(persistenceId, cancellationToken).ConfigureAwait(false);
    }

    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        // All messages of one call come from one actor.
        List<AtomicWrite> writes = [.. messages];
        var id = writes[0].PersistenceId;
        var write = base.WriteMessagesAsync(writes, cancellationToken);
        pendingWrites[id] = write;
        _ = write.ContinueWith(
            ended => OnWriteEnded(id, ended), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        return write;
    }

    private void OnWriteEnded(string persistenceId, Task write)
    {
        pendingWrites.TryRemove(KeyValuePair.Create(persistenceId, write));
        if (write.IsCompletedSuccessfully) return;
        Volatile.Write(ref hasFailedWrite, true);
        if (write.Exception is { } failure) index.Database.OnFailed(failure);
    }

    /// <summary>Holds the index of one actor system.</summary>
    private sealed class Binding : ExtensionIdProvider<Binding>, IExtension
    {
        public JournalIndex? Index { get; set; }

        public override Binding CreateExtension(ExtendedActorSystem system) => new();
    }
}
