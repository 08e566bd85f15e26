using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Outputs;

/// <summary>An answer that a station gave.</summary>
/// <param name="BatchId">Empty: of a call that no batch waits for.</param>
/// <param name="Attempt">Which attempt of a call it came from; 0: nothing was called.</param>
/// <param name="Call">Of the call, where there was one.</param>
internal readonly record struct RecentAnswer(
    long AtMs, string Station, string Module, string BatchId, Outcome Outcome, string Reason, int Attempt, AnsweredCall? Call = null);

/// <summary>The call that an answer came from.</summary>
/// <param name="BeganMs">When its last attempt was ordered, ms; 0 where another owner did.</param>
/// <param name="TookMs">How long the module worked on it.</param>
/// <param name="Without">Topics that its input did not have, and outputs that it had from before.</param>
internal readonly record struct AnsweredCall(long BeganMs, long TookMs, IReadOnlyList<string> Without);

/// <summary>The last answers of one shard's stations, for people to look at. In memory only: a new owner begins with none.</summary>
internal sealed class RecentAnswers
{
    private const int Kept = 4_096;

    private readonly Queue<RecentAnswer> answers = new();

    public void Add(in RecentAnswer answer)
    {
        if (answers.Count == Kept) answers.Dequeue();
        answers.Enqueue(answer);
    }

    /// <summary>The last one of each station and module that came from a call, the newest first.</summary>
    /// <param name="module">Only this one's; null: all.</param>
    public IEnumerable<RecentAnswer> Last(string? module) => answers.Where(answer => answer.Attempt > 0 && (module is null || answer.Module == module))
        .Reverse().DistinctBy(answer => (answer.Station, answer.Module));

    /// <summary>The newest of one station, and the last of each of its modules, the newest first.</summary>
    public IReadOnlyList<RecentAnswer> Of(string station, int most)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        return answers.Where(answer => answer.Station == station).Reverse().Where((answer, index) => seen.Add(answer.Module) || index < most).ToList();
    }
}
