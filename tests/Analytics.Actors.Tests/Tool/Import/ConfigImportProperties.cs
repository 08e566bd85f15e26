using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Cli.Authoring;

namespace Analytics.Actors.Tests.Tool.Import;

/// <summary>Generates configurations of the Python library. Each must import as the user's service and nothing else, and pass the check.</summary>
[Trait("Suite", "tools"), Trait("Size", "Scaled")]
public sealed class ConfigImportProperties : IDisposable
{
    private static readonly JsonObject Shipped = JsonNode.Parse(
        File.ReadAllText(InputFiles.ShippedPipeline), documentOptions: new() { CommentHandling = System.Text.Json.JsonCommentHandling.Skip })!.AsObject();

    private static readonly string[] Models = [.. Shipped["modules"]!.AsObject().Select(module => module.Key)];
    private static readonly string[] Modules = [.. Models, "reliability", "my-module", "7days", "Mine"];
    private static readonly string[] Topics = [.. Shipped["topics"]!.AsObject().Select(topic => topic.Key), "SITE-POWER", "site.prices", "meter_2"];
    private static readonly string[] Fields = ["stationId", "kw", "gunNum", "meterPower", "hostCode", "sendTime", "errorHost", "gunPower.gunNo", "功率"];

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("import");

    public void Dispose() => folder.Delete(true);

    [Fact]
    public void Every_service_is_imported_without_additions_and_passes_the_check()
    {
        for (var run = 0; run < TestSeed.Scaled(200); run++)
        {
            var random = TestSeed.Random(run);
            var (source, topics, modules) = Generate(random);
            // Reading Python starts a process, and JSON reaches the same conversion.
            var (pipeline, report) = Import(source, isPython: run % 40 == 0, models: []);
            var outputs = pipeline["modules"]!.AsObject().Select(module => $"{module.Value!["output"]}");
            var written = pipeline["topics"]!.AsObject().Select(topic => topic.Key).ToList();
            written.Except(outputs).ShouldBe(topics.Except(outputs), ignoreOrder: true, $"{source}");
            pipeline["modules"]!.AsObject().Select(module => module.Key).ShouldBe(modules, ignoreOrder: true, $"{source}");
            pipeline["modules"]!.AsObject().ShouldAllBe(module => !(bool)module.Value!["enabled"]!, $"{source}");
            foreach (var path in written.Select(topic => $"topics.{topic}").Concat(modules.Select(module => $"modules.{module}")))
                report["added"]!.ToJsonString().ShouldContain(path, Case.Sensitive, $"{source}");
            ConfigCheck.Run(null, FileOf("node.json"), new Dictionary<string, string>(), json: true, TextWriter.Null, TextWriter.Null).ShouldBe(0, $"{source}");

            // The calendar triggers no calls, so the check asks for a trigger if a module reads nothing else.
            foreach (var module in pipeline["modules"]!.AsObject().Select(module => module.Value!))
                module["enabled"] = module["dependsOn"] is not null || module["topics"]?.AsArray().Any(topic => !$"{topic}".EndsWith("CALENDAR", StringComparison.Ordinal)) == true;
            ConfigurationFile.ReadPipeline(pipeline.ToJsonString(), "pipeline.json").Problems.ShouldBeEmpty($"{source}");
        }
    }

    [Fact]
    public void Only_the_requested_shipped_modules_are_enabled()
    {
        for (var run = 0; run < TestSeed.Scaled(100); run++)
        {
            var random = TestSeed.Random(run);
            var (source, _, _) = Generate(random, dependsAsShipped: true);
            var models = Some(random, Models, 1, 3);
            Import(source, isPython: false, models).Pipeline["modules"]!.AsObject().Where(module => (bool)module.Value!["enabled"]!)
                .Select(module => module.Key).ShouldBe(models, ignoreOrder: true, $"{source}");
        }
    }

