using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Tidy;

namespace Analytics.Actors.Tests.Manual;

/// <summary>Checks the keys, defaults, choices and ranges of the JSON Schemas against the configuration readers.</summary>
public abstract partial class SchemaTests
{
    private static readonly JsonDocumentOptions WithComments = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };
    private readonly string name;
    private readonly ConfigurationSchema schema;
    private readonly List<JsonNode> shipped, documents;

    private protected SchemaTests(string name, string sample, params string[] files)
    {
        this.name = name;
        schema = new ConfigurationSchema(name);
        shipped = [.. files.Select(file => JsonNode.Parse(File.ReadAllText(Path.Combine(Repository.Root, "cluster-config", file)), null, WithComments)!)];
        documents = [JsonNode.Parse(sample)!, .. shipped];
    }

    /// <summary>Keys that a reader requests only to reject them with a specific message, as "section title: key".</summary>
    private protected virtual string[] RejectedKeys => [];

    private IEnumerable<Usage> Usages => documents.SelectMany(document => schema.Match(document).ToList()
        .SelectMany(match => match.Section["properties"]!.AsObject().Select(key => new Usage(document, match.Value, match.Path, key.Key, key.Value!.AsObject()))));

    [Fact]
    public void Shipped_files_name_the_schema_and_are_valid()
    {
        shipped.ShouldAllBe(document => (string?)document["$schema"] == $"./{name}.schema.json");
        foreach (var document in documents)
        {
            Read(document).Problems.Errors.ShouldBeEmpty();
            schema.Accepts(document).ShouldBeTrue(document.ToJsonString());
        }
    }

    [Fact]
    public void The_samples_cover_every_section_and_every_key_has_a_description()
    {
        schema.Sections.Except(documents.SelectMany(schema.Match).Select(match => match.Section)).Select(section => section.GetPath()).ShouldBeEmpty();
        Usages.Where(usage => usage.Schema["description"] is null).Select(usage => usage.Path).ShouldBeEmpty();
    }

    [Fact]
    public void The_schema_has_exactly_the_keys_that_the_reader_requests()
    {
        var requests =
            from document in documents
            let known = Read(document).Problems.KnownPaths
            from match in schema.Match(document)
            from key in known.Select(path => KeyIn(match.Path, path)).OfType<string>()
            group key by match.Section;
        foreach (var requested in requests)
        {
            requested.Distinct().Where(key => !RejectedKeys.Contains($"{requested.Key["title"]}: {key}"))
                .ShouldBe(requested.Key["properties"]!.AsObject().Select(key => key.Key), ignoreOrder: true, requested.Key.GetPath());
        }
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void Omitting_a_key_is_the_same_as_writing_its_default()
    {
        // A default can depend on other keys, so one context in which it holds is sufficient.
        var wrong = Usages.Where(usage => usage.Schema.ContainsKey("default")).GroupBy(usage => usage.Schema).Where(usages => !usages.Any(usage =>
            ReadWith(usage, null) is { Problems.Errors: [] } omitted && ReadWith(usage, usage.Schema["default"]) is { Problems.Errors: [] } written
            && omitted.Effective == written.Effective));
        wrong.Select(usages => usages.Key.GetPath()).ShouldBeEmpty();
    }

    [Fact]
    public void The_reader_offers_the_choices_of_the_schema()
    {
        foreach (var usage in Usages.Where(usage => usage.Schema.ContainsKey("enum")).DistinctBy(usage => usage.Schema))
        {
            Quoted().Matches(ProblemWith(usage, "???????????").ShouldNotBeNull(usage.Path)).Select(match => match.Groups[1].Value)
                .ShouldBe(usage.Schema["enum"]!.AsArray().Select(choice => (string)choice!), ignoreOrder: true, usage.Path);
        }
    }

    [Fact]
    public void The_reader_enforces_the_ranges_of_the_schema()
    {
        foreach (var usage in Usages.Where(usage => usage.Schema.ContainsKey("minimum")).DistinctBy(usage => usage.Schema))
        {
            foreach (var (limit, step) in new[] { ((decimal)usage.Schema["minimum"]!, -1), ((decimal)usage.Schema["maximum"]!, 1) })
                ProblemWith(usage, limit + step).ShouldNotBeNull(usage.Path).ShouldContain(limit.ToString(CultureInfo.InvariantCulture), customMessage: usage.Path);
        }
    }

    [Fact]
    public void The_schema_rejects_an_unknown_key_in_every_section()
    {
        foreach (var document in documents)
        {
            foreach (var (_, value, path) in schema.Match(document).DistinctBy(match => match.Section).ToList())
            {
                value["misspelled"] = 1;
                schema.Accepts(document).ShouldBeFalse(path);
                value.Remove("misspelled");
            }
        }
    }

    /// <summary>Runs the reader and returns a text that contains all effective values.</summary>
    private protected abstract string Read(ConfigurationObject root, ConfigurationProblems problems);

    private (ConfigurationProblems Problems, string Effective) Read(JsonNode document)
    {
        var problems = new ConfigurationProblems(name);
        return (problems, Read(ConfigurationObject.RootOf(JsonSerializer.SerializeToElement(document), problems), problems));
    }

    private (ConfigurationProblems Problems, string Effective) ReadWith(Usage usage, JsonNode? value)
    {
        var original = usage.Parent[usage.Key];
        Set(value?.DeepClone());
        var result = Read(usage.Document);
        Set(original);
        return result;

        void Set(JsonNode? node)
        {
            if (node is null) usage.Parent.Remove(usage.Key);
            else usage.Parent[usage.Key] = node;
        }
    }

    private string? ProblemWith(Usage usage, JsonNode value) =>
        ReadWith(usage, value).Problems.Errors.FirstOrDefault(problem => problem.Path == usage.Path)?.Rule;

    private static string? KeyIn(string section, string path) =>
        path == ConfigurationProblems.Join(section, "$schema") ? "$schema"
        : Regex.Match(path, $@"^{Regex.Escape(section.Length == 0 ? "" : section + ".")}(\w+)$") is { Success: true } match ? match.Groups[1].Value : null;

    [GeneratedRegex("\"([^\"]+)\"")]
    private static partial Regex Quoted();

    /// <summary>A place in a document where a key of the schema can be written.</summary>
    private sealed record Usage(JsonNode Document, JsonObject Parent, string ParentPath, string Key, JsonObject Schema)
    {
        public string Path => ConfigurationProblems.Join(ParentPath, Key);
    }
}

[Trait("Tier", "Component")]
public sealed class PipelineSchemaTests() : SchemaTests("pipeline", SchemaSamples.Pipeline, "pipeline.json", "pipeline.ocpp.json")
{
    private protected override string[] RejectedKeys =>
    [
        "Series object: type", "Series object: indexOf", "Shape `flat`: member", "Lookup: scope",
        "Field object: kind", "Field object: aggregate", "Field object: maxGap", "Field object: until", "Field object: in",
    ];

    private protected override string Read(ConfigurationObject root, ConfigurationProblems problems)
    {
        var pipeline = PipelineReader.Read(root, OcppProtocol.Instance, problems);
        return JsonSerializer.Serialize(new { pipeline.TimeZone, pipeline.IdCase, pipeline.Topics, pipeline.DeviceWindows, pipeline.Modules });
    }
}

public sealed class NodeSchemaTests() : SchemaTests("node", SchemaSamples.Node, "development.json", "test.json", "production.json")
{
    private protected override string Read(ConfigurationObject root, ConfigurationProblems problems) => NodeOptions.Read(root, "").Describe();
}
