using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Node.Hosting.Deployments;

[Trait("Tier", "Component")]
public sealed class DeploymentAccessTests : IAsyncLifetime
{
    private const string Steer = "steer-0123456789abcdef", Deploy = "deploy-0123456789abcdef", Peer = "cluster-0123456789abcdef";

    private static readonly AccessOptions Access = new()
    {
        Tokens = [AccessToken.Of("ops", Right.Steer, Steer), AccessToken.Of("ci", Right.Deploy, Deploy)], ClusterToken = new SecretText(Peer),
    };

    private readonly DeploymentCluster cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await cluster.DisposeAsync();

    [Fact]
    public async Task Deployed_code_is_off_by_default()
    {
        await cluster.StartAsync(options => options with { Code = new CodeOptions() });
        (await cluster.TryDeployAsync()).Error.ShouldContain("deployed code is disabled. Set \"code\": { \"deploy\": true }");
        (await cluster.RunAsync("modules", "rollback", "1")).Error.ShouldContain("deployed code is disabled");
        cluster.Sql("SELECT count(*) FROM code_archive").ShouldBe(0L);
    }

    [Fact]
    public async Task Write_access_cannot_deploy_and_cannot_activate_a_stored_archive()
    {
        var one = await cluster.StartAsync(options => options.With(Access));
        await LiveNode.WaitBalancedAsync(one, await cluster.StartAsync(options => options.With(Access)));
        one.Http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", Steer);
        // Packing would fail, so the refusal shows that the right is checked first.
        File.Delete(cluster.PathOf("modules/meter.py"));
        var refused = await cluster.TryDeployAsync("--token", Steer);
        (refused.Code, refused.Error.Trim()).ShouldBe((2, "This request requires the \"deploy\" right."));
        List<string> archives = [];
        foreach (var tag in (string[])["first", "second"])
        {
            cluster.Write(tag, atImport: $"open(r'{cluster.PathOf(tag)}', 'w').close()");
            var run = await cluster.TryDeployAsync("--token", Deploy, "--by", "anna", "--wait", "0", "--json");
            var response = JsonNode.Parse(run.Output)!.AsObject();
            response.Remove("observations").ShouldBeTrue(run.Output);
            new OpenApiValidator().Validate("post", "/api/v1/modules/deploy", 200, response).ShouldBeEmpty();
            await cluster.SwitchedAsync();
            await cluster.SendAsync(tag);
            archives.Add($"{(await cluster.StateAsync())["archive"]}");
        }

        (await cluster.RunAsync("modules", "download", "--token", Steer)).Error.ShouldContain("requires the \"deploy\" right");
        (await one.GetAsync($"/api/v1/modules/archives/{archives[0]}")).Status.ShouldBe(HttpStatusCode.Forbidden);
        File.Delete(cluster.PathOf("first"));
        var body = new JsonObject
        {
            ["text"] = DeploymentCluster.Text(otherRetries: "7"), ["archive"] = archives[0], ["version"] = 2, ["current"] = 3, ["restored"] = new JsonObject(),
        };
        foreach (var route in (string[])["deploy", "rollback", "prepare", "prepare?scope=node", "archives", "rehearse", "compare"])
            (await PostAsync($"modules/{route}", Steer, Json(body))).Status.ShouldBe(HttpStatusCode.Forbidden, route);
        foreach (var route in (string[])["deploy", "rollback", "archives", "rehearse"])
            (await PostAsync($"modules/{route}", Peer, Json(body))).Status.ShouldBe(HttpStatusCode.Forbidden, route);
        foreach (var route in (string[])["plan", "code?prepare=true", "apply"])
            (await PostAsync($"config/{route}", Steer, Json(body))).Status.ShouldBe(HttpStatusCode.OK, route);

        await cluster.SwitchedAsync();
        await cluster.SendAsync("second");
        File.Exists(cluster.PathOf("first")).ShouldBeFalse("the first archive was loaded");
        (await one.ReadAsync("/api/v1/events")).AsArray().Where(line => $"{line!["kind"]}" == "deployed").Select(line => $"{line!["by"]} {line["detail"]}")
            .Last().ShouldStartWith($"anna (ci) version 3: archive {archives[1][..12]}: m ");
    }

    [Fact]
    public async Task A_bad_upload_is_refused_and_changes_nothing()
    {
        await cluster.StartAsync(options => options.With(Access));
        var good = ZipFiles.Of(("a.py", "pass"));
        foreach (var (content, status, text) in new (HttpContent, int, string)[]
        {
            (Zip(good[..^30]), 400, "damaged"), (Zip([]), 400, "damaged"), (Zip(ZipFiles.Of(("../a.py", ""))), 400, "not a path inside"),
            (Zip(ZipFiles.Of((new string('n', 300), ""))), 400, "too long"), (new StringContent("a=b"), 415, "application/zip"),
            (new Endless(), 413, "larger than 200 MB"),
        })
        {
            var (refusal, body) = await PostAsync("modules/archives", Deploy, content);
            ((int)refusal, $"{body["error"]}".Contains(text, StringComparison.Ordinal)).ShouldBe((status, true), $"{body}");
        }

        (await PostAsync("modules/deploy", Deploy, Json(new JsonObject { ["text"] = "{}", ["archive"] = "../x" }))).Status.ShouldBe(HttpStatusCode.BadRequest);
        cluster.Sql("SELECT count(*) FROM code_archive").ShouldBe(0L);
        Directory.GetFileSystemEntries(Path.GetDirectoryName(cluster.Node.Host.Context.Archives.FolderOf("any"))!).Length.ShouldBe(1);
        new OpenApiValidator().Validate("post", "/api/v1/modules/archives", 200, (await PostAsync("modules/archives", Deploy, Zip(good))).Body).ShouldBeEmpty();
    }

    [Fact]
    public async Task Only_the_body_of_an_upload_is_left_out_of_the_audit_log()
    {
        await cluster.StartAsync(options => options.With(Access));
        await PostAsync("modules/skip", Steer, new StringContent("""{"module": "target", "by": "anna"}""", Encoding.UTF8, "application/grpc"));
        cluster.Node.Log.Of("Steered").ShouldHaveSingleItem().ShouldContain("target");
    }

    private static StringContent Json(JsonObject body) => new(body.ToJsonString(), Encoding.UTF8, "application/json");

    private static ByteArrayContent Zip(byte[] bytes) => new(bytes) { Headers = { ContentType = new MediaTypeHeaderValue("application/zip") } };

    private async Task<(HttpStatusCode Status, JsonNode Body)> PostAsync(string route, string token, HttpContent content)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(cluster.Node.Server.Address!, $"/api/v1/{route}"))
        {
            Content = content, Headers = { Authorization = new AuthenticationHeaderValue("Bearer", token), ExpectContinue = true },
        };
        using var http = new HttpClient(new SocketsHttpHandler { Expect100ContinueTimeout = Waiting.Timeout }) { Timeout = Waiting.Timeout };
        using var response = await http.SendAsync(request);
        return (response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync())!);
    }

    /// <summary>Announces a gigabyte. The node must refuse it before the first byte.</summary>
    private sealed class Endless : HttpContent
    {
        public Endless() => Headers.ContentType = new MediaTypeHeaderValue("application/zip");

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => throw new InvalidOperationException("the node asked for the body");

        protected override bool TryComputeLength(out long length) => (length = 1L << 30) > 0;
    }
}
