using Akka.Hosting;
using Analytics.Actors.Node.Embedding;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Integration.Support;

/// <summary>An application in the test's process that embeds a node with only the role <c>api</c>.</summary>
internal sealed class EmbeddedApplication(IHost host, CapturedLog log) : IAsyncDisposable
{
    public IAnalyticsClient Client { get; } = host.Services.GetRequiredService<IAnalyticsClient>();

    public CapturedLog Log => log;

    /// <param name="settings">Node settings in the form KEY=VALUE.</param>
    public static async Task<EmbeddedApplication> StartAsync(params IReadOnlyList<string> settings)
    {
        var log = new CapturedLog();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(log);
        builder.Services.AddAnalytics(node =>
        {
            // A stalled test process must not remove the other nodes.
            node.Akka = (akka, _) => akka.AddHocon("akka.cluster.failure-detector.acceptable-heartbeat-pause = 10 s", HoconAddMode.Prepend);
            foreach (var parts in settings.Select(setting => setting.Split('=', 2))) node.Settings[parts[0]] = parts[1];
            node.Settings["nodeId"] = "application";
            node.Settings["roles"] = "api";
            node.Settings["cluster.host"] = "127.0.0.1";
            node.Settings["cluster.port"] = "0";
        });
        var host = builder.Build();
        await host.StartAsync();
        return new EmbeddedApplication(host, log);
    }

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        await ((IAsyncDisposable)host).DisposeAsync();
    }
}
