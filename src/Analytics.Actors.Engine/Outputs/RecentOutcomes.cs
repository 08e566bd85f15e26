using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>A recent outcome of a station, kept for diagnostics.</summary>
/// <param name="BatchId">Empty if no batch waited for the call.</param>
/// <param name="Attempt">The attempt that produced the outcome; 0 if the module was not called.</param>
/// <param name="Call">Details of the call, if there was one.</param>
internal readonly record struct RecentOutcome(
    long AtMs, string Station, string Module, string BatchId, Outcome Outcome, string Reason, int Attempt, CompletedCall? Call = null);

/// <summary>Details of the module call that produced an outcome.</summary>
/// <param name="BeganMs">When the last attempt was dispatched, in ms; 0 if a previous owner dispatched it.</param>
/// <param name="TookUs">How long the module ran, in microseconds.</param>
/// <param name="Without">The topics that were missing from the input or were stale outputs.</param>
internal readonly record struct CompletedCall(long BeganMs, long TookUs, IReadOnlyList<string> Without)
{
    public long TookMs => TookUs / 1_000;
}

/// <summary>A bounded history of the latest outcomes of one shard's stations, for diagnostics. It is not persisted, so a new owner starts empty.</summary>
/// <remarks>Batch ids are copied inline into the ring. As strings they would survive garbage collections, which pause all threads while they move
/// objects.</remarks>
internal sealed class RecentOutcomes
{
    // The ring grows by blocks, so that growing copies nothing and no array reaches the large object heap.
    private const int Capacity = 4_096, BlockLength = 64;

    private readonly Held[]?[] blocks = new Held[Capacity / BlockLength][];
    private long added;

    public void Add(in RecentOutcome outcome) => At(added++) = new Held(outcome);

    /// <summary>Removes the outcomes of a station. An empty entry has no station and no attempt, so no search finds it.</summary>
    public void Forget(string station)
    {
        for (var number = added - 1; number >= Math.Max(0, added - Capacity); number--)
            if (At(number).Outcome.Station == station) At(number) = default;
    }

    /// <summary>Returns the latest outcome of an actual call for each station and module, newest first.</summary>
    /// <param name="module">The module to return outcomes for, or null for all modules.</param>
    public IEnumerable<RecentOutcome> Last(string? module) =>
        NewestFirst().Where(held => held.Outcome.Attempt > 0 && (module is null || held.Outcome.Module == module))
            .DistinctBy(held => (held.Outcome.Station, held.Outcome.Module)).Select(held => held.Whole);

    /// <summary>Returns a station's newest outcomes, plus the latest outcome of each of its modules, newest first.</summary>
    public IReadOnlyList<RecentOutcome> Of(string station, int most)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        List<RecentOutcome> found = [];
        // Each question to a passivated or unknown station scans the ring on the shard's thread, so the loop copies only the matches.
        for (var number = added - 1; number >= Math.Max(0, added - Capacity); number--)
        {
            ref readonly var held = ref At(number);
            if (held.Outcome.Station != station) continue;
            var isLatestOfModule = seen.Add(held.Outcome.Module);
            if (isLatestOfModule || found.Count < most) found.Add(held.Whole);
        }

        return found;
    }

    private ref Held At(long number) => ref (blocks[number % Capacity / BlockLength] ??= new Held[BlockLength])[number % BlockLength];

    private IEnumerable<Held> NewestFirst()
    {
        for (var number = added - 1; number >= Math.Max(0, added - Capacity); number--) yield return At(number);
    }

    private readonly struct Held
    {
        private readonly IdBytes batchId;
        private readonly int length;

        // An id that does not fit into the inline bytes remains a string.
        public Held(in RecentOutcome outcome) =>
            Outcome = Ascii.FromUtf16(outcome.BatchId, batchId, out length) == OperationStatus.Done ? outcome with { BatchId = "" } : outcome;

        /// <summary>The outcome. Its batch id is empty if the id is stored inline.</summary>
        public readonly RecentOutcome Outcome;

        public RecentOutcome Whole => Outcome.BatchId.Length > 0 ? Outcome : Outcome with { BatchId = Encoding.ASCII.GetString(batchId[..length]) };
    }

    [InlineArray(52)]
    private struct IdBytes
    {
        private byte first;
    }
}
