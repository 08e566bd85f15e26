using System.Net;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Cli.Administration;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Checks that a command that has nothing to show prints the reason, whatever the node responds.</summary>
public class NodeClientTests
{
    [Theory]
    [InlineData(HttpStatusCode.OK, "null", "returned HTTP 200 without a reason")]
    [InlineData(HttpStatusCode.ServiceUnavailable, "{\"error\":\"\"}", "returned HTTP 503 without a reason")]
    [InlineData(HttpStatusCode.ServiceUnavailable, "{\"error\":\"the node is starting\"}", "the node is starting")]
    [InlineData(HttpStatusCode.BadGateway, "", "is not an Analytics.Actors node")]
    public async Task An_unusable_response_always_prints_a_reason(HttpStatusCode status, string body, string expected)
    {
        using var handler = new FixedResponseHandler(status, body);
        using var http = new HttpClient(handler) { BaseAddress = new Uri("http://node:8000/") };
        using var error = new StringWriter();
        (await new NodeClient(http, error).GetAsync(ApiRoutes.Cluster.Status, default)).ShouldBeNull();
        error.ToString().ShouldContain(expected);
    }

    private sealed class FixedResponseHandler(HttpStatusCode status, string body) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(status) { Content = new StringContent(body) });
    }
}
