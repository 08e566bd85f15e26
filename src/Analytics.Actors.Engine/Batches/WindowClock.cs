using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Engine.Batches;

/// <summary>
/// The event-time watermark and the open windows of one module and topic, across all partitions of the topic. A window closes when the
/// watermark passes its end plus the module's allowed lateness.
/// </summary>
internal sealed class WindowClock(string module, string topic)
{
    public string Module => module;
    public string Topic => topic;

    /// <summary>The highest event time seen, in Unix milliseconds.</summary>
    public long HighestMs { get; set; }

    /// <summary>
    /// The time before which window starts have expired. An expired window never reopens, because it would be uploaded twice.
    /// </summary>
    public long ForgottenMs { get; set; }

    /// <summary>
    /// Limits event time to the wall clock. Otherwise one producer with a fast clock would close the windows of all other producers and
    /// expire future windows.
    /// </summary>
    public void Bound(long nowMs)
    {
        HighestMs = Math.Min(HighestMs, nowMs);
        ForgottenMs = Math.Min(ForgottenMs, nowMs);
    }

    /// <summary>The open windows, in the order in which they were opened.</summary>
    public List<Batch> Open { get; } = [];

    public WindowClockState Save() => new() { Module = module, Topic = topic, HighestMs = HighestMs, ForgottenMs = ForgottenMs };
}
