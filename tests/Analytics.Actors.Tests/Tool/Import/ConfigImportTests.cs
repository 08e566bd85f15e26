using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tool.Cli.Authoring;

namespace Analytics.Actors.Tests.Tool.Import;

/// <summary>Checks that a configuration of the Python library is converted to two files that start a node, and that every key is accounted for.</summary>
public sealed class ConfigImportTests : IDisposable
{
    private const string Nested = """
        import os
        KAFKA_CONFIG = {
            'consumer': {'bootstrap_servers': ['a:9092', 'b:9092'], 'group_id': 'old', 'enable_auto_commit': True, 'fetch_max_wait_ms': 100, 'isolation_level': 'read_uncommitted', 'odd': 1},
            'producer': {'acks': 1, 'linger_ms': 5, 'sasl_plain_password': 'geheim!'},
        }
        OFFSET_COMMIT_CONFIG = {'commit_interval_seconds': 2.5}
        TOPIC_DETAIL = {
            'SCHEDULE-DEVICE-METER': {'fields': ['meterPower', 'meterId'], 'window_size': 3, 'modules': ['electricity_price', 'mine']},
            'MY-TOPIC': {'fields': ['a'], 'window_size': 1, 'frequency': 'daily', 'modules': ['mine']},
        }
        MODULE_DEPENDENCIES = {'mine': ['electricity_price']}
        MODULE_OUTPUT_TOPICS = {'mine': 'MODULE-OUTPUT-MY_MODULE'}
        data_expire_seconds = 600
        """;

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("import");

    public void Dispose() => folder.Delete(true);

    [Fact]
    public void Every_key_is_imported_or_reported_with_a_reason_and_secrets_are_omitted()
    {
        var text = Import("config.py", Nested, json: true);
        text.ShouldNotContain("geheim");
        var report = JsonNode.Parse(text)!;
        string Fate(string key) => report["keys"]!.AsArray().Single(entry => entry!["key"]!.GetValue<string>() == key)!["fate"]!.GetValue<string>();
        Fate("KAFKA_CONFIG.consumer.bootstrap_servers").ShouldBe("taken");
        Fate("KAFKA_CONFIG.consumer.enable_auto_commit").ShouldBe("refused");
        Fate("KAFKA_CONFIG.consumer.isolation_level").ShouldBe("refused");
        Fate("KAFKA_CONFIG.consumer.odd").ShouldBe("refused");
        Fate("KAFKA_CONFIG.producer.acks").ShouldBe("refused");
        Fate("KAFKA_CONFIG.producer.sasl_plain_password").ShouldBe("refused");
        Fate("TOPIC_DETAIL.MY-TOPIC.frequency").ShouldBe("not_needed");
        Fate("data_expire_seconds").ShouldBe("taken");
        report["not_understood"]!.AsArray().ShouldBeEmpty();

        var node = Node();
        node.Kafka.BootstrapServers.ShouldBe("a:9092,b:9092");
        node.Kafka.Consumer["fetch.wait.max.ms"].ShouldBe("100");
        node.Kafka.Producer["linger.ms"].ShouldBe("5");
        node.CommitIntervalSeconds.ShouldBe(2.5);
        node.Group.ShouldNotBe("old");
        File.ReadAllText(NodeFile).ShouldNotContain("geheim");

        var pipeline = ConfigurationFile.ReadPipeline(PipelineFile).Configuration.ShouldNotBeNull();
        pipeline.Topics["SCHEDULE-DEVICE-METER"].Window.ShouldBe(3);
        pipeline.Topics["SCHEDULE-DEVICE-METER"].Start.ToString().ShouldContain("old");
        pipeline.Topics["MY-TOPIC"].Start.ToString().ShouldContain("old");
        pipeline.Modules["mine"].OutputTopic.ShouldBe("MODULE-OUTPUT-MY_MODULE");
        pipeline.Modules["mine"].DependsOn.ShouldBe(["electricity_price"]);
        pipeline.Modules["mine"].Enabled.ShouldBeFalse("nobody has its code yet");
        pipeline.Modules["electricity_price"].Topics.ShouldContain("SCHEDULE-DEVICE-METER");
    }

