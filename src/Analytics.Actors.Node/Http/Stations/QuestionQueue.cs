using System.Threading.Channels;
using Akka.Actor;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Views;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Membership.Questions;

namespace Analytics.Actors.Node.Http.Stations;

/// <summary>
/// Answers the questions to this node's stations in rounds. One task does all the work, so questions use at most one database connection. A question that
/// cannot be answered yet is dropped, and its asker repeats it.
/// </summary>
/// <remarks>Invariant <c>answers-are-current</c>: a node can lose a shard without knowing it. Each round therefore reads the epochs from the store after
/// its questions have arrived, and answers only for the shards that no other owner has taken over.</remarks>
internal sealed class QuestionQueue
{
    public const int WaitingMax = 2_000;

    // The executors capture the stations of a round between two records.
    private const int RoundMax = 32;

    private static readonly TimeSpan StoreRetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly Channel<Asked> queue = Channel.CreateUnbounded<Asked>(new UnboundedChannelOptions { SingleReader = true });

    // The questions in the queue and in the current round.
    private readonly Dictionary<(IActorRef Asker, long Number), Asked> waiting = [];
    private readonly IShardAccess node;
    private readonly IClusterStore store;
    private readonly QuestionBudget budget;

    public QuestionQueue(IShardAccess node, IClusterStore store, TimeProvider time)
    {
        this.node = node;
        this.store = store;
        budget = new QuestionBudget(time);
        Completion = RunAsync();
    }

    /// <summary>Completes when the queue is closed and empty.</summary>
    public Task Completion { get; }

    /// <inheritdoc cref="QuestionHandler"/>
    public void Accept(Question question, IActorRef asker)
    {
        var asked = new Asked(question, asker);
        lock (waiting)
        {
            if (waiting.TryGetValue(asked.Key, out var earlier)) earlier.IsCanceled |= question.Canceled;
            if (earlier is not null || question.Canceled) return;
            if (waiting.Count < WaitingMax)
            {
                waiting.Add(asked.Key, asked);
                queue.Writer.TryWrite(asked);
                return;
            }
        }

        Send(asked, StationAnswers.Refusal($"Node {node.Options.NodeId} already has {WaitingMax} questions to answer. Ask again later.", isOverloaded: true));
    }

    public void Close() => queue.Writer.TryComplete();

    private async Task RunAsync()
    {
        List<Asked> round = [];
        while (await queue.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            Fill(round);
            if (round.Count == 0) continue;
            var isStoreAvailable = await TryAnswerAsync(round).ConfigureAwait(false);
            lock (waiting)
            {
                foreach (var asked in round) waiting.Remove(asked.Key);
            }

            round.Clear();
            budget.Spend(isStoreAvailable ? QuestionBudget.Round : StoreRetryDelay);
            await budget.RepayAsync().ConfigureAwait(false);
        }
    }

    private void Fill(List<Asked> round)
    {
        lock (waiting)
        {
            while (round.Count < RoundMax && queue.Reader.TryRead(out var asked))
            {
                if (asked.IsCanceled) waiting.Remove(asked.Key);
                else round.Add(asked);
            }
        }
    }

    private async Task<bool> TryAnswerAsync(List<Asked> round)
    {
        try
        {
            var captures = round.ConvertAll(asked => CaptureAsync(asked.Question));
            var owners = await store.ReadOwnersAsync(CancellationToken.None).ConfigureAwait(false);
            foreach (var (asked, capture) in round.Zip(captures))
            {
                if (await FindAnswerAsync(asked.Question, capture, owners).ConfigureAwait(false) is not { } answer) continue;
                budget.Spend(QuestionBudget.CostOfAnswer(answer.CalculateSize()));
                Send(asked, answer);
                if (budget.IsExhausted) await budget.RepayAsync().ConfigureAwait(false);
            }

            return true;
        }
        catch (Exception failure) when (IsTemporary(failure))
        {
            return false;
        }
        catch (Exception failure)
        {
            foreach (var asked in round) Send(asked, Failed(failure));
            return false;
        }
    }

    // Returns null if this node does not run the shard.
    private async Task<Found?> CaptureAsync(Question question) =>
        node.Shards is { } shards ? await shards.AskShard(new ShardId(question.Shard), shard => Find(shard, question)).ConfigureAwait(false) : null;

    private Found? Find(ReadOnlyShard? shard, Question question)
    {
        if (shard is null) return null;
        var id = question.Station;
        // Only an input has global windows, whose capture can need a copy.
        var globals = node.Pipeline.Modules.GetValueOrDefault(question.Module)?.Topics ?? [];
        // The store can still have the rows of a resident station that has become empty.
        return shard.FindResident(id) is not null
            ? new Found(shard.Id, shard.Epoch, Resident: StationViews.CaptureState(shard, id, globals))
            : new Found(shard.Id, shard.Epoch, StoredContext: StationViews.ShardContext(shard, id, globals));
    }

    private async Task<Answer?> FindAnswerAsync(Question question, Task<Found?> capture, IReadOnlyList<ShardOwnerRow> owners)
    {
        try
        {
            if (await capture.ConfigureAwait(false) is not { } found) return null;
            var isOwner = owners.Contains(new ShardOwnerRow(found.Shard, node.Options.NodeId, found.Epoch, IsReleased: false));
            if (!isOwner) return null;
            if (found.StoredContext is not { } context) return StationAnswers.Of(node, question, found.Resident);
            budget.Spend(QuestionBudget.StoredStation);
            var rows = await node.Stored.StationAsync(found.Shard, question.Station).ConfigureAwait(false);
            return StationAnswers.Of(node, question, StationViews.Restore(node, context, rows));
        }
        catch (Exception failure) when (!IsTemporary(failure))
        {
            return Failed(failure);
        }
    }

    // The store is unavailable, or this node is stopping.
    private static bool IsTemporary(Exception failure) => failure is StoreUnavailableException or OperationCanceledException or ObjectDisposedException;

    private Answer Failed(Exception failure) => StationAnswers.Refusal($"Node {node.Options.NodeId} has failed to read the station: {failure.Message}");

    private void Send(Asked asked, Answer answer)
    {
        if (answer.Refusal is { } refusal) node.Observer.Metrics.Questions.Refused(refusal.Overloaded);
        else node.Observer.Metrics.Questions.Answered();
        answer.Number = asked.Question.Number;
        asked.Asker.Tell(answer, ActorRefs.NoSender);
    }

    /// <param name="StoredContext">Set if the station must be read from the store.</param>
    private sealed record Found(ShardId Shard, Epoch Epoch, CapturedStation? Resident = null, CapturedStation? StoredContext = null);

    private sealed record Asked(Question Question, IActorRef Asker)
    {
        public (IActorRef, long) Key => (Asker, Question.Number);

        public bool IsCanceled { get; set; }
    }
}
