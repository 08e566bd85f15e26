using System.Globalization;
using System.Text.Json.Nodes;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>Executes single runs of the baseline loops and of the node, and derives rates from their measurements.</summary>
internal static class Runs
{
    // A single pass takes only half a second, so a run consists of several.
    private const int Passes = 3;

    public static Task<RawOutcome> RawAsync(Func<RawOutcome> loop) => Task.Factory.StartNew(
        () =>
        {
            // Start with a clean heap, as far as possible.
            GC.Collect();
            var sum = default(RawOutcome);
            for (var pass = 0; pass < Passes; pass++)
            {
                var one = loop();
                sum = new RawOutcome(
                    sum.Records + one.Records, sum.Seconds + one.Seconds, sum.ProcessorSeconds + one.ProcessorSeconds, sum.AllocatedBytes + one.AllocatedBytes);
            }

            return sum;
        },
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Runs a node of a new group until it has consumed the whole log, and then stops it.</summary>
    /// <param name="uncounted">The number of initial station events to exclude from the measurement.</param>
    /// <param name="uploads">The number of uploads to wait for before the node stops.</param>
    public static async Task<NodeOutcome> NodeAsync(
        BenchNode node, BenchBroker broker, string pipeline, BenchLog log, CancellationToken cancellation, long uncounted = 0, long uploads = 0,
        JsonObject? settings = null)
    {
        await node.StartAsync(broker, pipeline, cancellation, settings).ConfigureAwait(false);
        var outcome = await node.ConsumeAllAsync(log, cancellation, uncounted).ConfigureAwait(false);
        if (uploads > 0) await node.AwaitUploadsAsync(uploads, cancellation).ConfigureAwait(false);
        await node.StopAsync(cancellation).ConfigureAwait(false);
        return outcome;
    }

    /// <summary>Returns the label of a run.</summary>
    public static string Label(int run, BenchOptions options) =>
        run <= 0 ? "warm-up" : string.Create(CultureInfo.InvariantCulture, $"run {run} of {options.Runs}");

    /// <summary>Returns the station counts up to the requested maximum.</summary>
    public static IReadOnlyList<int> Sizes(IReadOnlyList<int> sizes, BenchOptions options) =>
        options.Stations is not { } most ? sizes : sizes.Any(size => size <= most) ? [.. sizes.Where(size => size <= most)] : [most];

    public static double Rate(RawOutcome outcome) => outcome.Records / outcome.Seconds;

    public static double Rate(NodeOutcome outcome) => outcome.Events / outcome.Seconds;

    public static double Microseconds(RawOutcome outcome) => outcome.ProcessorSeconds * 1e6 / outcome.Records;

    public static double Microseconds(NodeOutcome outcome) => outcome.ProcessorSeconds * 1e6 / outcome.Events;
}