    [Fact]
    public void A_YAML_file_is_imported_in_the_same_way()
    {
        Import("config.yaml", """
            kafka: {bootstrap_servers: ['a:9092'], consumer: {group_id: old, session_timeout_ms: 10000}}
            offset_commit: {commit_batch_size: 50}
            """, json: false).ShouldContain("kafka.consumer.session_timeout_ms: node: kafka.consumer \"session.timeout.ms\"");
    }

    [Theory]
    [InlineData("config.py",
        "BROKERS = os.getenv('KAFKA_BROKERS', 'kafka1:9092,kafka2:9092')\nKAFKA_CONFIG = {'consumer': {'bootstrap_servers': BROKERS.split(','), 'group_id': "
            + "'a'}, 'producer': {'bootstrap_servers': BROKERS.split(',')}}")]
    [InlineData("config.py", "KAFKA_CONFIG = dict(bootstrap_servers=os.environ.get('KAFKA_BROKERS') or ['kafka1:9092', 'kafka2:9092'])")]
    [InlineData("config.py",
        "KAFKA_CONFIG = {}\nif DEBUG: pass\nKAFKA_CONFIG['bootstrap_servers'] = f\"{os.getenv('KAFKA_BROKERS', 'kafka1:9092,kafka2:9092')}\"")]
    [InlineData("config.yaml", "kafka:\n  bootstrap_servers: ${KAFKA_BROKERS:kafka1:9092,kafka2:9092}")]
    [InlineData("config.yml", "base: &base\n  bootstrap_servers: '${KAFKA_BROKERS:-kafka1:9092,kafka2:9092}'\nkafka: {<<: *base, consumer: {group_id: a}}")]
    [InlineData("config.json", "{\"kafka\": {\"bootstrap_servers\": [\"${KAFKA_BROKERS:kafka1:9092,kafka2:9092}\"]}}")]
    public void A_value_from_the_environment_uses_its_default_and_is_reported_once_with_its_line(string name, string source)
    {
        var line = source[..source.IndexOf("KAFKA_BROKERS", StringComparison.Ordinal)].Count(character => character == '\n')
            + (name.EndsWith("py", StringComparison.Ordinal) ? 2 : 1);
        var output = Import(name, name.EndsWith("py", StringComparison.Ordinal) ? $"import os\n{source}" : source, json: false);
        output.Split('\n')
            .Count(text =>
                text == $"  line {line}: KAFKA_BROKERS is read from the environment. Its default, 'kafka1:9092,kafka2:9092', was imported. "
                + "Set KAFKA_BOOTSTRAP_SERVERS to override it.").ShouldBe(1, output);
        output.ShouldNotContain("cannot start without Kafka brokers");
        Node().Kafka.BootstrapServers.ShouldBe("kafka1:9092,kafka2:9092");
    }

    [Theory]
    [InlineData("config.py", "KAFKA_CONFIG = {'bootstrap_servers': os.environ['B'], 'group_id': 'a'}",
        "  line 1: B is read from the environment and has no default. Set KAFKA_BOOTSTRAP_SERVERS in the node's environment, or add the value to ")]
    [InlineData("config.py", "KAFKA_CONFIG = {'bootstrap_servers': os.getenv('B', '').split(','), 'group_id': 'a'}",
        "  line 1: B is read from the environment and has no default. Set KAFKA_BOOTSTRAP_SERVERS")]
    [InlineData("config.py", "KAFKA_CONFIG = {'bootstrap_servers': brokers(), 'group_id': 'a'}",
        "depends on brokers, which is not defined in this file. Set KAFKA_BOOTSTRAP_SERVERS")]
    [InlineData("config.py", "KAFKA_CONFIG = {'bootstrap_servers': os.popen('brokers'), 'group_id': 'a'}",
        "is the result of os.popen(), which the import does not run. Set KAFKA_BOOTSTRAP_SERVERS")]
    [InlineData("config.yaml", "kafka: {bootstrap_servers: '${B}', group_id: a}",
        "  line 1: B is read from the environment and has no default. Set KAFKA_BOOTSTRAP_SERVERS")]
    [InlineData("config.yaml", "kafka: {bootstrap_servers: '{{ brokers }}', group_id: a}", "contains a template placeholder. Set KAFKA_BOOTSTRAP_SERVERS")]
    public void An_unknown_value_is_not_written_and_the_remedy_is_reported(string name, string source, string todo)
    {
        var output = Import(name, source.Contains("os.", StringComparison.Ordinal) ? $"import os; {source}" : source, json: false);
        output.ShouldContain("  line 1: ");
        output.ShouldContain(todo);
        output.ShouldContain("A node cannot start without Kafka brokers. Set KAFKA_BOOTSTRAP_SERVERS");
        File.ReadAllText(NodeFile).ShouldNotContain("bootstrapServers");
        NodeConfiguration.Read(NodeFile, new Dictionary<string, string> { ["KAFKA_BOOTSTRAP_SERVERS"] = "a:9092" }, []).Problems.ShouldBeEmpty();
        ConfigurationFile.ReadPipeline(PipelineFile).Configuration!.Topics.Values.ShouldAllBe(topic => topic.Start.ToString()!.Contains('a'));
    }

