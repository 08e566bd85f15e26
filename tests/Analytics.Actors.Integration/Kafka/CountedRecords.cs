using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Integration.Support;
using Confluent.Kafka;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>
/// Produces records for <see cref="Cluster.Feed"/> that name unique stations and give each a number. The number comes back in the single upload that
/// the record causes.
/// </summary>
internal sealed class CountedRecords : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly Cluster cluster;
    private readonly IProducer<Null, string> producer;
    private int last;

    /// <param name="transactionalId">The producer's transactional id, or null to write without transactions.</param>
    /// <param name="from">The first number.</param>
    public CountedRecords(Cluster cluster, string? transactionalId = null, int from = 1)
    {
        (this.cluster, last) = (cluster, from - 1);
        var configuration = new ProducerConfig { BootstrapServers = cluster.Bootstrap, TransactionalId = transactionalId, Acks = Acks.All, LingerMs = 0 };
        producer = new ProducerBuilder<Null, string>(configuration).Build();
        if (transactionalId is not null) producer.InitTransactions(Limit);
    }

    /// <summary>Writes records to a partition and returns their numbers.</summary>
    public async Task<IReadOnlyList<int>> SendAsync(int partition, int count = 1)
    {
        List<int> numbers = [];
        for (var record = 0; record < count; record++)
        {
            numbers.AddRange((await SendOneAsync(partition, 1)).Numbers);
        }

        return numbers;
    }

    /// <summary>Writes one record with the given number of stations. Returns the stations' numbers and the id of the batch that the record opens.</summary>
    public async Task<(IReadOnlyList<int> Numbers, string Batch)> SendOneAsync(int partition, int stations)
    {
        var numbers = Enumerable.Range(0, stations).Select(_ => Interlocked.Increment(ref last)).ToList();
        var value = $"[{string.Join(',', numbers.Select(number => $$"""{"stationId":"station-{{number}}","n":{{number}}}"""))}]";
        var sent = await producer.ProduceAsync(new TopicPartition(Cluster.Feed, partition), new Message<Null, string> { Value = value });
        return (numbers, $"{Cluster.Feed}:{partition}:{sent.Offset.Value}");
    }

    /// <summary>Writes a record with any value, such as an invalid one.</summary>
    public Task SendTextAsync(int partition, string value) =>
        producer.ProduceAsync(new TopicPartition(Cluster.Feed, partition), new Message<Null, string> { Value = value });

    /// <summary>Writes one record to each listed partition in a single transaction, and then commits or aborts the transaction.</summary>
    public async Task<IReadOnlyList<int>> SendTogetherAsync(bool isCommitted, params int[] partitions)
    {
        producer.BeginTransaction();
        List<int> numbers = [];
        foreach (var partition in partitions) numbers.AddRange(await SendAsync(partition));
        if (isCommitted) producer.CommitTransaction(Limit);
        else producer.AbortTransaction(Limit);
        return numbers;
    }

    /// <summary>Waits until these numbers are uploaded. Fails if another number is uploaded, or if a number is uploaded twice.</summary>
    public async Task WaitUploadedAsync(IEnumerable<int> numbers)
    {
        var expected = numbers.Order().ToList();
        await Wait.UntilAsync(() => Uploaded().Count >= expected.Count, Limit, () => $"{Join(expected)} came back, {Join(Uploaded())} did; {cluster.State()}");
        Uploaded().ShouldBe(expected, cluster.State());
    }

    public void Dispose() => producer.Dispose();

    /// <summary>Returns the uploaded numbers. Uploads are deduplicated by origin.</summary>
    public List<int> Uploaded() =>
    [
        .. cluster.Reader.Records.Where(record => record.Topic == Cluster.Evaluation).DistinctBy(record => record.Origin)
            .Where(record => record.Value.Length > 0)
            .SelectMany(record => JsonDocument.Parse(record.Value).RootElement.GetProperty("stations").EnumerateArray())
            .Select(station => (int)station.GetProperty("energyKwh").GetDouble()).Order(),
    ];

    private static string Join(IEnumerable<int> numbers) => string.Join(", ", numbers.Select(number => number.ToString(CultureInfo.InvariantCulture)));
}
