using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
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
/// <remarks>
/// The id of a batch is copied into its place in the queue. Kept as it is, each would outlive a collection or two, which stop all threads for as long as
/// they have objects to move.
/// </remarks>
internal sealed class RecentAnswers
{
    private const int Kept = 4_096;

    private readonly Queue<Held> answers = new();

    public void Add(in RecentAnswer answer)
    {
        if (answers.Count == Kept) answers.Dequeue();
        answers.Enqueue(new Held(answer));
    }

    /// <summary>The last one of each station and module that came from a call, the newest first.</summary>
    /// <param name="module">Only this one's; null: all.</param>
    public IEnumerable<RecentAnswer> Last(string? module) =>
        answers.Where(held => held.Answer.Attempt > 0 && (module is null || held.Answer.Module == module))
            .Reverse().DistinctBy(held => (held.Answer.Station, held.Answer.Module)).Select(held => held.Whole);

    /// <summary>The newest of one station, and the last of each of its modules, the newest first.</summary>
    public IReadOnlyList<RecentAnswer> Of(string station, int most)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        return answers.Where(held => held.Answer.Station == station).Reverse().Where((held, index) => seen.Add(held.Answer.Module) || index < most)
            .Select(held => held.Whole).ToList();
    }

    private readonly struct Held
    {
        private readonly IdBytes batchId;
        private readonly int length;

        // An id that does not fit stays as it is.
        public Held(in RecentAnswer answer) =>
            Answer = Ascii.FromUtf16(answer.BatchId, batchId, out length) == OperationStatus.Done ? answer with { BatchId = "" } : answer;

        /// <summary>Mostly without its batch.</summary>
        public RecentAnswer Answer { get; }

        public RecentAnswer Whole => Answer.BatchId.Length > 0 ? Answer : Answer with { BatchId = Encoding.ASCII.GetString(batchId[..length]) };
    }

    [InlineArray(52)]
    private struct IdBytes
    {
        private byte first;
    }
}
