using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>What the history actors of one node share.</summary>
/// <param name="RetentionMs">Returns the retention of each module that keeps a history in the current pipeline.</param>
internal sealed record StationHistorySettings(
    string JournalPlugin, IJournalIndex Index, Func<IReadOnlyDictionary<string, long>> RetentionMs, TimeProvider Time)
{
    private int active;

    /// <summary>An activation costs two queries, so the actor of a station with hourly results stays active.</summary>
    public TimeSpan IdleLimit { get; init; } = TimeSpan.FromMinutes(75);

    /// <summary>While more actors than this are running, each actor passivates after its request.</summary>
    public int ActiveMax { get; init; } = 10_000;

    public bool IsCrowded => Volatile.Read(ref active) > ActiveMax;

    public void CountActive(int change) => Interlocked.Add(ref active, change);
}

/// <summary>
/// The persistent actor that is the only writer of one station's history. It replays no events and needs no snapshot, because it finds
/// duplicates through the journal's index. If two incarnations run during a network partition, the unique sequence number fails the write
/// of the outdated one. That incarnation stops without an acknowledgement, and the sender repeats the request.
/// </summary>
internal sealed class StationHistory : UntypedPersistentActor
{
    private readonly StationHistorySettings settings;

    // A result that is newer than all stored results of its module cannot be a duplicate, so the usual result needs no lookup.
    private readonly Dictionary<string, long> newestMs = [];
    private long forgottenMs = -1;
    private bool isPassivating;

    public StationHistory(string persistenceId, StationHistorySettings settings)
    {
        PersistenceId = persistenceId;
        this.settings = settings;
        JournalPluginId = settings.JournalPlugin;
        SnapshotPluginId = "akka.persistence.no-snapshot-store";
    }

    public override string PersistenceId { get; }

    public override Recovery Recovery => Recovery.None;

    public static Props PropsOf(string persistenceId, StationHistorySettings settings) =>
        Props.CreateBy(new Producer(persistenceId, settings));

    protected override void PreStart()
    {
        settings.CountActive(1);
        Context.SetReceiveTimeout(settings.IdleLimit);
    }

    protected override void PostStop()
    {
        settings.CountActive(-1);
        base.PostStop();
    }

    protected override void OnRecover(object message)
    {
        // Recovery reads only the highest sequence number.
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case StoreResults store:
                RunTask(() => StoreAsync(store.Results));
                break;
            case ForgetStation forget:
                RunTask(() => ForgetAsync(forget));
                break;
            case ReceiveTimeout:
                Passivate();
                break;
            case StopHistory:
                Context.Stop(Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // The sender reports the failure. Akka's default would log an error for each station of the failed transaction.
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Fail(cause);

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        Fail(cause);
        Context.Stop(Self);
    }

    private async Task StoreAsync(IReadOnlyList<StationResult> results)
    {
        List<StationResult> events;
        try
        {
            events = await AdmitAsync(results).ConfigureAwait(true);
        }
        catch (HistoryUnavailableException failure)
        {
            Fail(failure);
            return;
        }

        var pending = events.Count;
        if (pending == 0) Acknowledge(0);
        else PersistAll(
            events.ConvertAll(result => Tag(result, EventTags.Of(result.Module, result.TimeMs, ResultIdentity.SpanOf(result)))), Stored);

        void Stored(Tagged tagged)
        {
            var result = (StationResult)tagged.Payload;
            newestMs[result.Module] = Math.Max(newestMs[result.Module], result.TimeMs);
            if (--pending == 0) Acknowledge(events.Count);
        }
    }

    private async Task<List<StationResult>> AdmitAsync(IReadOnlyList<StationResult> results)
    {
        var retentionMs = settings.RetentionMs();
        var nowMs = settings.Time.GetUtcNow().ToUnixTimeMilliseconds();
        List<StationResult> events = [];
        Dictionary<(string Module, long TimeMs, string? Span), List<StationResult>> groups = [];
        foreach (var received in results)
        {
            var result = received with { TimeMs = EventTags.Clamp(received.TimeMs) };
            // A module that this node does not know yet may be part of a newer pipeline, so its results are stored.
            if (retentionMs.TryGetValue(result.Module, out var keptMs) && result.TimeMs < nowMs - keptMs) continue;
            if (!newestMs.ContainsKey(result.Module)) newestMs[result.Module] = await ReadLimitsAsync(result.Module).ConfigureAwait(true);
            if (result.UploadedMs <= forgottenMs) continue;

            var span = ResultIdentity.SpanOf(result);
            var key = (result.Module, span is null ? result.TimeMs : 0, span);
            if (!groups.TryGetValue(key, out var related))
            {
                groups[key] = related = span is null && result.TimeMs > newestMs[result.Module]
                    ? []
                    : await settings.Index.FindAsync(PersistenceId, result.Module, result.TimeMs, span, CancellationToken.None)
                        .ConfigureAwait(true);
                related.RemoveAll(stored => stored.UploadedMs <= forgottenMs);
            }

            if (ResultIdentity.Admit(result, related) is not { } admitted) continue;
            related.Add(admitted);
            events.Add(admitted);
        }

        return events;
    }

    private async Task<long> ReadLimitsAsync(string module)
    {
        var limits = await settings.Index.ReadLimitsAsync(PersistenceId, module, CancellationToken.None).ConfigureAwait(true);
        forgottenMs = Math.Max(forgottenMs, limits.ForgottenMs);
        return limits.NewestMs;
    }

    private async Task ForgetAsync(ForgetStation forget)
    {
        try
        {
            await ReadLimitsAsync(EventTags.Forgotten).ConfigureAwait(true);
        }
        catch (HistoryUnavailableException failure)
        {
            Fail(failure);
            return;
        }

        // The event replaces earlier ones, so it must not have an earlier time, even if the clocks of the nodes differ.
        var atMs = EventTags.Clamp(Math.Max(forgottenMs, forget.AtMs));
        Persist(Tag(new StationForgotten { Station = forget.Station, AtMs = atMs }, EventTags.Of(EventTags.Forgotten, atMs)), _ =>
        {
            forgottenMs = atMs;
            settings.Index.DeleteBeforeAsync(PersistenceId, LastSequenceNr, CancellationToken.None)
                .PipeTo(Sender, Self, () => new HistoryDone(0), failure => new HistoryFailed(failure.Message));
        });
    }

    private static Tagged Tag(object payload, string tag) => new(payload, ImmutableHashSet.Create(tag));

    private void Acknowledge(int stored)
    {
        Sender.Tell(new HistoryDone(stored));
        if (settings.IsCrowded) Passivate();
    }

    private void Fail(Exception cause) =>
        Sender.Tell(new HistoryFailed(cause is HistoryUnavailableException ? cause.Message : cause.GetBaseException().Message));

    private void Passivate()
    {
        if (!isPassivating) Context.Parent.Tell(new Passivate(StopHistory.Instance));
        isPassivating = true;
    }

    /// <summary>
    /// Creates the actor without reflection or a compiled expression, because a node may activate thousands of stations per second.
    /// </summary>
    private sealed class Producer(string persistenceId, StationHistorySettings settings) : IIndirectActorProducer
    {
        public Type ActorType => typeof(StationHistory);

        public ActorBase Produce() => new StationHistory(persistenceId, settings);

        public void Release(ActorBase actor)
        {
            // The actor holds no resources.
        }
    }
}