    /// <param name="dependsAsShipped">True to avoid dependencies that would form a cycle with those of the shipped modules.</param>
    private static (JsonObject Source, List<string> Topics, HashSet<string> Modules) Generate(Random random, bool dependsAsShipped = false)
    {
        var candidates = Some(random, Modules, 1, 5);
        if (dependsAsShipped) candidates = [.. Modules.Intersect(candidates)];
        var prefix = random.Next(3) == 0 ? "RESULT." : "MODULE-OUTPUT-";
        var outputs = Some(random, candidates, 0, 5).ToDictionary(module => module, module => $"OUT-{module.Replace('_', '-')}");
        HashSet<string> named = [.. outputs.Keys];
        JsonObject details = [], dependencies = [];
        foreach (var topic in Some(random, Topics, 1, 6)) details[topic] = Detail(Some(random, candidates, 0, 3));
        for (var index = 1; index < candidates.Count; index++)
        {
            if (random.Next(2) == 0) continue;
            var earlier = Some(random, candidates[..index], 0, 2);
            dependencies[candidates[index]] = List(earlier);
            named.UnionWith([candidates[index], .. earlier]);
            if (earlier.Count > 0 && random.Next(3) == 0)
                details[outputs.GetValueOrDefault(earlier[0], prefix + earlier[0].ToUpperInvariant())] = Detail([candidates[index]]);
        }

        var consumer = new JsonObject { ["bootstrap_servers"] = List(["a:9092"]), ["multi_consumer_mode"] = random.Next(2) == 0 };
        if (random.Next(4) > 0) consumer["group_id"] = random.Next(2) == 0 ? "old" : "data analysis/prod";
        if (random.Next(4) > 0) consumer["auto_offset_reset"] = random.Next(2) == 0 ? "latest" : "earliest";
        KeyValuePair<string, JsonNode?>[] sections =
        [
            new("KAFKA_CONFIG", random.Next(2) == 0 ? consumer : new JsonObject { ["consumer"] = consumer }), new("TOPIC_DETAIL", details),
            new("MODULE_DEPENDENCIES", dependencies), new("MODULE_OUTPUT_TOPIC_PREFIX", prefix), new("max_workers", random.Next(1, 64)),
            new("MODULE_OUTPUT_TOPICS", new JsonObject(outputs.Select(output => KeyValuePair.Create(output.Key, (JsonNode?)output.Value)))),
            new("data_expire_seconds", random.Next(1, 100_000)),
        ];
        random.Shuffle(sections);
        return (new JsonObject(sections), [.. details.Select(topic => topic.Key)], named);

        JsonObject Detail(List<string> readers)
        {
            named.UnionWith(readers);
            var detail = new JsonObject { ["modules"] = List(readers) };
            if (random.Next(4) > 0) detail["fields"] = List(random.GetItems(Fields, random.Next(5)));
            if (random.Next(4) > 0) detail["window_size"] = random.GetItems([1, 1, 2, 24, 168], 1)[0];
            return detail;
        }
    }

    private static List<string> Some(Random random, IEnumerable<string> from, int least, int most) =>
        [.. from.OrderBy(_ => random.Next()).Take(random.Next(least, most + 1))];

    private static JsonArray List(IEnumerable<string> names) => new([.. names.Select(name => (JsonNode)name)]);

    private (JsonNode Pipeline, JsonNode Report) Import(JsonObject source, bool isPython, List<string> models)
    {
        var file = FileOf(isPython ? "config.py" : "config.json");
        File.WriteAllText(file, isPython
            ? "true, false = True, False\n" + string.Concat(source.Select(section => $"{section.Key} = {section.Value!.ToJsonString()}\n"))
            : source.ToJsonString());
        using var report = new StringWriter();
        Should.NotThrow(() => ConfigImport.Run(file, FileOf("node.json"), FileOf("pipeline.json"), true, true, report, models: models), $"{source}");
        return (JsonNode.Parse(File.ReadAllText(FileOf("pipeline.json")))!, JsonNode.Parse(report.ToString())!);
    }

    private string FileOf(string name) => Path.Combine(folder.FullName, name);
}
