using System.Runtime.CompilerServices;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka.Groups;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.LogEvents;

namespace Analytics.Actors.Node.Embedding.Uploads;

/// <summary>Reads the output topic of a module as one member of a consumer group, and drops the records that a node has sent again.</summary>
internal sealed class UploadSubscription(NodeHost node, ModuleConfiguration module, string group)
{
    private readonly RepeatFilter repeats = new();
    private bool hasSkipped;

    public void Warn(string problem) => node.Context.Logger.ClientWarning($"Reading the uploads of module {module.Name} in group {group}: {problem}");

    /// <param name="bind">Returns null for a record that is no upload.</param>
    public async IAsyncEnumerable<T> ReadAsync<T>(Func<GroupRecord, T?> bind, [EnumeratorCancellation] CancellationToken cancellation)
        where T : class
    {
        // Kafka rejects the commits of the nodes while their group has members.
        if (group == ShardSettings.PositionsGroupOf(node.Options.Group))
            throw new ArgumentException($"The nodes commit their own positions to the group \"{group}\". Choose another name.", nameof(group));
        var consumer = new GroupConsumer(node.Running!.Kafka, group, CurrentTopic, node.Context.KafkaLog);
        await using var closing = consumer.ConfigureAwait(false);
        while (true)
        {
            var record = await consumer.NextAsync(cancellation).ConfigureAwait(false);
            var rowHeader = record.HeaderOf(Header.Row);
            if (!repeats.TryAdd(record.Partition.Topic, record.HeaderOf(Header.Origin)) || rowHeader == Header.DeletedRow) continue;
            if (rowHeader is not null) record = record with { Value = ResultRows.ToSingle(record.Value, rowHeader).ToArray() };
            if (bind(record) is { } upload) yield return upload;
            else ReportSkipped(record);
        }
    }

    // A new pipeline version can give the module another output topic, or remove the module.
    private string CurrentTopic() => (node.Pipeline.Modules.GetValueOrDefault(module.Name) ?? module).OutputTopic;

    private void ReportSkipped(GroupRecord record)
    {
        if (hasSkipped) return;
        hasSkipped = true;
        Warn($"another producer wrote offset {record.Offset} of {record.Partition}, which is no upload. The reader skips all such records");
    }
}
