using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.Cli.Authoring;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tests.Node.Configuration;

/// <summary>Tests the node options: the shipped files, the defaults, the precedence of sources, and validation.</summary>
public class NodeConfigurationTests
{
    [Theory]
    [InlineData("development.json")]
    [InlineData("test.json")]
    [InlineData("production.json")]
    public void The_shipped_files_are_valid_together_with_the_default_pipeline(string name)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        ConfigCheck.Run(PipelineFiles.Default, Path.Combine(PipelineFiles.Folder, name), new Dictionary<string, string>(), false, output, error)
            .ShouldBe(0, error.ToString());
    }

    [Fact]
    public void The_production_file_has_the_documented_defaults()
    {
        using var folder = new ConfigurationFolder();
        File.WriteAllText(folder.Node, """{ "kafka": { "bootstrapServers": "localhost:9092" }, "store": { "url": "postgres://localhost/analytics" } }""");
        var production = NodeConfiguration.Read(Path.Combine(PipelineFiles.Folder, "production.json"), new Dictionary<string, string>(), []).Require();

        var changed = production.Describe().Split('\n').Except(folder.Read().Require().Describe().Split('\n')).Select(line => line.Split(':')[0].Trim());

        // The other keys name the installation's own servers and files.
        changed.Where(key => key.Split('.')[0] is not ("kafka" or "store" or "pipeline")).ShouldBeSubsetOf(["code.folders"]);
    }

    [Fact]
    public void The_development_file_is_loopback_sqlite_and_ports_8000_and_8001()
    {
        var options =
            NodeConfiguration.Read(Path.Combine(PipelineFiles.Folder, "development.json"), new Dictionary<string, string>(), []).Options.ShouldNotBeNull();
        options.Http.Endpoint.ShouldBe(new EndpointOptions("127.0.0.1", 8000));
        options.Metrics.Endpoint.ShouldBe(new EndpointOptions("127.0.0.1", 8001));
        options.Store.Path.ShouldNotBeNull();
        File.Exists(options.Pipeline).ShouldBeTrue();
    }

    [Theory]
    [InlineData("development.json")]
    [InlineData("test.json")]
    [InlineData("production.json")]
    public void The_shipped_files_refer_to_the_reference_page_and_the_schema(string name)
    {
        var lines = LinesOf(name);
        lines.TakeWhile(line => line != "{").ShouldContain(comment => comment.Contains("docs/reference/node-configuration.md", StringComparison.Ordinal));
        lines.ShouldContain("\"$schema\": \"./node.schema.json\",");
    }

    private static List<string> LinesOf(string name) => [.. File.ReadLines(Path.Combine(PipelineFiles.Folder, name)).Select(line => line.Trim())];

    [Theory]
    [InlineData("10.0.0.1", "http://10.0.0.1:8000")]
    [InlineData("10.0.0.1:80", "http://10.0.0.1:80")]
    [InlineData("fd00::1", "http://[fd00::1]:8000")]
    [InlineData("[fd00::1]:9000", "http://[fd00::1]:9000")]
    [InlineData("https://node-1", "https://node-1:8000")]
    public void The_advertised_address_is_completed_from_the_listen_address(string given, string expected)
    {
        using var folder = new ConfigurationFolder();
        var options = folder.Valid(["ANALYTICS__Advertise=" + given]);
        NodeRoles.AddressOf(options.Advertise, new Uri("http://0.0.0.0:8000")).ShouldBe(expected);
    }

    [Fact]
    public void Omitted_options_have_their_defaults()
    {
        using var folder = new ConfigurationFolder();
        var options = folder.Valid();
        (options.Group, options.Shards, options.MaxRecordBytes).ShouldBe(("analytics", 16, 16 * 1024 * 1024));
        options.NodeId.ShouldEndWith("-8000");
        options.Pipeline.ShouldBe(folder.In("pipeline.json"));
        options.Checkpoint.ShouldBe(new CheckpointOptions { IdleMs = 1_000, WaitingMs = 20 });
        options.CommitIntervalSeconds.ShouldBe(5);
        options.Limits.ShouldBe(new LimitOptions());
        options.Pools.ShouldBe(new Dictionary<string, int> { ["default"] = Environment.ProcessorCount });
        options.Http.Endpoint.ShouldBe(new EndpointOptions("127.0.0.1", 8000));
        options.Metrics.Endpoint.ShouldBe(new EndpointOptions("127.0.0.1", 8001));
        options.Log.ShouldBe(new LogOptions());
        options.StopDeadline.ShouldBe(TimeSpan.FromSeconds(30));
    }

    [Fact]
    public void The_environment_wins_over_the_file_and_set_over_both()
    {
        using var folder = new ConfigurationFolder($$"""{ {{ConfigurationFolder.Minimal}}, "shards": 4, "http": { "port": 81 }, "log": { "level": "ERROR" } }""");
        folder.Valid().Shards.ShouldBe(4);
        string[] environment = ["ANALYTICS__Shards=8", "ANALYTICS__HTTP__PORT=82", "LOG_LEVEL=DEBUG", "KAFKA_BOOTSTRAP_SERVERS=k2:1,k3:2"];
        var fromEnvironment = folder.Valid(environment);
        (fromEnvironment.Shards, fromEnvironment.Http.Port, fromEnvironment.Log.Level).ShouldBe((8, 82, LogLevel.Debug));
        fromEnvironment.Kafka.BootstrapServers.ShouldBe("k2:1,k3:2");
        var fromSettings = folder.Valid(environment, ["shards=32", "http.port=83", "log.level=Critical", "shards=33"]);
        (fromSettings.Shards, fromSettings.Http.Port, fromSettings.Log.Level).ShouldBe((33, 83, LogLevel.Critical));
    }

    [Fact]
    public void The_long_variable_wins_over_the_short_one_and_an_empty_short_one_is_not_set()
    {
        using var folder = new ConfigurationFolder();
        folder.Valid(["LOG_LEVEL=ERROR", "ANALYTICS__Log__Level=WARNING"]).Log.Level.ShouldBe(LogLevel.Warning);
        folder.Valid(["LOG_LEVEL=", "DATABASE_URL=", "DATA_ANALYSIS_LOG=", "KAFKA_BOOTSTRAP_SERVERS="]).Store.Path.ShouldBe("a.db");
        folder.Valid(["DATA_ANALYSIS_LOG=/tmp/x.log"]).Log.File.ShouldBe("/tmp/x.log");
    }

    [Fact]
    public void The_file_argument_takes_precedence_over_the_environment_variable()
    {
        using var folder = new ConfigurationFolder();
        using var other = new ConfigurationFolder($$"""{ {{ConfigurationFolder.Minimal}}, "shards": 5 }""");
        var environment = ConfigurationFolder.Environment($"DATA_ANALYSIS_CONFIG={other.Node}");
        NodeConfiguration.Read(null, environment, []).Options!.Shards.ShouldBe(5);
        NodeConfiguration.Read(folder.Node, environment, []).Options!.Shards.ShouldBe(16);
    }

    [Fact]
    public void A_database_from_the_environment_or_from_set_replaces_the_one_in_the_file()
    {
        using var folder = new ConfigurationFolder();
        var fromVariable = folder.Valid(["DATABASE_URL=postgres://u:p@h:5432/d"]).Store;
        (fromVariable.Path, fromVariable.Url).ShouldBe((null, "postgres://u:p@h:5432/d"));
        var fromSetting = folder.Valid(["DATABASE_URL=postgres://u:p@h:5432/d"], ["store.path=b.db"]).Store;
        (fromSetting.Path, fromSetting.Url).ShouldBe(("b.db", null));
        folder.Valid(["DATABASE_URL=sqlite:///data/c.db"]).Store.Path.ShouldBe("data/c.db");
        folder.Valid(["DATABASE_URL=sqlite:////data/c.db"]).Store.Path.ShouldBe("/data/c.db");
        folder.Valid(["DATABASE_URL=Host=h;Password=p;Database=d"]).Store.Url.ShouldBe("Host=h;Password=p;Database=d");
    }

    [Fact]
    public void Kafka_options_pass_through_from_file_environment_and_set()
    {
        using var folder = new ConfigurationFolder("""
            { "store": { "path": "a.db" }, "kafka": { "bootstrapServers": "k:1", "common": { "security.protocol": "SASL_SSL", "sasl.username": "file" },
              "consumer": { "session.timeout.ms": 6000, "check.crcs": true } } }
            """);
        var kafka = folder.Valid(
            ["ANALYTICS__Kafka__Common__sasl_username=environment", "ANALYTICS__KAFKA__PRODUCER__LINGER_MS=7",
                "ANALYTICS__kafka__common__sasl.mechanism=PLAIN"],
            ["kafka.consumer.session.timeout.ms=7000"]).Kafka;
        kafka.Common.ShouldBe(
            new Dictionary<string, string> { ["security.protocol"] = "SASL_SSL", ["sasl.username"] = "environment", ["sasl.mechanism"] = "PLAIN" },
            ignoreOrder: true);
        kafka.Consumer.ShouldBe(new Dictionary<string, string> { ["session.timeout.ms"] = "7000", ["check.crcs"] = "true" }, ignoreOrder: true);
        kafka.Producer.ShouldBe(new Dictionary<string, string> { ["linger.ms"] = "7" });
    }

    [Fact]
    public void Pools_are_merged_from_file_environment_and_set()
    {
        using var folder = new ConfigurationFolder($$"""{ {{ConfigurationFolder.Minimal}}, "pools": { "default": 3, "python_workers": 2 } }""");
        folder.Valid(["ANALYTICS__Pools__python_workers=5"], ["pools.gpu=1"]).Pools
            .ShouldBe(new Dictionary<string, int> { ["default"] = 3, ["python_workers"] = 5, ["gpu"] = 1 });
    }

    [Theory]
    [InlineData("TRACE", LogLevel.Trace)]
    [InlineData("DEBUG", LogLevel.Debug)]
    [InlineData("INFO", LogLevel.Information)]
    [InlineData("WARNING", LogLevel.Warning)]
    [InlineData("ERROR", LogLevel.Error)]
    [InlineData("CRITICAL", LogLevel.Critical)]
    [InlineData("Trace", LogLevel.Trace)]
    [InlineData("Debug", LogLevel.Debug)]
    [InlineData("Information", LogLevel.Information)]
    [InlineData("Warning", LogLevel.Warning)]
    [InlineData("Error", LogLevel.Error)]
    [InlineData("Critical", LogLevel.Critical)]
    [InlineData("None", LogLevel.None)]
    public void Log_levels_have_pythons_names_or_dotnets(string text, LogLevel level)
    {
        using var folder = new ConfigurationFolder();
        folder.Valid([$"LOG_LEVEL={text}"]).Log.Level.ShouldBe(level);
    }

    // Each case has the option that is added to the minimal file, and the path, value and rule text that the message must contain.
    [Theory]
    [InlineData("\"shrads\": 4", "shrads", "4", "unknown key. Did you mean \"shards\"?")]
    [InlineData("\"shards\": 0", "shards", "0", "must be an integer from 1 to 4096")]
    [InlineData("\"shards\": \"16\"", "shards", "16", "must be an integer")]
    [InlineData("\"internalOutOfRange\": \"timestamp\"", "internalOutOfRange", "timestamp", "\"earliest\"")]
    [InlineData("\"group\": \"my group\"", "group", "my group", "letters, digits")]
    [InlineData("\"maxRecordBytes\": 600000000", "maxRecordBytes", "600000000", "the limit of the Kafka client")]
    [InlineData("\"maxRecordBytes\": 1000", "maxRecordBytes", "1000", "must be an integer from 262144")]
    [InlineData("\"checkpoint\": { \"idleMs\": 50, \"waitingMs\": 60 }", "checkpoint.waitingMs", "60", "must not exceed \"checkpoint.idleMs\"")]
    [InlineData("\"checkpoint\": { \"idle\": 50 }", "checkpoint.idle", "50", "Did you mean \"idleMs\"?")]
    [InlineData("\"commitIntervalSeconds\": 0", "commitIntervalSeconds", "0", "must be a number from 0.1")]
    [InlineData("\"limits\": { \"mailboxBytes\": 1000 }", "limits.mailboxBytes", "1000", "must be at least \"maxRecordBytes\"")]
    [InlineData("\"limits\": { \"callsInFlight\": 1e400 }", "limits.callsInFlight", "1e400", "must be an integer")]
    [InlineData("\"deadLetters\": { \"keptDays\": 0 }", "deadLetters.keptDays", "0", "must be a number from 0.01")]
    [InlineData("\"deadLetters\": { \"keptPerShard\": 0 }", "deadLetters.keptPerShard", "0", "must be an integer from 1")]
    [InlineData("\"deadLetters\": { \"kept\": 1 }", "deadLetters.kept", "1", "unknown key")]
    [InlineData("\"pools\": { \"gpu\": 0 }", "pools.gpu", "0", "must be an integer from 1")]
    [InlineData("\"http\": { \"port\": 70000 }", "http.port", "70000", "must be an integer from 0 to 65535")]
    [InlineData("\"http\": { \"host\": \"example.org\" }", "http.host", "example.org", "must be an IP address")]
    [InlineData("\"http\": { \"port\": 9 }, \"metrics\": { \"port\": 9 }", "metrics.port", "9", "must differ from \"http.port\"")]
    [InlineData("\"nodeId\": \"a\", \"http\": { \"port\": 9, \"orAnyPort\": true }, \"metrics\": { \"port\": 9 }", "metrics.port", "9", "must differ")]
    [InlineData("\"http\": { \"orAnyPort\": true }", "http.orAnyPort", "true", "requires \"nodeId\"")]
    [InlineData("\"log\": { \"level\": \"LOUD\" }", "log.level", "LOUD", "must be DEBUG, INFO")]
    [InlineData("\"log\": { \"format\": \"xml\" }", "log.format", "xml", "must be \"auto\", \"json\" or \"text\"")]
    [InlineData("\"stopDeadlineSeconds\": -1", "stopDeadlineSeconds", "-1", "must be a number from 0.1")]
    public void A_wrong_option_is_refused_by_config_check(string option, string path, string value, string rule)
    {
        using var folder = new ConfigurationFolder($$"""{ {{ConfigurationFolder.Minimal}}, {{option}} }""");
        var (exitCode, error) = folder.Check();
        exitCode.ShouldBe(2);
        error.ShouldStartWith($"{folder.Node}: {path}: value \"{value}\": ");
        error.ShouldContain(rule);
        error.Split(Environment.NewLine, StringSplitOptions.RemoveEmptyEntries).Length.ShouldBe(1);
    }

    [Theory]
    [InlineData("{ \"store\": { \"path\": \"a\" } }", "kafka.bootstrapServers", "KAFKA_BOOTSTRAP_SERVERS")]
    [InlineData("{ \"store\": { \"path\": \"a\" }, \"kafka\": { \"bootstrapServers\": \"k1\" } }", "kafka.bootstrapServers", "host:port")]
    [InlineData("{ \"kafka\": { \"bootstrapServers\": \"k1:1\" } }", "store.path", "DATABASE_URL")]
    [InlineData("{ \"kafka\": { \"bootstrapServers\": \"k1:1\" }, \"store\": { \"path\": \"a\", \"url\": \"postgres://h/d\" } }", "store.url",
        "cannot be combined with")]
    [InlineData("[]", "The content", "must be an object")]
    [InlineData("{", "line 1", "must be valid JSON")]
    public void Missing_required_options_are_reported(string text, string path, string rule)
    {
        using var folder = new ConfigurationFolder(text);
        var (exitCode, error) = folder.Check();
        exitCode.ShouldBe(2);
        error.ShouldStartWith($"{folder.Node}: {path}");
        error.ShouldContain(rule);
    }

    [Fact]
    public void An_invalid_value_from_the_environment_or_from_set_names_its_source()
    {
        using var folder = new ConfigurationFolder();
        var lines = folder.Read(
            ["ANALYTICS__Shards=many", "ANALYTICS__Htpp__Port=1", "LOG_LEVEL=LOUD"],
            ["http.port=-1", "nonsense", "log.colour=red"]).Problems.Select(problem => problem.ToString()).ToList();
        lines.ShouldBe(
        [
            "--set: (argument): value \"nonsense\": must be KEY=VALUE, such as log.level=Debug",
            "--set http.port: http.port: value \"-1\": must be an integer from 0 to 65535",
            "environment variable ANALYTICS__Shards: shards: value \"many\": must be an integer from 1 to 4096",
            "environment variable LOG_LEVEL: log.level: value \"LOUD\": must be DEBUG, INFO, WARNING, ERROR or CRITICAL, or Trace, Debug, Information, "
                + "Warning, Error, Critical or None",
            "environment variable ANALYTICS__Htpp__Port: Htpp.Port: value \"***\": unknown key. Did you mean \"http.port\"?",
            "--set log.colour: log.colour: value \"***\": unknown key",
        ], ignoreOrder: true);
    }

    [Fact]
    public void The_pipeline_and_the_node_must_fit_together()
    {
        using var folder = new ConfigurationFolder($$"""{ {{ConfigurationFolder.Minimal}}, "group": "g" }""");
        var pipeline = folder.In("pipeline.json");
        File.WriteAllText(pipeline, """{ "topics": { "g.station-events": {} }, "modules": { "m": { "topics": ["g.station-events"], "pool": "python" } } }""");
        using var error = new StringWriter();
        ConfigCheck.Run(pipeline, folder.Node, new Dictionary<string, string>(), false, TextWriter.Null, error).ShouldBe(2);
        error.ToString().ShouldContain($"{pipeline}: modules.m.pool: value \"python\": must be a pool that the node configuration defines: \"default\"");
        error.ToString().ShouldContain($"{pipeline}: topics.g.station-events: value \"g.station-events\": must not start with \"g.\"");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void An_invalid_value_anywhere_in_the_shipped_files_causes_no_exception()
    {
        using var folder = new ConfigurationFolder();
        foreach (var name in (string[])["development.json", "test.json", "production.json"])
        {
            var text = File.ReadAllText(Path.Combine(PipelineFiles.Folder, name));
            foreach (System.Text.RegularExpressions.Match value in System.Text.RegularExpressions.Regex.Matches(text, "(?<=^ *\"[A-Za-z.]+\": )[^{\\s,]+",
                System.Text.RegularExpressions.RegexOptions.Multiline))
            {
                foreach (var wrong in (string[])["\"x\"", "-1", "0", "null", "true", "[]", "{}", "1e400", "\"\\u0000\"", $"\"{new string('y', 9_000)}\""])
                {
                    File.WriteAllText(folder.Node, text.Remove(value.Index, value.Length).Insert(value.Index, wrong));
                    var reading = folder.Read();
                    (reading.Options is null).ShouldBe(reading.Problems.Count > 0, $"{name}: {value.Value} := {wrong}");
                    // An empty list is valid where a list is expected.
                    if (wrong is "null" or "{}" || (wrong == "[]" && !value.Value.StartsWith('[')))
                        reading.Problems.ShouldNotBeEmpty($"{name}: {value.Value} := {wrong}");
                }
            }
        }
    }
}
