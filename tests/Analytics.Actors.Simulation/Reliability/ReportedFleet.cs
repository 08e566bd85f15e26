using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Derives the timelines and attempts of a fleet as <c>report</c> does: one shard reads the records in order, without lag or a store.
/// </summary>
internal sealed class ReportedFleet : VirtualTimeNode
{
    private readonly Dictionary<(string Charger, string Gun), List<GunInterval>> timelines = [];
    private readonly List<(string Charger, ChargeAttempt Attempt)> attempts = [];

    public ReportedFleet(PipelineConfiguration pipeline, string topic, IReadOnlyList<FleetRecord> records)
        : base(pipeline, records[0].TimestampMs, shards: 1, skipsIdleWork: true, divertsViewItems: true)
    {
        var partition = new TopicPartition(topic, 0);
        foreach (var (offset, record) in records.Index())
        {
            AdvanceTo(record.TimestampMs);
            Apply(new LogRecord(partition, offset, record.TimestampMs, Encoding.UTF8.GetBytes(record.Frame), Encoding.UTF8.GetBytes(record.Charger)));
        }
    }

    /// <summary>Returns how a timeline differs before a time, or null.</summary>
    public string? CompareTimeline(string charger, string gun, IEnumerable<GunInterval> intervals, long untilMs)
    {
        var (actual, expected) = (Before(intervals), Before(timelines[(charger, gun)]));
        return actual.SequenceEqual(expected) ? null
            : $"{charger}/{gun} has {string.Join(", ", actual.Except(expected))}, the report has {string.Join(", ", expected.Except(actual))}";

        List<GunInterval> Before(IEnumerable<GunInterval> all) => [.. all.Where(interval => interval.StartMs < untilMs)];
    }

    /// <summary>Returns how the attempts of a gun differ, or null.</summary>
    public string? CompareAttempts(string charger, string gun, IEnumerable<ChargeAttempt> recent)
    {
        List<ChargeAttempt> actual = [.. recent.Select(attempt => new ChargeAttempt(attempt) { Gun = gun })];
        List<ChargeAttempt> expected =
            [.. attempts.Where(known => known.Charger == charger && known.Attempt.Gun == gun).Select(known => known.Attempt).OrderBy(one => one.StartMs)];
        return actual.SequenceEqual(expected) ? null
            : $"{charger}/{gun} has the attempts {string.Join(", ", actual)}, the report has {string.Join(", ", expected)}";
    }

    protected override void OnEvent(ShardEvent happened)
    {
        if (happened is ViewItemDiverted { Topic.Lookup: null } diverted) Take(diverted);
    }

    protected override CallOutcome? OnCall(ModuleCall call) => null;

    private void Take(ViewItemDiverted diverted)
    {
        if (diverted.Topic.Ocpp == OcppView.Availability)
        {
            var item = ReliabilityJson.ReadAvailability(diverted.Item);
            timelines.TryAdd((item.Charger, item.Gun), []);
            GunIntervals.Replace(timelines[(item.Charger, item.Gun)], item.Intervals, item.UntilMs);
        }
        else if (ReliabilityJson.ReadAttempt(diverted.Item) is { Attempt: { } attempt } item)
        {
            if (item.IsWithdrawn) attempts.Remove((item.Charger, attempt));
            else attempts.Add((item.Charger, attempt));
        }
    }
}
