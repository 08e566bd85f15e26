using System.Diagnostics;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Workshop.Bench.Nodes;
using Analytics.Actors.Workshop.Bench.Workloads;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Analytics.Actors.Workshop.Bench.Questions;

/// <summary>An application in the benchmark's process that embeds a node with only the role <c>api</c>, and asks stations at a fixed rate.</summary>
internal sealed class AskingApplication(IHost host, DirectoryInfo folder, int stations) : IAsyncDisposable
{
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(60);

    private readonly IAnalyticsClient client = host.Services.GetRequiredService<IAnalyticsClient>();

    /// <summary>Starts the application, and waits until it has the first answer.</summary>
    /// <param name="shared">The sections of the configuration that all nodes have.</param>
    public static async Task<AskingApplication> StartAsync(
        BenchBroker broker, string group, string pipeline, JsonObject shared, int stations, CancellationToken cancellation)
    {
        var folder = Directory.CreateTempSubdirectory("analytics-bench-");
        var files = new NodeFiles(broker.Kafka, group, broker.Partitions, broker.Translate(pipeline));
        var file = await files.WriteAsync(folder.FullName, shared, cancellation).ConfigureAwait(false);
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ContentRootPath = folder.FullName });
        builder.Services.AddAnalytics(node =>
        {
            node.File = file;
            node.Settings["nodeId"] = "application";
            node.Settings["roles"] = "api";
        });
        var host = builder.Build();
        var application = new AskingApplication(host, folder, stations);
        try
        {
            await host.StartAsync(cancellation).ConfigureAwait(false);
            await application.AskOneAsync(0, cancellation).ConfigureAwait(false);
            return application;
        }
        catch
        {
            await application.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Asks the stations in turn, without waiting for earlier answers. Returns the latencies in milliseconds.</summary>
    public async Task<IReadOnlyList<double>> AskAsync(double perSecond, double seconds, CancellationToken cancellation)
    {
        List<Task<double>> questions = [];
        // A timer would send the questions in groups.
        await Task.Factory.StartNew(() =>
        {
            var begun = Stopwatch.StartNew();
            while (questions.Count < perSecond * seconds && !cancellation.IsCancellationRequested)
            {
                var isDue = questions.Count <= begun.Elapsed.TotalSeconds * perSecond;
                if (isDue) questions.Add(AskOneAsync(questions.Count % stations, cancellation));
                else Thread.Sleep(1);
            }
        }, cancellation, TaskCreationOptions.LongRunning, TaskScheduler.Default).ConfigureAwait(false);
        return await Task.WhenAll(questions).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync().ConfigureAwait(false);
        await ((IAsyncDisposable)host).DisposeAsync().ConfigureAwait(false);
        folder.Delete(recursive: true);
    }

    private async Task<double> AskOneAsync(int station, CancellationToken cancellation)
    {
        var id = Workload.StationId(station);
        var begun = Stopwatch.GetTimestamp();
        try
        {
            var snapshot = await client.GetStationAsync(id, cancellation).WaitAsync(AnswerLimit, cancellation).ConfigureAwait(false);
            if (snapshot?.Id != id || snapshot.Windows.Count == 0) throw new BenchFailedException($"The answer for station {id} lacks its window.");
            return Stopwatch.GetElapsedTime(begun).TotalMilliseconds;
        }
        catch (Exception unanswered) when (unanswered is StationUnavailableException or TimeoutException)
        {
            throw new BenchFailedException($"Station {id} did not answer: {unanswered.Message}");
        }
    }
}
