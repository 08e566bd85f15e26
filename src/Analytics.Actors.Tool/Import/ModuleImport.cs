using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using static Analytics.Actors.Tool.Import.ImportLog;

namespace Analytics.Actors.Tool.Import;

/// <summary>The place where an imported module expects its callback.</summary>
/// <param name="File">The name of the Python file, without its extension.</param>
/// <param name="HasInput">False if the imported file names no topic and no dependency of the module.</param>
internal sealed record CallbackPlace(string Module, string File, bool HasInput)
{
    public const string Function = "callback";

    public string Code => $"python:{File}:{Function}";
}

/// <summary>Collects the modules that an imported file names, and writes their declarations.</summary>
/// <param name="shipped">The modules of the shipped pipeline.</param>
/// <param name="models">The shipped modules that the user has asked for.</param>
internal sealed class ModuleImport(ImportLog log, JsonObject shipped, IReadOnlyList<string> models)
{
    private const string DefaultPrefix = ModuleReader.OutputPrefix;

    private readonly OrderedDictionary<string, Draft> modules = new(StringComparer.Ordinal);
    private string prefix = DefaultPrefix;
    private string? ownName;
    private bool hasDependencies;

    public List<CallbackPlace> Callbacks { get; } = [];

    /// <summary>The topics that the requested shipped modules read.</summary>
    public IEnumerable<string> TopicsOfModels => models.SelectMany(model => ShippedList(model, "topics"));

    /// <summary>The output topics of all dependencies. Any of them may stay in the library, and its topic then needs a <c>start</c>.</summary>
    public IEnumerable<string> DependencyOutputs => modules.Values.SelectMany(module => module.DependsOn).Select(OutputOf);

    public bool IsModel(string module) => models.Contains(module);

    /// <summary>Adds a module if it is new.</summary>
    public void Name(string module) => modules.TryAdd(module, new Draft());

    public void Read(string module, string topic)
    {
        Name(module);
        modules[module].Topics.Add(topic);
    }

    /// <summary>Gives the modules the input that they have in the library's default configuration, and returns their topics.</summary>
    public List<string> ReadDefaults()
    {
        foreach (var name in modules.Keys.Where(shipped.ContainsKey).Except(models).ToList())
        {
            modules[name].Topics.AddRange(ShippedList(name, "topics"));
            if (!hasDependencies) DependOn(name, ShippedDependencies(name));
            log.Added.Add($"pipeline: modules.{name}: the library's default topics{(hasDependencies ? "" : " and dependencies")}");
        }

        return [.. modules.Values.SelectMany(module => module.Topics)];
    }

    /// <summary>Recognizes the output topic of one of the library's modules, if the file has not named its output.</summary>
    public void FindWriter(string topic)
    {
        var writer = shipped.Select(module => module.Key)
            .FirstOrDefault(name => (prefix + name).Replace('_', '-').Equals(topic.Replace('_', '-'), StringComparison.OrdinalIgnoreCase));
        if (writer is null || WriterOf(topic) is not null) return;
        Name(writer);
        modules[writer].Output ??= topic;
    }

    /// <summary>Returns the module that writes to a topic, or null.</summary>
    public string? WriterOf(string topic) => modules.Keys.FirstOrDefault(name => OutputOf(name) == topic);

    public void TakeOwnName(string path, JsonNode? value)
    {
        if (!log.IsUnknown(path) && !ModuleReader.IsModuleName(Text(value))) log.Refuse(path, "must consist of letters, digits, hyphens and underscores");
        else log.Take(path, ImportTarget.PipelineParts("an entry of \"modules\""), () => Name(ownName = Text(value)));
    }

    public void TakeDependencies(string section, JsonNode? value)
    {
        hasDependencies |= value is not null || log.IsUnknown(section);
        log.Each(section, value, TakeDependenciesOf);
    }

    private void TakeDependenciesOf(string module, string path, JsonNode? value)
    {
        Name(module);
        if (log.SkipsNone(path, value)) return;
        if (value is not JsonArray && !log.IsUnknown(path)) log.Refuse(path, "must be a list of modules");
        else if (models.Contains(module)) log.NotNeeded(path, "the shipped module keeps its own dependencies");
        else log.Take(path, ImportTarget.Pipeline($"modules.{module}.dependsOn"), () => DependOn(module, value!.AsArray().Select(Text)));
    }

