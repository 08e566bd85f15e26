using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.TestKit;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.History.Journal;
using static Analytics.Actors.Tests.Node.History.Journal.JournalExamples;

namespace Analytics.Actors.Tests.Node.History.Journal;

/// <summary>Tests the station's persistent actor against the test journal of Akka.Persistence.TestKit, which delays, fails and rejects writes.</summary>
[Trait("Tier", "Component")]
public sealed class StationHistoryTests : TestKit
{
    private const string Plugin = "test-journal";

    private readonly JournalExamples clock = new();
    private readonly RecordingIndex index = new();
    private readonly ITestJournal journal;
    private readonly TestProbe shard;
    private StationHistorySettings settings;

    public StationHistoryTests() : base($$"""
        {{TestActorSystem.Hocon}}
        akka.loglevel = OFF
        akka.test.single-expect-default = 60s
        {{Plugin}} {
          class = "Akka.Persistence.TestKit.TestJournal, Akka.Persistence.TestKit"
          plugin-dispatcher = "akka.actor.default-dispatcher"
          circuit-breaker.call-timeout = 120s
        }
        """)
    {
        journal = TestJournal.FromRef(Persistence.Instance.Apply(Sys).JournalFor(Plugin));
        shard = CreateTestProbe();
        settings = new StationHistorySettings(Plugin, index, () => new Dictionary<string, long> { ["load"] = 90 * Day }, clock)
        {
            IdleLimit = TimeSpan.FromHours(1),
        };
    }

    [Fact]
    public async Task The_actor_acknowledges_only_after_the_journal_has_written()
    {
        var (entered, release) = (new TaskCompletionSource(), new TaskCompletionSource());
        await journal.OnWrite.FailIf(async _ =>
        {
            entered.TrySetResult();
            await release.Task;
            return false;
        });
        var actor = Start();
        actor.Tell(Store(clock.Result(Hour, 1)), TestActor);
        await entered.Task;
        HasMessages.ShouldBeFalse();

        release.SetResult();
        (await ExpectMsgAsync<HistoryDone>()).Stored.ShouldBe(1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_result_whose_write_failed_is_stored_when_it_is_repeated_after_a_newer_result(bool isRejected)
    {
        await (isRejected ? journal.OnWrite.Reject() : journal.OnWrite.Fail());
        var first = Start();
        await WatchAsync(first);
        first.Tell(Store(clock.Result(2 * Hour, 1)), TestActor);
        await ExpectMsgAsync<HistoryFailed>();
        await ExpectTerminatedAsync(first);

        await journal.OnWrite.SetInterceptorAsync(index);
        var second = Start();
        (await StoredAsync(second, clock.Result(Hour, 2))).ShouldBe(1);
        (await StoredAsync(second, clock.Result(2 * Hour, 1))).ShouldBe(1);
        (await StoredAsync(second, clock.Result(2 * Hour, 1), clock.Result(Hour, 2))).ShouldBe(0);
    }

    [Fact]
    public async Task Activation_replays_no_event_and_a_new_result_needs_no_lookup()
    {
        await journal.OnWrite.SetInterceptorAsync(index);
        (await StoredAsync(Start(), [.. Enumerable.Range(1, 500).Select(hours => clock.Result(hours * Hour, hours))])).ShouldBe(500);

        await journal.OnRecovery.Fail();
        (await StoredAsync(Start(), clock.Result(0, 0))).ShouldBe(1);
        index.Lookups.ShouldBe(0);
        index.Written.Last().SequenceNr.ShouldBe(501);
    }

    [Fact]
    public async Task A_failed_lookup_is_reported_and_stores_nothing()
    {
        await journal.OnWrite.SetInterceptorAsync(index);
        var actor = Start();
        index.IsDown = true;
        actor.Tell(Store(clock.Result(Hour, 1)), TestActor);
        (await ExpectMsgAsync<HistoryFailed>()).Reason.ShouldBe("The database is down.");
        actor.Tell(new ForgetStation("S1", clock.NowMs), TestActor);
        await ExpectMsgAsync<HistoryFailed>();
        index.Written.ShouldBeEmpty();

        index.IsDown = false;
        (await StoredAsync(actor, clock.Result(Hour, 1))).ShouldBe(1);
    }

    [Fact]
    public async Task An_idle_actor_passivates()
    {
        settings = settings with { IdleLimit = TimeSpan.FromMilliseconds(10) };
        var actor = Start();
        await WatchAsync(actor);
        actor.Tell((await shard.ExpectMsgAsync<Passivate>()).StopMessage);
        await ExpectTerminatedAsync(actor);
    }

    [Fact]
    public async Task An_actor_above_the_limit_of_active_actors_passivates_after_its_request_and_finishes_pending_writes()
    {
        settings = settings with { ActiveMax = 0 };
        await journal.OnWrite.SetInterceptorAsync(index);
        var actor = Start();
        await WatchAsync(actor);
        await StoredAsync(actor, clock.Result(2 * Hour, 1));
        var stop = (await shard.ExpectMsgAsync<Passivate>()).StopMessage;

        actor.Tell(Store(clock.Result(Hour, 2)), TestActor);
        actor.Tell(stop);
        (await ExpectMsgAsync<HistoryDone>()).Stored.ShouldBe(1);
        await ExpectTerminatedAsync(actor);
        settings.IsCrowded.ShouldBeFalse();
    }

    private static StoreResults Store(params StationResult[] results) => new("S1", results);

    private IActorRef Start() => shard.ChildActorOf(StationHistory.PropsOf("station-S1", settings));

    private async Task<int> StoredAsync(IActorRef actor, params StationResult[] results)
    {
        actor.Tell(Store(results), TestActor);
        return (await ExpectMsgAsync<HistoryDone>()).Stored;
    }

    /// <summary>An index of the events that the test journal writes.</summary>
    private sealed class RecordingIndex : IJournalIndex, IJournalInterceptor
    {
        public ConcurrentQueue<IPersistentRepresentation> Written { get; } = new();
        public bool IsDown { get; set; }
        public int Lookups { get; private set; }

        private IEnumerable<StationResult> Results =>
            Written.Select(write => write.Payload is Tagged tagged ? tagged.Payload : write.Payload).OfType<StationResult>();

        public Task InterceptAsync(IPersistentRepresentation message)
        {
            Written.Enqueue(message);
            return Task.CompletedTask;
        }

        public Task<(long NewestMs, long ForgottenMs)> ReadLimitsAsync(string persistenceId, string module, CancellationToken cancellation) => IsDown
            ? throw new HistoryUnavailableException("The database is down.")
            : Task.FromResult((Results.Select(result => result.TimeMs).DefaultIfEmpty(-1).Max(), -1L));

        public Task<List<StationResult>> FindAsync(string persistenceId, string module, long timeMs, string? span, CancellationToken cancellation)
        {
            Lookups++;
            return Task.FromResult(Results.Where(result => result.TimeMs == timeMs).ToList());
        }

        public Task DeleteBeforeAsync(string persistenceId, long sequenceNumber, CancellationToken cancellation) => throw new NotSupportedException();
    }
}
