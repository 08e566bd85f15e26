using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Node.History;

/// <summary>A broker and a folder for nodes whose module <c>m</c> returns the newest value of each station.</summary>
internal sealed class HistoryRig : IAsyncDisposable
{
    public const string Output = "MODULE-OUTPUT-M";

    public HistoryRig()
    {
        var pipeline = PipelineFiles.Valid(Text("90d"));
        Broker = LiveNode.StartBroker(pipeline);
        Platform = new Platform(Broker, pipeline);
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("history-").FullName;
    public EmbeddedBroker Broker { get; }
    public Platform Platform { get; }
    public NodeOptions Options => LiveNode.Options(Broker.BootstrapServers, Folder);

    /// <param name="history">The retention, or null for a pipeline without a history.</param>
    public static string Text(string? history) => SmallPipelines.Build(
        """ "METERS": { "envelope": "list", "window": 1, "start": "earliest", "fields": [{ "from": "value", "type": "number" }] } """,
        $$""" "m": { "topics": ["METERS"], "coalesce": "every" {{(history is null ? "" : $", \"history\": \"{history}\"")}} } """);

    public static IResultHistory? HistoryOf(LiveNode node) => new NodeFacade(node.Host).History;

    /// <summary>Waits until the station's history has at least as many results as expected, and then checks their values.</summary>
    public static async Task ExpectAsync(LiveNode node, string station, params int[] values)
    {
        List<int> found = [];
        await node.WaitUntilAsync($"{values.Length} results of {station}", async () =>
        {
            try
            {
                if (HistoryOf(node) is not { } history) return false;
                var page = await history.ReadAsync(new HistoryQuery(station, null, null, null, 10_000), CancellationToken.None);
                found = [.. page.Entries.Select(entry => JsonNode.Parse(entry.Result.Span)!["value"]!.GetValue<int>())];
                return found.Count >= values.Length;
            }
            catch (HistoryUnavailableException)
            {
                return false;
            }
        });
        found.ShouldBe(values, ignoreOrder: true);
    }

    public static Task WaitStatusAsync(LiveNode node, string status) =>
        node.WaitUntilAsync(status, async () => (await node.ReadAsync("/health"))["status"]!.GetValue<string>() == status);

    public async Task<LiveNode> StartAsync(NodeOptions? options = null, string? history = "90d")
    {
        var module = new TestModule("m", (input, _) => ModuleResult.Write(json =>
        {
            var value = input.GetElement("value");
            json.WriteNumber("value", (int)(value.ValueKind == System.Text.Json.JsonValueKind.Array ? value[0] : value).GetDouble());
        }));
        var node = new LiveNode(options ?? Options, PipelineFiles.Valid(Text(history)), module);
        await node.StartAsync();
        await node.WaitReadyAsync();
        return node;
    }

    /// <summary>Sends one record per value, each with all stations.</summary>
    public async Task SendAsync(IEnumerable<int> values, params string[] stations)
    {
        foreach (var value in values) await Platform.SendAsync("METERS", SmallPipelines.Values(value, stations));
    }

    public async ValueTask DisposeAsync()
    {
        await Platform.DisposeAsync();
        Broker.Dispose();
        Directory.Delete(Folder, recursive: true);
    }
}
