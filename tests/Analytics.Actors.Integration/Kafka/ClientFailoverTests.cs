using System.Collections.Concurrent;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>
/// Runs the sample application twice, and an application without shards that asks stations and reads uploads. The power of each station rises with every
/// record, so its peak tells the age of an answer.
/// </summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class ClientFailoverTests(SharedKafka kafka)
{
    private const int Partitions = 4, Askers = 4;

    private static readonly string[] Stations = [.. Enumerable.Range(0, 24).Select(number => $"S{number}")];

    private readonly ConcurrentDictionary<string, double> seenKw = new();
    private readonly ConcurrentDictionary<string, string> answeredBy = new();
    private readonly ConcurrentQueue<(string Station, double Kw)> read = new();

    [RealKafkaFact]
    public async Task Questions_and_a_reader_continue_while_a_node_is_killed_and_rejoins()
    {
        using var folder = new TestFolder();
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await admin.DeleteAllAsync();
        await admin.CreateAsync(SampleApplication.Readings, Partitions);
        string[] shared = [$"kafka.bootstrapServers={kafka.Server.Bootstrap}", $"store.url={await SharedPostgreSql.CreateDatabaseAsync()}", "shards=8"];
        using var first = StartNode("first");
        using var ready = await SampleApplication.ConnectAsync(first);
        using var second = StartNode("second");
        await using var application = await EmbeddedApplication.StartAsync([.. shared, $"pipeline={SampleApplication.Pipeline}"]);

        using CancellationTokenSource sending = new(), asking = new();
        var traffic = SendAsync(sending.Token);
        Task[] clients = [ReadAsync(application.Client, asking.Token), .. Enumerable.Range(0, Askers).Select(_ => AskAsync(application.Client, asking.Token))];
        try
        {
            await FlowsAsync("first", "second");
            // The oldest node also runs the shard coordinator.
            first.Send(Signal.Kill);
            await FlowsAsync("second");
            using var restarted = StartNode("first");
            await FlowsAsync("first", "second");

            await sending.CancelAsync();
            var sent = await traffic;
            await UntilAsync(() => read.Count >= sent.Count, () => $"{read.Count} of {sent.Count} uploads are read");
            read.Order().ShouldBe(sent.Order());
        }
        finally
        {
            await sending.CancelAsync();
            await asking.CancelAsync();
            await Task.WhenAll([traffic, .. clients]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        clients.ShouldAllBe(client => client.IsCanceled);

        AnalyticsProcess StartNode(string name) => SampleApplication.Start(folder, [.. shared, $"nodeId={name}", "cluster.host=127.0.0.1", "cluster.port=0"]);

        // Waits until every station has a new upload, and exactly these nodes answer.
        async Task FlowsAsync(params string[] nodes)
        {
            await UntilAsync(() => answeredBy.Count == Stations.Length && answeredBy.Values.ToHashSet().SetEquals(nodes), () => $"{nodes[0]} answers");
            var before = Stations.ToDictionary(station => station, seenKw.GetValueOrDefault);
            await UntilAsync(() => Stations.All(station => seenKw.GetValueOrDefault(station) > before[station] + 2), () => "all stations have uploads");
        }

        Task UntilAsync(Func<bool> condition, Func<string> what) => Wait.UntilAsync(async () =>
        {
            foreach (var ended in clients.Where(client => client.IsCompleted)) await ended;
            return condition();
        }, Waiting.Timeout, () => $"{what()}\n{second.State()}\n{string.Join('\n', application.Log.Lines)}");
    }

    private async Task<List<(string Station, double Kw)>> SendAsync(CancellationToken stop)
    {
        using var producer = new SourceProducer(kafka.Server.Bootstrap, Partitions);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        List<(string, double)> sent = [];
        while (!stop.IsCancellationRequested && await pace.WaitForNextTickAsync(CancellationToken.None))
        {
            var station = Stations[sent.Count % Stations.Length];
            var kw = 1 + (sent.Count / Stations.Length);
            await producer.SendAsync(SampleApplication.Readings, station, $$"""[{"stationId": "{{station}}", "powerKw": {{kw}}}]""");
            sent.Add((station, kw));
        }

        return sent;
    }

    private async Task ReadAsync(IAnalyticsClient client, CancellationToken cancellation)
    {
        await foreach (var upload in client.ReadUploadsAsync<Utilization>("grid_load", "failover", cancellation))
        {
            foreach (var entry in upload.Stations)
            {
                read.Enqueue((entry.StationId, entry.Result.PeakKw));
                seenKw[entry.StationId] = Math.Max(seenKw.GetValueOrDefault(entry.StationId), entry.Result.PeakKw);
            }
        }
    }

    private async Task AskAsync(IAnalyticsClient client, CancellationToken cancellation)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (await pace.WaitForNextTickAsync(cancellation))
        {
            // The station of the newest upload is the most likely to have an outdated answer.
            foreach (var id in new[] { read.LastOrDefault().Station ?? Stations[0], Stations[Random.Shared.Next(Stations.Length)] })
            {
                var seen = seenKw.GetValueOrDefault(id);
                var station = await client.GetStationAsync(id, cancellation);
                (station?.GetState<Peak>("grid_load")?.Kw ?? 0).ShouldBeGreaterThanOrEqualTo(seen, $"the answer of {id} from {station?.Node}");
                answeredBy[id] = station?.Node ?? "";
            }
        }
    }

    private sealed record Utilization(double PeakKw);

    private sealed record Peak(double Kw);
}
