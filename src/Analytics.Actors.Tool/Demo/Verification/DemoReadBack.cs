using Analytics.Actors.Core;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tool.Demo.Verification;

/// <summary>
/// Passes the uploads and dead letters that a separate consumer reads from Kafka to the ledger, so that the ledger does not depend on the nodes' own
/// reports.
/// </summary>
internal sealed class DemoReadBack(DemoLedger ledger, string deadLetterTopic) : IRecordSink
{
    private readonly List<string> failures = [];

    /// <summary>Describes the partitions and dead letters that could not be read.</summary>
    public IReadOnlyList<string> Failures
    {
        get { lock (failures) return [.. failures]; }
    }

    public void OnRecords(RecordRun run)
    {
        foreach (var record in run.Records)
        {
            if (record.Partition.Topic != deadLetterTopic)
            {
                ledger.UploadRead(
                    new UploadRecord(record.Partition.Topic, record.Partition.Partition, record.Offset, record.Origin, record.Value, DemoFeed.NowMs));
            }
            else if (DeadLetterKey.TryRead(record.Value.Span, out var key))
            {
                ledger.DeadLetterRead(key, record.Origin, record.Partition.Topic);
            }
            else
            {
                Fail($"cannot parse the dead letter at {record.Partition} offset {record.Offset}");
            }
        }

        run.Release();
    }

    public void OnOutOfRange(TopicPartition partition, long position) => Fail($"{partition} was trimmed before the demo consumed offset {position}");

    private void Fail(string what)
    {
        lock (failures) failures.Add(what);
    }
}
