using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Charging;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Derives the timelines and attempts of a fleet as <c>report</c> does: one shard reads the records in order, without lag or a store.
/// </summary>
internal sealed class ReportedFleet
{
    private readonly Dictionary<(string Charger, string Gun), List<GunInterval>> timelines = [];
    private readonly List<(string Charger, ChargeAttempt Attempt)> attempts = [];
    private readonly NodeCore core;

    public ReportedFleet(PipelineConfiguration pipeline, string topic, IReadOnlyList<FleetRecord> records)
    {
        var settings = new ShardSettings { Pipeline = pipeline, Group = "report", ShardCount = 1, StoreId = "000000000000", DivertsViewItems = true }
            .WithoutStore();
        core = new NodeCore(new NodeSettings { Shards = settings, CheckpointIntervalMs = Shard.SweepIntervalMs, UrgentIntervalMs = 0 });
        var partition = new TopicPartition(topic, 0);
        var opening = new SourceOpening(partition, 0, 0, 0, null, new SourceRules(partition, 0, [new RulesFrom(0, 0)]))
        {
            Reader = settings.ReaderOf(partition),
        };
        var reader = new RunBuilder(_ => settings);
        var nowMs = records[0].TimestampMs;
        Handle(new ShardsAssigned([new ShardId(0)]), nowMs);
        Handle(new SourceOpened(opening), nowMs);
        foreach (var (offset, record) in records.Index())
        {
            while (core.NextDueMs is { } dueMs && dueMs <= record.TimestampMs) Handle(new TimePassed(), nowMs = Math.Max(nowMs, dueMs));
            nowMs = Math.Max(nowMs, record.TimestampMs);
            List<RoutedRun> runs = [];
            LogRecord[] read = [new(partition, offset, record.TimestampMs, Encoding.UTF8.GetBytes(record.Frame), Encoding.UTF8.GetBytes(record.Charger))];
            reader.Read(opening, offset, read, offset + 1, offset + 1, runs);
            Handle(new RunArrived(runs.Single()), nowMs);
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

    private void Handle(NodeMessage first, long nowMs)
    {
        Queue<NodeMessage> messages = new([first]);
        while (messages.TryDequeue(out var message))
        {
            List<NodeEffect> effects = [];
            List<ShardEvent> events = [];
            core.Handle(message, nowMs, effects);
            core.Settle(nowMs, effects);
            core.TakeEvents(events);
            foreach (var diverted in events.OfType<ViewItemDiverted>().Where(diverted => diverted.Topic.Lookup is null)) Take(diverted);
            foreach (var effect in effects)
            {
                if (NullStore.Respond(effect) is { } response) messages.Enqueue(response);
                if (effect is SendMessage send) messages.Enqueue(new MessageArrived(send.Message));
            }
        }
    }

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
