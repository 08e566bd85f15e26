using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Testing;
using Analytics.Actors.Tests.Node.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tests.Node.Embedding;

/// <summary>A test host with a pipeline from a text. Its module "total" adds up the field <c>kw</c>, fails below 0, and has no result for 0.</summary>
internal sealed class ClientFixture : IAsyncDisposable
{
    public const string Meters = """
        {
          "timeZone": "UTC", "stationIdCase": "upper",
          "topics": { "METERS": { "envelope": "list", "fields": [{ "from": "kw", "type": "number" }] } },
          "modules": { "total": { "topics": ["METERS"], "retries": 0, "callTimeout": "10min", "batch": { "kind": "record", "deadline": "10min" } } }
        }
        """;

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("analytics-client-");
    private readonly CancellationTokenSource timeout = new(Waiting.Timeout);

    public AnalyticsTestHost Host { get; private set; } = null!;

    public LogLines Log { get; } = new();

    public IAnalyticsClient Client => Host.Client;

    public NodeHost Node => Host.Services.GetRequiredService<AnalyticsService>().Node!;

    /// <summary>Ends a test that hangs.</summary>
    public CancellationToken Timeout => timeout.Token;

    public static async Task<ClientFixture> StartAsync(string pipeline = Meters, Action<IServiceCollection>? configure = null)
    {
        var fixture = new ClientFixture();
        var file = Path.Combine(fixture.folder.FullName, "pipeline.json");
        await File.WriteAllTextAsync(file, pipeline);
        fixture.Host = await AnalyticsTestHost.StartAsync(file, services =>
        {
            services.AddLogging(logging => logging.ClearProviders().AddProvider(fixture.Log).SetMinimumLevel(LogLevel.Information));
            services.AddAnalytics(node => node.Akka = (akka, _) => akka.WithTestTimeouts()).AddModule<Total>("total");
            configure?.Invoke(services);
        }, fixture.Timeout);
        return fixture;
    }

    public Task SendAsync(params IReadOnlyList<(string Station, int Kw)> readings) => Host.SendAsync(
        "METERS", $"[{string.Join(',', readings.Select(one => $$"""{"stationId": "{{one.Station}}", "kw": {{one.Kw}}}"""))}]", cancellation: Timeout);

    /// <summary>Returns the station when it has no pending call.</summary>
    public async Task<StationSnapshot> SettledAsync(string station)
    {
        StationSnapshot? snapshot = null;
        await Waiting.UntilAsync(
            async () => (snapshot = await Client.GetStationAsync(station, Timeout)) is { PendingCalls: 0 }, () => Task.FromResult($"{station} is idle"));
        return snapshot!;
    }

    public async ValueTask DisposeAsync()
    {
        await Host.DisposeAsync();
        timeout.Dispose();
        folder.Delete(recursive: true);
    }

    public sealed record Power(double Kw);

    public sealed record Sum(string StationId, double TotalKw);

    public sealed record Misspelled(double TotlKw = 0);

    public sealed class Running
    {
        public double Kw { get; set; }
    }

    public sealed class Total
    {
        public object? Call(Power input, Running state)
        {
            if (input.Kw < 0) throw new InvalidOperationException("negative power");
            state.Kw += input.Kw;
            return input.Kw == 0 ? null : new { TotalKw = state.Kw };
        }
    }
}