    [Theory]
    [InlineData("PASSWORD = os.getenv('KAFKA_PASSWORD', 'geheim')\nKAFKA_CONFIG = {'bootstrap_servers': 'a:1', 'sasl_plain_password': PASSWORD}")]
    [InlineData("KAFKA_CONFIG = {'bootstrap_servers': 'a:1', 'client_id': os.getenv('API_TOKEN', 'geheim')[:2]}")]
    [InlineData("KAFKA_CONFIG = {'bootstrap_servers': 'a:1', 'client_id': os.getenv('URL', 'https://me:geheim@host')[:2]}")]
    [InlineData("KAFKA_CONFIG = {'bootstrap_servers': 'a:1'}\nif x:\n  KAFKA_CONFIG['sasl_plain_password'] = 'geheim'\nlogin('geheim', KAFKA_CONFIG)")]
    public void The_report_contains_no_secret(string source) => Import("config.py", $"import os\n{source}", json: true).ShouldNotContain("geheim");

    [Fact]
    public void A_file_in_a_code_page_is_rejected_unless_the_user_names_its_encoding()
    {
        var bytes = System.Text.CodePagesEncodingProvider.Instance.GetEncoding("gbk")!.GetBytes(
            "# 充电站配置\nKAFKA_CONFIG = {'bootstrap_servers': 'a:9092', 'client_id': '站点'}\n");
        var file = Path.Combine(folder.FullName, "config.py");
        File.WriteAllBytes(file, bytes);
        Should.Throw<BadArgumentsException>(() => ConfigImport.Run(file, NodeFile, PipelineFile, false, false, TextWriter.Null)).Message.ShouldContain(
            "config.py: line 1, column 3: the text is not UTF-8. The file has another encoding");
        ConfigImport.Run(file, NodeFile, PipelineFile, false, false, TextWriter.Null, "gb2312").ShouldBe(0);
        File.ReadAllText(NodeFile).ShouldContain("\"client.id\": \"站点\"");
    }

    [Fact]
    public void A_Python_file_may_declare_its_own_encoding()
    {
        var file = Path.Combine(folder.FullName, "config.py");
        File.WriteAllBytes(file,
            System.Text.CodePagesEncodingProvider.Instance.GetEncoding("gbk")!.GetBytes(
                "# -*- coding: gbk -*-\nKAFKA_CONFIG = {'bootstrap_servers': 'a:9092', 'client_id': '站点'}\n"));
        ConfigImport.Run(file, NodeFile, PipelineFile, false, false, TextWriter.Null).ShouldBe(0);
        File.ReadAllText(NodeFile).ShouldContain("\"client.id\": \"站点\"");
    }

    [Theory]
    [InlineData("KAFKA_CONFIG = {'bootstrap_servers': 'a:1'}\nPASSWORD = geheim'\n", "config.py: line 2: ")]
    [InlineData("KAFKA_CONFIG = {'bootstrap_servers': 'a:1',\n  'geheim' 'x': 1 2}\n", "config.py: line 2: ")]
    public void A_Python_syntax_error_is_reported_with_only_its_line_number(string source, string expected)
    {
        var message = Should.Throw<BadArgumentsException>(() => Import("config.py", source, json: false)).Message;
        message.ShouldContain(expected);
        message.ShouldNotContain("geheim");
        message.ShouldNotContain('\n');
    }

