using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Tests.Tidy;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.FileProviders;
using Microsoft.Extensions.Hosting;

namespace Analytics.Actors.Tests.Node.Embedding;

/// <summary>Tests how an application configures its embedded node: in its own configuration, in a node configuration file and in code.</summary>
public sealed class ApplicationConfigurationTests : IDisposable
{
    private const string Needed = """ "Kafka": { "BootstrapServers": "kafka:9092" }, "Store": { "Path": "state.db" } """;

    private readonly string folder = Directory.CreateTempSubdirectory("analytics-embedding-").FullName;

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Fact]
    public void A_configuration_section_sets_all_options_and_paths_are_relative_to_the_content_root()
    {
        var options = Valid($$"""
            { "Analytics": { {{Needed}}, "Shards": 8, "MaxTimestampAheadSeconds": 60, "Pipeline": "analytics/pipeline.json",
              "Pools": { "default": 3, "slow": { "Processes": 2, "Threads": 4 } }, "Code": { "Folders": ["modules", "more"] }, "Roles": ["shard"],
              "Cluster": { "Seeds": ["node-1:8002", "node-2:8002"] }, "Grpc": { "Enabled": false },
              "Http": { "Tokens": [{ "Name": "ops", "Token": "0123456789abcdef", "Rights": "steer" }], "Tls": { "Certificate": "node.pem", "Key": "node.key" } } } }
            """);
        options.Kafka.BootstrapServers.ShouldBe("kafka:9092");
        (options.Shards, options.MaxTimestampAheadSeconds).ShouldBe((8, 60L));
        options.Store.Path.ShouldBe(Path.Combine(folder, "state.db"));
        options.Pipeline.ShouldBe(Path.Combine(folder, "analytics/pipeline.json"));
        options.Code.Folders.ShouldBe([Path.Combine(folder, "modules"), Path.Combine(folder, "more")]);
        (options.Pools["default"], options.Pools["slow"]).ShouldBe((3, 8));
        options.Roles.Names.ShouldBe(["shard"]);
        options.Cluster.Seeds.Select(seed => seed.Host).ShouldBe(["node-1", "node-2"]);
        options.Grpc.Endpoint.ShouldBeNull();
        options.Access.Tokens.ShouldHaveSingleItem().Name.ShouldBe("ops");
        options.Access.Tls!.Certificate.ShouldBe("node.pem");
        options.NodeId.ShouldBe($"{Environment.MachineName}-An-application");
    }

    [Fact]
    public void Code_wins_over_the_section_and_the_section_over_the_file()
    {
        File.WriteAllText(Path.Combine(folder, "node.json"),
            """{ "kafka": { "bootstrapServers": "file:1" }, "store": { "path": "file.db" }, "shards": 1, "group": "file", "pipeline": "beside.json" }""");
        var options = Valid(
            """{ "Analytics": { "Shards": 2, "Store": { "Url": "postgres://a:b@db/analytics" }, "Kafka": { "BootstrapServers": "section:1" } } }""",
            given =>
            {
                given.File = "node.json";
                given.Settings["shards"] = "3";
            });
        (options.Group, options.Kafka.BootstrapServers, options.Shards).ShouldBe(("file", "section:1", 3));
        (options.Store.Path, options.Store.Url).ShouldBe((null, "postgres://a:b@db/analytics"));
        options.Pipeline.ShouldBe(Path.Combine(folder, "beside.json"));
    }

    [Fact]
    public void Messages_name_the_key_as_it_appears_in_the_application_configuration()
    {
        var problems = Read($$"""{ "Platform": { "Node": { {{Needed}}, "Shards": "none", "Shardz": 3 } } }""",
            given => given.Section = "Platform:Node").Problems.Select(problem => problem.ToString()).ToList();
        problems.ShouldContain("configuration key Platform:Node:Shards: shards: value \"none\": must be an integer from 1 to 4096");
        problems.ShouldContain(problem =>
            problem.StartsWith("configuration key Platform:Node:Shardz: Shardz: value \"***\": unknown key", StringComparison.Ordinal));
    }

    [Fact]
    public void Messages_about_missing_settings_name_no_inapplicable_environment_variable() =>
        Read("{}").Problems.Select(problem => problem.ToString()).ShouldBe(
        [
            "configuration section Analytics: kafka.bootstrapServers: value \"\": must be a comma-separated list of brokers in the form host:port",
            "configuration section Analytics: store.path: value \"\": must be the path of a SQLite file (or set \"store.url\" for PostgreSQL)",
        ]);

    [Fact]
    public void The_examples_in_the_embedding_page_work_unchanged()
    {
        var page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "embedding.md"));
        var blocks = page.Split("```json\n").Skip(1).Select(part => part[..part.IndexOf("```", StringComparison.Ordinal)]).ToList();
        Valid($"{{ {blocks[0]} }}").Kafka.BootstrapServers.ShouldBe("127.0.0.1:9092");
        // The sample application runs this pipeline.
        blocks[1].ShouldBe(File.ReadAllText(Path.Combine(Repository.Root, "tests", "Analytics.Actors.Sample", "pipeline.json")));
    }

    [Theory]
    [InlineData("var builder", "Analytics.Actors.Sample/Program.cs")]
    [InlineData("app.MapGet", "Analytics.Actors.Sample/Program.cs")]
    [InlineData("builder.Services.AddAkka", "Analytics.Actors.Sample/Program.cs")]
    [InlineData("public sealed record Reading", "Analytics.Actors.Sample/GridLoad.cs")]
    [InlineData("public sealed class OverloadAlarm", "Analytics.Actors.Sample/OverloadAlarm.cs")]
    [InlineData("public sealed class GridLoadTests", "Analytics.Actors.Sample.Tests/GridLoadTests.cs")]
    public void The_embedding_page_shows_the_code_of_the_sample(string beginning, string file)
    {
        var page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "embedding.md"));
        var block = page.Split("```csharp\n").Single(part => part.StartsWith(beginning, StringComparison.Ordinal)).Split("```")[0];
        File.ReadAllText(Path.Combine(Repository.Root, "tests", file)).ShouldContain(block, Case.Sensitive);
    }

    private NodeOptions Valid(string application, Action<AnalyticsOptions>? configure = null)
    {
        var reading = Read(application, configure);
        return reading.Options ?? throw new InvalidOperationException(string.Join('\n', reading.Problems));
    }

    private NodeOptionsResult Read(string application, Action<AnalyticsOptions>? configure = null)
    {
        var options = new AnalyticsOptions();
        configure?.Invoke(options);
        using var json = new MemoryStream(System.Text.Encoding.UTF8.GetBytes(application));
        return ApplicationConfiguration.Read(options, new ConfigurationBuilder().AddJsonStream(json).Build(), new Application(folder));
    }

    private sealed class Application(string folder) : IHostEnvironment
    {
        public string EnvironmentName { get; set; } = "Test";
        public string ApplicationName { get; set; } = "An application";
        public string ContentRootPath { get; set; } = folder;
        public IFileProvider ContentRootFileProvider { get; set; } = new NullFileProvider();
    }
}
