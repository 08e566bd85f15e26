using Analytics.Actors.Core;

namespace Analytics.Actors.Tool.Demo;

/// <summary>
/// Deliberately drops or duplicates station events inside the node, after deduplication. The demo's checks must report exactly these faults. Called
/// on the threads of all shard executors.
/// </summary>
internal sealed class FaultInjector(int drop, int duplicate, Func<string, bool> isSource)
{
    // The first records only initialise the stations. A fault in a running station is harder to detect.
    private const int SparedEvents = 100;
    private const int EventsBetween = 10;

    private long seen;

    /// <summary>Returns how many of the first <paramref name="events"/> events are dropped if <paramref name="drop"/> drops were requested.</summary>
    public static long DroppedOf(long events, int drop) => Math.Clamp((events - SparedEvents) / EventsBetween, 0, drop);

    /// <summary>Returns how often to apply this event.</summary>
    public int Times(SourcePartition source, EventOffset place)
    {
        if (!isSource(source.Topic)) return 1;
        var number = Interlocked.Increment(ref seen);
        if (number <= SparedEvents || number % EventsBetween != 0) return 1;
        var fault = (number - SparedEvents) / EventsBetween;
        return fault <= drop ? 0 : fault - drop <= duplicate ? 2 : 1;
    }
}
