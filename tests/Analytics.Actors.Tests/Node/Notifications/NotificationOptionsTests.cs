using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Node.Notifications;

/// <summary>Tests the section <c>notifications</c> and the command <c>notify test</c>. Neither may show a URL.</summary>
[Trait("Tier", "Component")]
public sealed class NotificationOptionsTests : IDisposable
{
    private const string Hook = $"https://hooks.example.com/{WebhookServer.Token}";

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("notifications-");

    [Fact]
    public void A_variable_adds_the_url_to_a_target_of_the_file_or_adds_a_target()
    {
        var variables = new Dictionary<string, string>
        {
            ["ANALYTICS__NOTIFICATIONS__OPS__URL"] = Hook,
            ["ANALYTICS__NOTIFICATIONS__MAIL__URL"] = $"smtps://me:{WebhookServer.Token}@mail.example.com",
            ["ANALYTICS__NOTIFICATIONS__MAIL__FROM"] = "fleet@example.com",
            ["ANALYTICS__NOTIFICATIONS__MAIL__TO"] = """["ops@example.com"]""",
        };
        var reading = NodeConfiguration.Read(FileWith("""{ "ops": { "format": "teams", "after": "0s" } }"""), variables, []);
        reading.Problems.ShouldBeEmpty();
        reading.Options!.Notifications.Select(target => (target.Name, target.Format, target.AfterMs))
            .ShouldBe([("ops", NotificationFormat.Teams, 0), ("mail", NotificationFormat.Mail, 600_000)]);
        var described = reading.Options.Describe();
        described.ShouldContain("notifications.ops.url: ***\nnotifications.ops.format: teams\n");
        described.ShouldNotContain(WebhookServer.Token);
    }

    [Theory]
    [InlineData($"\"{Hook}\"", "notifications.ops: value \"***\": must be an object")]
    [InlineData($$"""{ "uri": "{{Hook}}" }""", "Did you mean \"url\"?")]
    [InlineData($$"""{ "url": "{{Hook}}" }""", "notifications.ops.format: value \"\": must be \"slack\", \"teams\" or \"json\"")]
    [InlineData($$"""{ "url": "ftp://{{WebhookServer.Token}}" }""", "must be a URL that begins with https://")]
    [InlineData($$"""{ "url": "smtp://me:a/{{WebhookServer.Token}}@mail.example.com" }""", "percent-encoding")]
    [InlineData($$"""{ "urlFile": "{{Hook}}" }""", "it may be the secret itself")]
    [InlineData($$"""{ "url": "{{Hook}}", "format": "json", "secretFile": "whsec_{{WebhookServer.Token}}" }""", "it may be the secret itself")]
    [InlineData($$"""{ "url": "{{Hook}}", "format": "json", "secret": "{{WebhookServer.Token}}" }""", "must be \"whsec_\" followed by")]
    [InlineData($$"""{ "url": "{{Hook}}", "format": "slack", "to": ["a@example.com"] }""", "applies only to e-mail")]
    [InlineData($$"""{ "url": "{{Hook}}", "format": "slack", "stations": [] }""", "must contain at least one station pattern")]
    [InlineData($$"""{ "url": "{{Hook}}", "format": "slack", "interval": "10ms" }""", "value \"10ms\": must be from \"1s\" to \"1h\"")]
    [InlineData("""{ "url": "smtp://localhost", "from": "a@example.com" }""", "notifications.ops.to: value \"\": is required for e-mail")]
    [InlineData("""{ "url": "smtp://localhost", "from": "a", "to": ["b@example.com"] }""", "must be one e-mail address")]
    public void An_invalid_target_is_explained_without_its_url(string target, string problem)
    {
        var problems = string.Join(
            '\n', NodeConfiguration.Read(FileWith($$"""{ "ops": {{target}} }"""), new Dictionary<string, string>(), []).Problems);
        problems.ShouldContain(problem);
        problems.ShouldNotContain(WebhookServer.Token);
    }

    [Theory]
    [InlineData($"notifications.ops.webhook={Hook}")]
    [InlineData($"notifications.ops={Hook}")]
    [InlineData($"notifications.ops:{Hook}")]
    [InlineData($"notification.ops.url={Hook}")]
    [InlineData($"notifications.ops.url:{Hook}")]
    [InlineData($"notifications.ops.url:{Hook}?a=b")]
    public void A_misspelled_setting_is_refused_without_its_url(string setting)
    {
        var file = FileWith("""{ "ops": { "url": "https://hooks.example.com", "format": "slack" } }""");
        var reading = NodeConfiguration.Read(file, new Dictionary<string, string>(), [setting]);
        reading.Options.ShouldBeNull();
        string.Join('\n', reading.Problems).ShouldNotContain(WebhookServer.Token);
    }

    [Fact]
    public async Task The_command_suggests_config_init_instead_of_an_edit_of_the_default_configuration()
    {
        var run = await CommandRun.RunAsync("notify", "test", "ops");
        run.Code.ShouldBe(2);
        run.Error.ShouldContain("Create your own with \"analytics config init\"");
    }

    [Fact]
    public async Task The_command_sends_a_sample_and_reports_a_refusal()
    {
        await using var server = await WebhookServer.StartAsync();
        var file = FileWith($$"""{ "ops": { "url": "{{server.Url}}", "format": "json", "stations": ["HARBOR-*"] } }""");
        (await CommandRun.RunAsync("notify", "test", "ops", "--config", file))
            .ShouldBe(new CommandRun(0, "The target ops has accepted a sample message.\n", ""));
        server.Accepted.All.ShouldHaveSingleItem().Title.ShouldBe("Test: 1 connector is down");

        server.Fail(500, server.Url);
        (await CommandRun.RunAsync("notify", "test", "ops", "--config", file))
            .ShouldBe(new CommandRun(1, "", "Cannot send a message to ops. The server responded with HTTP 500.\n"));
        (await CommandRun.RunAsync("notify", "test", server.Url, "--config", file))
            .ShouldBe(new CommandRun(2, "", $"{file} has no notification target of that name. Its targets are: ops.\n"));
    }

    public void Dispose() => folder.Delete(recursive: true);

    private string FileWith(string targets)
    {
        var file = Path.Combine(folder.FullName, "node.json");
        File.WriteAllText(
            file, $$"""{ "kafka": { "bootstrapServers": "a:1" }, "store": { "path": "a.db" }, "notifications": {{targets}} }""");
        return file;
    }
}
