using System.Text;
using Analytics.Actors.Core.Records;
using Confluent.Kafka;
using CorePartition = Analytics.Actors.Core.TopicPartition;
using Header = Analytics.Actors.Engine.Outputs.Header;

namespace Analytics.Actors.Kafka;

/// <summary>Reads an offset range of one partition once, without joining a consumer group.</summary>
internal static class LogReader
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Lazily reads the records from an offset up to an end offset that the log has already reached.</summary>
    /// <param name="group">Identifies the reader to the brokers. The group is never joined.</param>
    /// <exception cref="BrokerUnavailableException">No record arrived within the timeout.</exception>
    public static IEnumerable<LogRecord> Read(KafkaClientOptions options, string group, CorePartition partition, long from, long end, ClientLog? log)
    {
        if (from >= end) yield break;
        var configuration = options.ForReader("left", group);
        // The last record may be followed only by transaction markers.
        configuration["enable.partition.eof"] = "true";
        using var consumer = ClientConversions.NewConsumer(configuration, options.Tokens, new ClientLogger("left", log));
        consumer.Assign(new PartitionOffset(partition, from).ToClient());
        while (Next(consumer, partition) is { IsPartitionEOF: false } found && found.Offset.Value < end)
        {
            var origin = found.Message.Headers?.TryGetLastBytes(Header.Origin, out var bytes) == true ? Encoding.UTF8.GetString(bytes) : null;
            yield return new LogRecord(partition, found.Offset.Value, found.Message.Timestamp.UnixTimestampMs, found.Message.Value ?? [], found.Message.Key,
                origin, HasValue: found.Message.Value is not null);
            if (found.Offset.Value == end - 1) break;
        }
    }

    private static ConsumeResult<byte[]?, byte[]?> Next(IConsumer<byte[]?, byte[]?> consumer, CorePartition partition)
    {
        try
        {
            return consumer.Consume(IdleTimeout)
                ?? throw new BrokerUnavailableException($"Cannot read {partition}: no records were received for {IdleTimeout.TotalSeconds:0} s.");
        }
        catch (ConsumeException failed)
        {
            throw new BrokerUnavailableException($"Cannot read {partition}: {failed.Error.Reason}", failed);
        }
    }
}
