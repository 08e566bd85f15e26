using System.Globalization;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>Creates benchmark topics on an embedded broker that runs in a separate process.</summary>
internal sealed class EmbeddedTopics : IBenchTopics
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly BenchProcess process;

    private EmbeddedTopics(BenchProcess process, string bootstrapServers)
    {
        this.process = process;
        Kafka = KafkaClientOptions.ForEmbeddedBroker(bootstrapServers);
    }

    public KafkaClientOptions Kafka { get; }

    public string GroupPrefix => "bench";

    /// <param name="partitions">The partition count of the default pipeline's topics, which the broker creates at its start.</param>
    public static async Task<EmbeddedTopics> StartAsync(int partitions, CancellationToken cancellation)
    {
        const string announced = "bootstrap: ";
        var count = partitions.ToString(CultureInfo.InvariantCulture);
        var process = BenchProcess.Start("broker", "--brokers", "1", "--port", "0", "--shards", count, "--partitions", count);
        try
        {
            var line = await process.RequestAsync(null, line => line.StartsWith(announced, StringComparison.Ordinal),
                Limit, cancellation).ConfigureAwait(false);
            return new EmbeddedTopics(process, line[announced.Length..]);
        }
        catch
        {
            await process.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public string NameOf(string topic) => topic;

    /// <summary>Creates the topic. If a client has requested the topic before, it already exists with four partitions.</summary>
    public async Task CreateAsync(string topic, int partitions, CancellationToken cancellation)
    {
        var response = await process.RequestAsync(
            string.Create(CultureInfo.InvariantCulture, $"topic {topic} {partitions}"), line =>
                line.Contains(topic, StringComparison.Ordinal), Limit, cancellation).ConfigureAwait(false);
        if (response.StartsWith("error", StringComparison.Ordinal)) throw new BenchFailedException(response);
    }

    public async Task CreateGroupAsync(string group, int shards, Func<Task> endNode, CancellationToken cancellation)
    {
        foreach (var topic in (string[])["dead-letters", "replays"]) await CreateAsync($"{group}.{topic}", shards, cancellation).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => process.DisposeAsync();
}
