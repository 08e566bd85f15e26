using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Tool.Cli;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Analytics.Actors.Tests.Tool.Recompute;

/// <summary>Tests which pipeline a command uses if the cluster's node responds to the first request, but does not return its pipeline.</summary>
[Trait("Tier", "Component")]
public sealed class NodePipelineTests
{
    [Theory]
    [InlineData(false, "Cannot get the pipeline from the node at http://127.0.0.1")]
    [InlineData(true, "only_on_the_node")]
    public async Task A_command_falls_back_to_the_file_only_if_the_node_refuses_the_request(bool refuses, string message)
    {
        await using var cluster = new RecomputeCluster(SmallPipelines.OneModule(""));
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore();
        await using var node = builder.Build();
        node.Run(async context =>
        {
            if (context.Request.Path == "/api/v1/cluster")
                await context.Response.WriteAsync($$"""{ "group": "g", "kafka": "{{cluster.Broker.BootstrapServers}}" }""");
            else if (refuses) context.Response.StatusCode = StatusCodes.Status403Forbidden;
            else context.Abort();
        });
        await node.StartAsync();

        var run = await CommandRun.RunAsync("recompute", "--module", "only_on_the_node", "--since", "1d", "--out", "-",
            "--config", cluster.PathOf("node.json"), "--bootstrap", cluster.Broker.BootstrapServers, "--address", node.Urls.Single());

        run.Code.ShouldBe(refuses ? 2 : 1, run.Error);
        run.Error.ShouldContain(message);
    }
}