    public void TakeOutput(string module, string path, JsonNode? value)
    {
        Name(module);
        if (!log.SkipsNone(path, value)) log.Take(path, ImportTarget.Pipeline($"modules.{module}.output", ", unchanged"),
            () => modules[module].Output = Text(value));
    }

    public void TakePrefix(string path, JsonNode? value)
    {
        if (log.SkipsNone(path, value)) return;
        if (Text(value) == DefaultPrefix) log.NotNeeded(path, $"the default output topic is already {DefaultPrefix} plus the module name in upper case");
        else log.Take(path, ImportTarget.PipelineParts("\"output\" of each module whose output topic the file does not name"), () => prefix = Text(value));
    }

    /// <summary>Adds the requested shipped modules and their dependencies.</summary>
    public void AddModels()
    {
        foreach (var model in models)
        {
            Name(model);
            modules[model].Topics.AddRange(ShippedList(model, "topics"));
            DependOn(model, ShippedDependencies(model));
        }
    }

    public JsonObject Write() => new(modules.Keys.Select(name => KeyValuePair.Create(name, (JsonNode?)Declare(name))));

    private JsonObject Declare(string name)
    {
        var declaration = models.Contains(name) ? ShippedModel(name) : OwnModule(name);
        declaration["output"] = OutputOf(name);
        declaration["uploadFormat"] = "legacy";
        if (modules[name].Output is null) log.Added.Add($"pipeline: modules.{name}.output: {OutputOf(name)}, because no other output topic is known");
        return declaration;
    }

    private JsonObject OwnModule(string name)
    {
        var module = modules[name];
        var file = $"{(name is [>= '0' and <= '9', ..] ? "_" : "")}{name.Replace('-', '_')}_service";
        var callback = new CallbackPlace(name, file, module.HasInput);
        // Without code, enabling a module would run the built-in model of the same name.
        var declaration = new JsonObject { ["enabled"] = false, ["code"] = callback.Code };
        // The shipped order of the topics is the order in which the library merges them.
        var order = ShippedList(name, "topics");
        var topics = module.Topics.Distinct().Where(topic => WriterOf(topic) is null).OrderBy(topic => (uint)order.IndexOf(topic)).ToList();
        var dependencies = module.DependsOn.Union(module.Topics.Select(WriterOf).OfType<string>()).ToList();
        if (topics.Count > 0) declaration["topics"] = List(topics);
        if (dependencies.Count > 0) declaration["dependsOn"] = List(dependencies);
        var hasCallback = module.HasInput || name == ownName;
        if (hasCallback) Callbacks.Add(callback);
        log.Added.Add($"pipeline: modules.{name}: disabled, " + (hasCallback
            ? $"with the \"code\" {callback.Code}"
            : $"because the file names no input for it. Dependent modules read its results from {OutputOf(name)}"));
        return declaration;
    }

    private JsonObject ShippedModel(string name)
    {
        var declaration = shipped[name]!.DeepClone().AsObject();
        var outputs = modules[name].DependsOn.ToDictionary(dependency => DefaultPrefix + dependency.ToUpperInvariant(), OutputOf);
        foreach (var topics in new[] { declaration["requires"], (declaration["trigger"] as JsonObject)?["event"] }.OfType<JsonArray>())
        {
            for (var index = 0; index < topics.Count; index++) topics[index] = outputs.GetValueOrDefault(Text(topics[index]), Text(topics[index]));
        }

        log.Added.Add($"pipeline: modules.{name}: the shipped module with its own topics, enabled. It uploads to {OutputOf(name)}");
        return declaration;
    }

    private void DependOn(string module, IEnumerable<string> dependencies)
    {
        foreach (var dependency in dependencies)
        {
            Name(dependency);
            modules[module].DependsOn.Add(dependency);
        }
    }

    private string OutputOf(string name) => modules[name].Output ?? prefix + name.ToUpperInvariant();

    // The other entries are a module's dependencies on itself.
    private IEnumerable<string> ShippedDependencies(string module) => (shipped[module]!["dependsOn"] as JsonArray ?? []).OfType<JsonValue>().Select(Text);

    private List<string> ShippedList(string module, string key) => [.. (shipped[module]?[key] as JsonArray ?? []).Select(Text)];

    private static JsonArray List(IEnumerable<string> names) => new([.. names.Select(name => (JsonNode)name)]);

    private sealed class Draft
    {
        public List<string> Topics { get; } = [];
        public List<string> DependsOn { get; } = [];
        public string? Output { get; set; }
        public bool HasInput => Topics.Count + DependsOn.Count > 0;
    }
}