    [Fact]
    public void Without_Python_a_Python_file_fails_with_install_advice_and_other_formats_are_imported()
    {
        var none = new Dictionary<string, string> { ["ANALYTICS__Code__Pythons"] = "python-of-nobody" };
        var file = Path.Combine(folder.FullName, "config.py");
        File.WriteAllText(file, Nested);
        Should.Throw<BadArgumentsException>(() => ConfigImport.Run(file, NodeFile, PipelineFile, false, false, TextWriter.Null, environment: none)).Message
            .ShouldBe($"{file}: Python was not found at \"python-of-nobody\". Install Python 3.9 or later, or set code.pythons in the node configuration");
        File.WriteAllText(file = Path.ChangeExtension(file, "yaml"), "kafka: {bootstrap_servers: 'a:9092'}");
        ConfigImport.Run(file, NodeFile, PipelineFile, false, false, TextWriter.Null, environment: none).ShouldBe(0);
    }

    [Fact]
    public void Existing_files_are_overwritten_only_with_force()
    {
        File.WriteAllText(NodeFile, "mine");
        Should.Throw<BadArgumentsException>(() => Import("config.py", Nested, json: false)).Message.ShouldContain("--force");
        File.ReadAllText(NodeFile).ShouldBe("mine");
        File.Exists(PipelineFile).ShouldBeFalse();
        Import("config.py", Nested, json: false, force: true);
        Node().Kafka.BootstrapServers.ShouldBe("a:9092,b:9092");
    }

    [Theory]
    [InlineData("config.py", "TOPIC_DETAIL = {'MY-TOPIC': {'window_size': 0, 'modules': ['mine']}}")]
    [InlineData("config.py", "print('hello')")]
    [InlineData("config.yaml", "a: [")]
    public void A_configuration_that_would_not_start_is_rejected_and_nothing_is_written(string name, string source)
    {
        Should.Throw<BadArgumentsException>(() => Import(name, source, json: false));
        folder.GetFiles().Select(file => file.Name).ShouldBe([name]);
    }

    [Fact]
    public void The_samples_of_the_librarys_users_are_imported()
    {
        foreach (var (name, keys) in new[] { ("config_nested.py", 34), ("config_flat.py", 10), ("config.yaml", 35), ("config_one_service.py", 16) })
        {
            var report = JsonNode.Parse(Import(name, File.ReadAllText(Repository.Input("migration", name)), json: true, force: true))!;
            report["keys"]!.AsArray().Count.ShouldBe(keys, name);
            report["not_understood"]!.AsArray().ShouldBeEmpty();
            ConfigurationFile.ReadPipeline(PipelineFile).Problems.ShouldBeEmpty();
            Node();
            File.ReadAllText(NodeFile).ShouldNotContain("\"secret\"");
        }
    }

    [Fact]
    public void A_service_gets_only_its_own_topics_and_modules_and_none_is_enabled()
    {
        var report = Import("config.py", OneService, json: false);
        var pipeline = JsonNode.Parse(File.ReadAllText(PipelineFile))!;
        pipeline["topics"]!.AsObject().Select(topic => topic.Key).ShouldBe(["SCHEDULE-STATION-PARAM", "SITE-POWER", "OUT-LOAD"]);
        pipeline["topics"]!["SCHEDULE-STATION-PARAM"]!["mode"]!.ToString().ShouldBe("merge");
        pipeline["modules"]!.ToJsonString().ShouldBe(
            """{"load_prediction":{"enabled":false,"code":"python:load_prediction_service:callback","topics":["SCHEDULE-STATION-PARAM","SITE-POWER"],"""
            + """ "output":"OUT-LOAD","uploadFormat":"legacy"},"operation_optimization":{"enabled":false,""".TrimStart()
            + """ "code":"python:operation_optimization_service:callback","topics":["SCHEDULE-STATION-PARAM"],"dependsOn":["load_prediction"],""".TrimStart()
            + """ "output":"OUT-PLAN","uploadFormat":"legacy"}}""".TrimStart());
        Node().Pools["default"].ShouldBe(8);
        report.ShouldContain(Path.Combine(folder.FullName, "modules", "load_prediction_service.py"));
        report.ShouldNotContain("Cannot be imported");
    }

