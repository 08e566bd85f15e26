using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Producing;

/// <summary>Produces outbox entries as records, with their headers, metrics and traces. Not thread-safe.</summary>
internal sealed class OutputRecords(NodeObserver observer, TimeProvider time)
{
    // The headers of the entry that is being sent.
    private readonly List<RecordHeader> headers = [];

    /// <param name="done">See <see cref="PartitionProducer.Send"/>.</param>
    public void Produce<TState>(
        PartitionProducer producer, OutboxEntry entry, long timestampMs, TState state, Action<TState, SendOutcome> done)
    {
        var activity = TakeHeaders(entry);
        var begun = time.GetTimestamp();
        observer.SendBegins();
        CrashPoint.Reached(CrashPoint.OutboxBeforeSend);
        var value = entry.Value.Length == 0 ? default(ReadOnlyMemory<byte>?) : entry.Value;
        producer.Send(entry.Destination, entry.Key, value, CollectionsMarshal.AsSpan(headers), timestampMs, outcome =>
        {
            observer.SendEnded(entry.Destination.Topic, time.GetElapsedTime(begun), outcome.Result == SendResult.Sent);
            if (outcome.Result == SendResult.Sent) CrashPoint.Reached(CrashPoint.OutboxSent);
            if (outcome.Result == SendResult.Sent) activity?.SetTag("kafka.offset", outcome.Offset);
            else if (activity is not null) Activities.Fail(activity, outcome.Result.ToString().ToLowerInvariant(), outcome.Error);
            activity?.Dispose();
            done(state, outcome);
        });
    }

    public void WarnOfRefusal(OutputRefused refused, OutboxEntry entry) => observer.Warn(
        $"{entry.Destination} rejected output {entry.Sequence} of shard {refused.Shard} ({entry.Value.Length} bytes). "
        + $"The output becomes a dead letter{(refused.IsTooLarge ? ", unless it can be divided" : "")}. Cause: {refused.Reason}");

    // Propagates an upload's traces to the send span and to the consumers of the record.
    private Activity? TakeHeaders(OutboxEntry entry)
    {
        headers.Clear();
        List<string>? traces = null;
        for (var index = 0; index < entry.Headers.Count; index++)
        {
            var (name, value) = entry.Headers[index];
            if (name == Header.TraceParent) (traces ??= []).Add(value);
            // The key of a batch's upload is the batch id, which is also a header.
            else headers.Add(
                new RecordHeader(name, entry.Key is { } key && Ascii.Equals(key, value) ? key : Encoding.UTF8.GetBytes(value)));
        }

        if (traces is null) return null;
        var sending = Traces.BeginSend(entry.Destination, traces);
        var (parent, state) = TraceText.Split(Traces.ContextOf(sending) ?? traces[^1]);
        headers.Add(new RecordHeader(Header.TraceParent, Encoding.UTF8.GetBytes(parent)));
        if (state is not null) headers.Add(new RecordHeader(Header.TraceState, Encoding.UTF8.GetBytes(state)));
        return sending;
    }
}
