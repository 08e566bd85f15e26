using Akka.Actor;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Questions;

namespace Analytics.Actors.Node.Embedding.Questions;

/// <summary>
/// Asks stations through Cluster Sharding. A message is lost when its shard moves or when this node rejoins, so each question is repeated until it has
/// an answer.
/// </summary>
internal sealed class QuestionAsker(NodeHost node, TimeProvider time)
{
    public const int OpenMax = 1_000;

    private static readonly TimeSpan FirstRepeat = TimeSpan.FromMilliseconds(100), RepeatIntervalMax = TimeSpan.FromMilliseconds(800);

    private readonly Lock gate = new();
    private readonly Dictionary<long, TaskCompletionSource<Answer>> open = [];
    private (ClusterSystem? System, IActorRef? Actor) port;

    // A late answer to an earlier process at this address must not match a question of this process.
    private long lastNumber = Random.Shared.NextInt64(long.MaxValue / 2);

    /// <param name="module">The module whose input is wanted, or empty for a snapshot.</param>
    /// <exception cref="StationUnavailableException">The question was refused.</exception>
    public async Task<Answer> AskAsync(string station, string module, CancellationToken cancellation)
    {
        var question = new Question
        {
            Number = Interlocked.Increment(ref lastNumber), Shard = node.Options.ShardOf(station).Value, Station = station, Module = module,
        };
        var answering = Open(question);
        try
        {
            var answer = await RepeatAsync(question, answering, cancellation).ConfigureAwait(false);
            return answer.Refusal is { } refusal ? throw Unavailable(question, refusal.Reason, refusal.Overloaded) : answer;
        }
        catch (OperationCanceledException)
        {
            // Otherwise, callers with a short timeout would keep the station's node busy with answers that nobody waits for.
            CurrentPort()?.Tell(new Question { Number = question.Number, Shard = question.Shard, Canceled = true }, ActorRefs.NoSender);
            throw;
        }
        finally
        {
            lock (gate) open.Remove(question.Number);
        }
    }

    private static StationUnavailableException Unavailable(Question question, string reason, bool isOverloaded) =>
        new($"Cannot ask station {question.Station}. {reason}") { IsOverloaded = isOverloaded };

    private Task<Answer> Open(Question question)
    {
        var answer = new TaskCompletionSource<Answer>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (gate)
        {
            if (open.Count < OpenMax)
            {
                open.Add(question.Number, answer);
                return answer.Task;
            }
        }

        node.Context.Observer.Metrics.Questions.Refused(isOverloaded: true);
        throw Unavailable(question, $"This application already waits for {OpenMax} answers. Ask fewer stations at a time.", isOverloaded: true);
    }

    private async Task<Answer> RepeatAsync(Question question, Task<Answer> answering, CancellationToken cancellation)
    {
        for (var interval = FirstRepeat; ; interval = interval < RepeatIntervalMax ? interval * 2 : interval)
        {
            cancellation.ThrowIfCancellationRequested();
            CurrentPort()?.Tell(question, ActorRefs.NoSender);
            Task waiting = answering.WaitAsync(interval, time, cancellation);
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (answering.IsCompleted) return await answering.ConfigureAwait(false);
        }
    }

    // Returns null while the node has no actor system. Only a node that asks has a port, because each proxy takes part in every move of a shard.
    private IActorRef? CurrentPort()
    {
        lock (gate)
        {
            if (node.Connections!.Membership.Current is not { } system) return null;
            if (port.System != system) port = (system, StartPort(system));
            return port.Actor;
        }
    }

    private IActorRef? StartPort(ClusterSystem system)
    {
        try
        {
            return system.Actors.ActorOf(Props.Create<QuestionPort>(system, (Action<Answer>)Deliver));
        }
        catch (InvalidOperationException)
        {
            // The actor system is terminating.
            return null;
        }
    }

    private void Deliver(Answer answer)
    {
        lock (gate) open.GetValueOrDefault(answer.Number)?.TrySetResult(answer);
    }
}