    [Theory]
    [InlineData("'group_id': 'old', 'auto_offset_reset': 'earliest'", "Group", "Earliest")]
    [InlineData("'group_id': 'old', 'auto_offset_reset': 'latest'", "Group", "Latest")]
    [InlineData("'auto_offset_reset': 'smallest', 'group_id': 'old'", "Group", "Earliest")]
    [InlineData("'group_id': 'old'", "Group", "Latest")]
    [InlineData("'group_id': 'old', 'auto_offset_reset': 'EARLIEST'", "Group", "Earliest")]
    [InlineData("'auto_offset_reset': 'earliest'", "Earliest", "Earliest")]
    public void Every_topic_starts_where_the_old_consumer_would_resume(string options, string kind, string fallback)
    {
        Import("config.py", $$$"""
            KAFKA_CONFIG = { {{{options}}} }
            TOPIC_DETAIL = {'T': {'modules': ['mine', 'theirs']}}
            MODULE_DEPENDENCIES = {'mine': ['theirs']}
            """, json: false);
        var topics = ConfigurationFile.ReadPipeline(PipelineFile).Configuration!.Topics;
        foreach (var start in new[] { topics["T"].Start, topics["MODULE-OUTPUT-THEIRS"].Start }) ($"{start.Kind}", $"{start.Fallback}").ShouldBe((kind, fallback));
    }

    [Theory]
    [InlineData("{'group_id': 'old', 'auto_offset_reset': os.environ['RESET']}", true)]
    [InlineData("{'group_id': 'old', 'auto_offset_reset': 'none'}", true)]
    [InlineData("{'group_id': 'old', 'consumer': read()}", true)]
    [InlineData("{'group_id': 'old', **read()}", true)]
    [InlineData("{'group_id': os.environ['GROUP'], 'auto_offset_reset': 'latest'}", false)]
    [InlineData("{'auto_offset_reset': os.environ['RESET']}", false)]
    [InlineData("{**read(), 'auto_offset_reset': 'latest'}", false)]
    [InlineData("read()", false)]
    public void An_unknown_start_position_is_not_written(string kafka, bool hasGroup)
    {
        var report = Import("config.py", $"import os\nKAFKA_CONFIG = {kafka}\nTOPIC_DETAIL = {{'T': {{}}}}", json: false);
        File.ReadAllText(PipelineFile).ShouldNotContain(hasGroup ? "startFallback" : "start");
        report.Contains("with the library's group id").ShouldBe(!hasGroup);
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("read()")]
    public void A_file_with_its_own_dependencies_gets_no_default_ones(string dependencies)
    {
        Import("config.py", $"module_name = 'operation_optimization'\nMODULE_DEPENDENCIES = {dependencies}", json: false);
        File.ReadAllText(PipelineFile).ShouldNotContain("dependsOn");
    }

    [Fact]
    public void The_host_name_check_and_the_request_size_have_equivalents()
    {
        Import("config.py", "KAFKA_CONFIG = {'ssl_check_hostname': False, 'max_request_size': 9}", json: false).ShouldContain("maxRecordBytes");
        File.ReadAllText(NodeFile).ShouldContain("\"ssl.endpoint.identification.algorithm\": \"none\"");
    }

    [Fact]
    public void A_requested_shipped_module_is_enabled_with_its_topics_and_the_users_output_topics()
    {
        Import("config.py", OneService, json: false, models: ["operation_optimization"]);
        var modules = ConfigurationFile.ReadPipeline(PipelineFile).Configuration!.Modules;
        var model = modules.Values.Where(module => module.Enabled).ShouldHaveSingleItem();
        (model.Name, model.OutputTopic, $"{model.Code}").ShouldBe(("operation_optimization", "OUT-PLAN", "python:operation_optimization:plan"));
        model.RequiredTopics.ShouldContain("OUT-LOAD");
        Should.Throw<BadArgumentsException>(() => Import("config.py", OneService, json: false, force: true, models: ["mine"])).Message.ShouldContain("mine");
    }

