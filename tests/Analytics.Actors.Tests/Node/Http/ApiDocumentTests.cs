using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Access;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Checks that openapi.json matches the node's response on every route, field by field.</summary>
[Trait("Tier", "Component")]
public sealed class ApiDocumentTests(LiveNodeFixture fixture) : IClassFixture<LiveNodeFixture>
{
    private readonly LiveNode node = fixture.Node;
    private readonly OpenApiValidator api = new();

    [Fact]
    public void The_document_describes_every_route_with_its_required_right()
    {
        var mapped = from route in node.Server.Routes.OfType<RouteEndpoint>()
                     let path = route.RoutePattern.RawText!.Replace("**", "", StringComparison.Ordinal)
                     where path.StartsWith("/api", StringComparison.Ordinal) || path.StartsWith("/health", StringComparison.Ordinal)
                     from method in route.Metadata.GetMetadata<HttpMethodMetadata>()!.HttpMethods
                     select (method, path, AccessGate.RightFor(route) is { } right ? AccessOptions.Name(right) : null);
        var (routes, described) = (mapped.ToList(), api.Operations.ToList());
        routes.Except(described).ShouldBeEmpty("declare them in ApiRoutes, and generate openapi.json");
        described.Except(routes).ShouldBeEmpty("openapi.json describes what the node does not answer, or another right");
    }

    [Fact]
    public async Task Responses_have_exactly_the_documented_fields()
    {
        var deadLetterId = (string)(await node.ReadAsync("/api/v1/dead-letters"))[0]!["id"]!;
        var station = $$"""{"id": "{{LiveNodeFixture.Plain}}", "by": "anna"}""";
        var pipeline = new JsonObject { ["text"] = (string)(await node.ReadAsync("/api/v1/config"))["text"]!, ["by"] = "anna" }.ToJsonString();
        var bodies = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["/api/v1/station/pause"] = station,
            ["/api/v1/station/resume"] = station,
            ["/api/v1/station/forget"] = station,
            ["/api/v1/modules/skip"] = """{"module": "load_prediction", "by": "anna"}""",
            ["/api/v1/modules/reload"] = """{"module": "load_prediction", "by": "anna"}""",
            ["/api/v1/modules/reset-state"] = """{"module": "load_prediction", "by": "anna"}""",
            ["/api/v1/positions"] = """{"topic": "SCHEDULE-CAR-ORDER", "to": "earliest", "partition": "all", "by": "anna"}""",
            ["/api/v1/dead-letters/replay"] = """{"ids": ["9-99"], "by": "anna"}""",
            ["/api/v1/dead-letters/discard"] = $$"""{"ids": ["{{deadLetterId}}"], "by": "anna"}""",
            ["/api/v1/config/plan"] = pipeline,
            ["/api/v1/config/apply"] = pipeline,
            ["/api/v1/config/code"] = pipeline,
            ["/api/v1/modules/prepare"] = """{"current": 1, "text": "{}", "restored": {}}""",
            ["/api/v1/modules/compare"] = """{"current": 1, "text": "{}", "shards": []}""",
            ["/api/v1/cluster/down"] = """{"node": "node-1", "by": "anna"}""",
            ["/api/v1/cluster/leave"] = """{"node": "node-1", "by": "anna"}""",
        };

        List<string> wrong = [];
        // Run the commands after the queries, and the commands that stop the node last.
        // DeploymentAccessTests validates the routes that need deployed code.
        foreach (var (method, path, _) in api.Operations.Where(operation => operation.Right != "deploy")
            .OrderBy(operation => operation.Method == "GET" ? 0 : operation.Path.Contains("/cluster/") ? 2 : 1))
        {
            // This node keeps no history. HistoryCommandTests validates that response, and FleetTests the CSV file.
            if (path.EndsWith("/history", StringComparison.Ordinal) || path.EndsWith(".csv", StringComparison.Ordinal)) continue;
            using var response = method == "GET"
                ? await node.Http.GetAsync(
                    new Uri(node.Server.Address!, api.RequestPath(path, path.Contains("letters") ? deadLetterId : LiveNodeFixture.Plain)))
                : await node.Http.PostAsync(new Uri(node.Server.Address!, path), new StringContent(bodies[path], Encoding.UTF8, "application/json"));
            var body = await response.Content.ReadAsStringAsync();
            response.StatusCode.ShouldBe(HttpStatusCode.OK, $"{method} {path}: {body}");
            wrong.AddRange(api.Validate(method, path, (int)response.StatusCode, JsonNode.Parse(body)!).Select(problem => $"{method} {path}: {problem}"));
        }

        wrong.ShouldBeEmpty(string.Join('\n', wrong));
    }

    [Fact]
    public void The_documented_request_examples_are_valid() =>
        api.Examples.SelectMany(given => api.Validate(given.Schema, given.Example)).ShouldBeEmpty();

    [Theory]
    [InlineData("/health/live", """{"live": true}""", "")]
    [InlineData("/health/live", """{"live": true, "more": 1}""", "/more")]
    [InlineData("/health/live", "{}", "live")]
    [InlineData("/health/live", """{"live": "yes"}""", "/live")]
    [InlineData("/api/v1/problems", """{"counts": {}, "problems": [{"time": "2025-05-01T08:00:00Z", "node": "n", "kind": "gap", "station": null}]}""", "text")]
    public void The_validator_detects_responses_that_differ_from_the_document(string path, string response, string place)
    {
        var wrong = api.Validate("GET", path, 200, JsonNode.Parse(response)!);
        if (place.Length == 0) wrong.ShouldBeEmpty();
        else wrong.ShouldContain(problem => problem.Contains(place, StringComparison.Ordinal));
    }
}
