using System.Net;
using System.Text.Json;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Soak;

/// <summary>Sends the records and the questions of a fleet whose stations keep changing. Every record has a new station and an invalid item.</summary>
internal sealed class SoakTraffic(Cluster cluster, IAnalyticsClient client) : IDisposable
{
    private const int ActiveStations = 400, StationsPerRecord = 40, QuestionsPerRecord = 4;

    private static readonly TimeSpan RecordInterval = TimeSpan.FromMilliseconds(200);

    private readonly SourceProducer producer = new(cluster.Bootstrap, Cluster.Partitions);
    private readonly Random random = new(TestOptions.Seed);
    private readonly HttpClient http = new();
    private int deleted;

    /// <summary>The number of records so far, which is also the lowest number of an active station.</summary>
    public int Records { get; private set; }

    /// <summary>The stations below this number are forgotten.</summary>
    public int Forgotten { get; private set; }

    /// <summary>The number of stations that existed when they were forgotten.</summary>
    public int Deleted => deleted;

    public int Answers { get; private set; }

    public async Task RunAsync(CancellationToken ending)
    {
        using var pace = new PeriodicTimer(RecordInterval);
        List<Task<StationSnapshot?>> questions = [];
        while (!ending.IsCancellationRequested && await pace.WaitForNextTickAsync(CancellationToken.None))
        {
            var stations = Enumerable.Range(Records, ActiveStations).OrderBy(_ => random.Next()).Take(StationsPerRecord);
            var items = stations.Select(station => new { stationId = $"S{station}", n = (object)Records }).Append(new { stationId = "", n = (object)"none" });
            await producer.SendAsync(Cluster.Feed, null, JsonSerializer.Serialize(items));
            Records++;
            for (var count = 0; count < QuestionsPerRecord; count++) questions.Add(client.GetStationAsync(AnyStation(), CancellationToken.None));
            Answers += questions.Count(question => question is { IsCompletedSuccessfully: true, Result: not null });
            questions.RemoveAll(question => question.IsCompleted);
        }

        await ((Task)Task.WhenAll(questions)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    /// <summary>Forgets the stations that have been silent for a minute or more, as an operator does when a site closes.</summary>
    public async Task ForgetSilentStationsAsync(Cluster.ClusterNode through)
    {
        var silentBelow = Records - (int)(TimeSpan.FromMinutes(1) / RecordInterval);
        var route = new Uri((await through.ApiAsync())!, "api/v1/station/forget");
        var stations = Enumerable.Range(Forgotten, Math.Max(0, silentBelow - Forgotten)).ToList();
        await Parallel.ForEachAsync(stations, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (station, _) =>
            await Wait.UntilAsync(() => TryForgetAsync(route, station), Waiting.Timeout, cluster.State));
        Forgotten += stations.Count;
    }

    public void Dispose()
    {
        producer.Dispose();
        http.Dispose();
    }

    // A shard refuses commands while it restarts with new code.
    private async Task<bool> TryForgetAsync(Uri route, int station)
    {
        using var response = await http.PostAsJsonAsync(route, new { id = $"S{station}", by = "test" });
        if (response.IsSuccessStatusCode) Interlocked.Increment(ref deleted);
        return response.StatusCode is HttpStatusCode.OK or HttpStatusCode.NotFound;
    }

    // A third each is silent or forgotten, active, and unknown.
    private string AnyStation() => $"S{random.Next(Records - ActiveStations, Records + (2 * ActiveStations))}";
}