    [Theory]
    [InlineData("TOPIC_DETAIL = {'T': {'window_size': 0, 'modules': ['mine']}}", "TOPIC_DETAIL.T.window_size: value 0: ")]
    [InlineData("TOPIC_DETAIL = {'T': {'modules': ['a', 'b']}}\nMODULE_DEPENDENCIES = {'a': ['b'], 'b': ['a']}", "MODULE_DEPENDENCIES.b: value ")]
    [InlineData("max_workers = 99999", "max_workers: value 99999: ")]
    public void A_problem_names_the_key_of_the_imported_file(string source, string expected) =>
        Should.Throw<BadArgumentsException>(() => Import("config.py", source, json: false)).Message.ShouldContain(expected);

    [Theory]
    [InlineData("MODULE_OUTPUT_TOPIC_PREFIX = None\nMODULE_OUTPUT_TOPICS = {'a': None}", "modules/a/output", "MODULE-OUTPUT-A")]
    [InlineData("MODULE_OUTPUT_TOPIC_PREFIX = 'OUT.'\nMODULE_NAME = 'a'", "modules/a/output", "OUT.A")]
    [InlineData("import os\nmax_workers = os.getenv('N', '8')\nTOPIC_DETAIL = {'T': {'window_size': '5'}}", "topics/T/window", "5")]
    [InlineData("max_workers = 0\nMODULE_NAME = 'Load Prediction'", "modules", "{}")]
    [InlineData("MODULE_NAME = 'station_guidance'", "modules/station_guidance/dependsOn/1", "evaluation_model")]
    [InlineData("MODULE_NAME = 'station_guidance'", "topics/MODULE-OUTPUT-LOAD_PREDICTION", "{}")]
    [InlineData("TOPIC_DETAIL = {'MODULE-OUTPUT-PV-PREDICTION': {'modules': ['a']}}", "modules/a/dependsOn/0", "pv_prediction")]
    [InlineData("TOPIC_DETAIL = {'SCHEDULE-STATION-PARAM': {'window_size': 3}}", "topics/SCHEDULE-STATION-PARAM/mode", "append")]
    public void Defaults_and_loose_values_are_imported_as_the_library_reads_them(string source, string path, string expected)
    {
        Import("config.py", source, json: false);
        path.Split('/').Aggregate(JsonNode.Parse(File.ReadAllText(PipelineFile))!, (node, key) => (int.TryParse(key, out var index) ? node[index] : node[key])!)
            .ToString().ShouldBe(expected);
    }

    [Fact]
    public void The_service_itself_has_a_callback_even_if_no_topic_names_it() =>
        JsonNode.Parse(Import("config.py", "MODULE_NAME = 'load'\nTOPIC_DETAIL = {'T': {}}", json: true))!["callbacks"]![0]!["code"]!.ToString()
            .ShouldBe("python:load_service:callback");

    [Theory]
    [InlineData(false, "timeZone: +08:00, which is not imported.")]
    [InlineData(true, "\"time_zone\": \"+08:00\"")]
    public void The_report_names_the_time_zone_of_the_written_pipeline(bool json, string expected) =>
        Import("config.yaml", "kafka: {bootstrap_servers: 'a:1'}", json).ShouldContain(expected);

    private static string OneService => File.ReadAllText(Repository.Input("migration", "config_one_service.py"));

    private string NodeFile => Path.Combine(folder.FullName, "node.json");
    private string PipelineFile => Path.Combine(folder.FullName, "pipeline.json");

    private NodeOptions Node() => NodeConfiguration.Read(NodeFile, new Dictionary<string, string>(), []).Options.ShouldNotBeNull();

    private string Import(string name, string source, bool json, bool force = false, string[]? models = null)
    {
        var file = Path.Combine(folder.FullName, name);
        File.WriteAllText(file, source);
        var output = new StringWriter();
        ConfigImport.Run(file, NodeFile, PipelineFile, force, json, output, models: models).ShouldBe(0);
        return output.ToString();
    }
}
