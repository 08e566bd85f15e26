using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.Recompute;
using Analytics.Actors.Tool.Terminal;
using Analytics.Actors.Tool.Topics;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>Locates a batch id in the past records of Kafka.</summary>
/// <param name="TimeMs">No call of the batch is earlier than this time, in Unix milliseconds.</param>
internal sealed record PastBatch(string Id, long TimeMs)
{
    /// <summary>The record that opened the batch, if the id names one.</summary>
    public RecordAddress? Record { get; init; }

    /// <summary>True if an offline run gives the batch another id, so that only its time identifies the call.</summary>
    public bool IsFoundByTime { get; init; }

    /// <exception cref="BadArgumentsException">The id is invalid, or Kafka does not have the record that it names.</exception>
    public static async Task<PastBatch> FindAsync(
        KafkaTarget target, PipelineConfiguration pipeline, ModuleConfiguration module, string id, string station, long nowMs,
        CancellationToken cancellation)
    {
        var (topic, rest) = id.Split(':', 2) is [var first, var second] ? (first, second) : (id, "");
        if (rest.Length > 0 && (topic == module.Name || pipeline.Topics.ContainsKey(topic)) && rest.Split(':') is [.., var marked]
            && marked.Split('-') is ["recomputed", var time, _] && Number(time) is { } recomputedMs)
            return new PastBatch(id, recomputedMs) { IsFoundByTime = true };

        var isKnown = topic == module.Name || pipeline.Topics.ContainsKey(topic) || pipeline.Sources.ContainsKey(topic);
        // The ids of windows and periods end with a time, which has two colons of its own.
        if (isKnown && rest.Split(':') is [.., var hour, var minute, var seconds] && seconds.EndsWith('Z')
            && DateTimeOffset.TryParse($"{hour}:{minute}:{seconds}", CultureInfo.InvariantCulture, out var start))
            return new PastBatch(id, Math.Min(start.ToUnixTimeMilliseconds(), nowMs));

        using var log = new KafkaLog(target);
        if (RecomputeObserver.NumberedPrefix(pipeline, id, station) is not null)
        {
            if (target.Pipeline.Modules[module.Name].Handler is not null)
                throw Refused(
                    id, "This id ends in a node's call counter, so only its upload has its time, and the batch handler has replaced that upload.");
            var outputs = await log.RangesAsync([module.OutputTopic], cancellation).ConfigureAwait(false);
            using var uploads = KafkaLog.Reader(target, outputs, cancellation);
            return uploads.TakeAll().Where(fetched => fetched.Header(Engine.Outputs.Header.Batch) == id)
                .Select(fetched => RecomputedUpload.Read(fetched.Record.Value.Span)).FirstOrDefault() is { } upload
                ? new PastBatch(id, upload.TimeMs) { IsFoundByTime = true }
                : throw Refused(
                    id, $"This id ends in a node's call counter, so only its upload has its time, and {module.OutputTopic} has no such upload.");
        }

        // A switch of brokers adds a suffix to the ids of a few records, which an offline run does not.
        var stored = rest.Split(':') is [var left, var right] && Number(left) is not null ? Number(right.Split('.')[0]) : null;
        var offset = stored % OffsetNumbering.ShiftStep;
        var partition = offset is not null ? Number(rest.Split(':')[0]) : Origin.TryParse(rest, out var origin) ? origin.Partition : null;
        if (partition is null)
        {
            throw Refused(id, "The value must be a batch id, such as TOPIC:PARTITION:OFFSET or TOPIC:STATION:2025-11-04T02:00:00Z, or "
                + $"{module.Name}:2025-11-04T02:00:00Z for an event-time window. \"analytics results {module.Name}\" prints the ids.");
        }

        var read = KafkaLeadIn.Of(pipeline, new HashSet<string>()).Keys;
        if (!read.Contains(topic)) throw Refused(id, $"Module {module.Name} does not read this topic.{NameHint.DidYouMean(topic, read)}");
        var ranges = await log.RangesAsync([topic], cancellation).ConfigureAwait(false);
        if (ranges.Count == 0) throw target.NoTopic(topic, []);
        if (partition >= ranges.Count) throw Refused(id, $"Topic {topic} has only the partitions 0 to {ranges.Count - 1}.");
        var found = FindRecord(target, id, ranges[(int)partition], offset, rest, nowMs, cancellation);
        if (stored is not { } storedOffset) return found;
        var address = found.Record!.Value with { Offset = storedOffset };
        return found with { Id = TopicBatches.IdOf(address.Partition, storedOffset), Record = address };
    }

    /// <summary>Returns the error for an id that leads to no call.</summary>
    public static BadArgumentsException Refused(string id, string why) => new($"--at {Visible(id)}: {why}");

    private static PastBatch FindRecord(
        KafkaTarget target, string id, OffsetRange range, long? offset, string origin, long nowMs, CancellationToken cancellation)
    {
        if (offset < range.From)
            throw Refused(id, $"Retention has removed this record. {range.Partition} now starts at offset {range.From}.");
        if (offset >= range.End) throw Refused(id, $"There is no such record. {range.Partition} ends before offset {range.End}.");
        using var reader = KafkaLog.Reader(target, [range with { From = offset ?? range.From }], cancellation, offset is null ? null : 0);
        while (offset is null && reader.Peek(0) is { } other && other.Record.Origin != origin) reader.Take(0);
        var times = new ArrivalTimes(target.Pipeline.HasEstimatedOrder(range.Partition.Topic));
        return reader.Peek(0) is { Record: var record } && record.Offset == (offset ?? record.Offset)
            ? new PastBatch(id, KafkaMerge.Read(reader, [times], nowMs).First().ClockMs)
            {
                Record = new RecordAddress(range.Partition, record.Offset),
            }
            : throw Refused(id, $"{range.Partition} does not have this record. Retention or compaction may have removed it.");
    }

    private static long? Number(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
