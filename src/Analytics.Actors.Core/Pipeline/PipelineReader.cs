using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline.Items;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>The result of reading a pipeline file: either the configuration or all of its problems.</summary>
/// <param name="Configuration">Null if there are problems.</param>
/// <param name="Problems">Empty if the configuration is valid.</param>
internal sealed record PipelineReadResult(PipelineConfiguration? Configuration, IReadOnlyList<ConfigurationProblem> Problems);

/// <summary>
/// Reads and validates pipeline.json. This is the only way to build a <see cref="PipelineConfiguration"/> from a file, so other code can
/// rely on every rule. <see cref="TopicReader"/> reads the topics, <see cref="ModuleReader"/> reads the modules, and
/// <see cref="PipelineRules"/> checks the rules that span several of them. Invalid input never causes an exception.
/// </summary>
internal static class PipelineReader
{
    /// <summary>Reads a pipeline from its file's content.</summary>
    /// <param name="utf8">The file's content as JSON. Comments and trailing commas are allowed.</param>
    /// <param name="file">The file's name, for messages.</param>
    public static PipelineReadResult Read(ReadOnlyMemory<byte> utf8, string file, IDeviceProtocol protocol)
    {
        var problems = new ConfigurationProblems(file);
        using var document = ConfigurationText.Parse(utf8, problems);
        if (document is null) return new PipelineReadResult(null, problems.Errors);
        if (document.RootElement.ValueKind != JsonValueKind.Object)
        {
            problems.AddForFile("The content must be an object with the keys \"topics\" and \"modules\".",
                ConfigurationProblems.Show(document.RootElement));
            return new PipelineReadResult(null, problems.Errors);
        }

        var configuration = Read(ConfigurationObject.RootOf(document.RootElement, problems), protocol, problems);
        return problems.Errors.Count > 0
            ? new PipelineReadResult(null, problems.Errors)
            : new PipelineReadResult(configuration with { Text = Encoding.UTF8.GetString(utf8.Span), Warnings = problems.Warnings }, []);
    }

    internal static PipelineConfiguration Read(ConfigurationObject root, IDeviceProtocol protocol, ConfigurationProblems problems)
    {
        var declaredZone = ReadTimeZone(root);
        var timeZone = declaredZone ?? LocalClock.Utc;
        var codeTables = ReadCodeTables(root);
        foreach (var key in (string[])["topics", "modules"])
        {
            if (!root.Has(key)) root.ReportMissing(key, "is required. Use { } if there are none");
        }

        // Modules are read first, because a topic has different defaults if it is a module's output topic.
        var modules = ModuleReader.ReadAll(root.Section("modules"));
        var outputs = PipelineRules.OutputTopics(modules);
        var idCase = root.Find("stationIdCase")?.Choice(("sensitive", IdCase.Sensitive), ("upper", IdCase.Upper), ("lower", IdCase.Lower))
            ?? IdCase.Sensitive;
        var lookups = LookupReader.ReadAll(root.Section("lookups"), declaredZone, idCase, protocol);
        var shared = SharedSources.Read(root.Section(SharedSources.Name), lookups, declaredZone, protocol, problems);
        var declarations = Declarations(root, shared, protocol);
        var topics = ReadTopics(declarations, outputs, lookups, declaredZone, protocol);
        var stationTimeZone = ReadStationTimeZone(root, topics);
        // A station 0 that one topic admits can appear in the results of every module.
        var hasZeroId = topics.Values.Any(topic => topic.AllowsZeroId);
        foreach (var (name, topic) in topics.ToList())
        {
            topics[name] = topic with
            {
                IdCase = idCase, TimeZoneField = stationTimeZone?.Topic == name ? stationTimeZone.Member : null,
                LacksTimeZone = (topic.TimeZone ?? declaredZone) is null,
                AllowsZeroId = topic.AllowsZeroId || (hasZeroId && topic.OutputOf is not null),
            };
            if (topic is { AllowsZeroId: true, Lookup.Name: { } lookup }) lookups[lookup] = lookups[lookup] with { AllowsZeroId = true };
        }

        var (sources, deviceWindows) = SourceGrouping.Resolve(topics, lookups, declarations, root.Section("lookups"));
        var fleet = protocol.ReadFleet(root, topics.Values, timeZone, idCase);
        root.Close();
        if (topics.Count == 0 && problems.Errors.Count == 0) root.ReportMissing("topics", "must declare at least one topic");
        var resolved = PipelineRules.Resolve(modules, outputs, topics, problems);
        if (!root.Has("timeZone") && problems.Errors.Count == 0 && TimeZoneNeeds.Find(topics, resolved.Values) is { } need)
            root.ReportMissing("timeZone", $"is required, because {need}. {TimeZoneNeeds.Remedy}");
        ItemRules.Resolve(topics, resolved, declarations);
        var pipeline = new PipelineConfiguration
        {
            Protocol = protocol,
            TimeZone = timeZone,
            StationTimeZone = stationTimeZone,
            IdCase = idCase,
            CodeTables = codeTables,
            Fleet = fleet,
            Topics = topics,
            Sources = sources,
            DeviceWindows = deviceWindows,
            Modules = ModuleReader.WithFleet(ArrayFields.AddTo(resolved, topics), fleet),
            Spans = problems.Errors.Count > 0 ? new Dictionary<string, TopicConfiguration>() : PipelineRules.Spans(resolved, topics),
        };
        if (problems.Errors.Count == 0) RowColumns.RejectReadBack(pipeline, root.Section("modules"));
        if (problems.Errors.Count == 0) ItemRules.RejectCycle(pipeline, declarations);
        return pipeline;
    }

    /// <summary>Returns the sections of the declarations, with the keys of their sources.</summary>
    private static OrderedDictionary<string, ConfigurationObject> Declarations(
        ConfigurationObject root, Dictionary<string, JsonElement> shared, IDeviceProtocol protocol)
    {
        var declarations = new OrderedDictionary<string, ConfigurationObject>(StringComparer.Ordinal);
        var read = new HashSet<string>(StringComparer.Ordinal);
        var section = root.Section("topics");
        foreach (var name in section.Keys)
        {
            var value = section.Find(name)!;
            if (!TopicReader.IsTopicName(name)) value.Reject($"a topic name must consist of {TopicReader.TopicNameForm}");
            declarations.Add(name, section.Section(name));
            var source = SharedSources.SourceOf(name, value.Element);
            read.Add(source);
            if (value.Kind == JsonValueKind.Object && shared.TryGetValue(source, out var keys))
                declarations[name].AddDefaults(SharedSources.Merge(value.Element, keys, protocol));
        }

        foreach (var unread in shared.Keys.Except(read))
            root.Section(SharedSources.Name)
                .Forbid(unread, true, $"no entry of \"topics\" reads this topic{NearestName.Suggest(unread, read)}");
        return declarations;
    }

    private static OrderedDictionary<string, TopicConfiguration> ReadTopics(
        OrderedDictionary<string, ConfigurationObject> declarations, IReadOnlyDictionary<string, string> outputs,
        IReadOnlyDictionary<string, TopicConfiguration> lookups, LocalClock? timeZone, IDeviceProtocol protocol)
    {
        var topics = new OrderedDictionary<string, TopicConfiguration>(StringComparer.Ordinal);
        foreach (var (name, section) in declarations)
            topics.Add(name, TopicReader.Read(name, section, outputs.GetValueOrDefault(name), lookups, timeZone, protocol));
        foreach (var (topic, module) in outputs) topics.TryAdd(topic, TopicReader.Output(topic, module, protocol));
        return topics;
    }

    /// <summary>Reads the key <c>timeZone</c> of the pipeline or of a topic. Returns null if the key is missing or invalid.</summary>
    internal static LocalClock? ReadTimeZone(ConfigurationObject section)
    {
        if (section.Find("timeZone") is not { } value) return null;
        if (value.TryString(out var text) && LocalClock.TryParse(text, out var clock)) return clock;
        value.Reject($"must be {LocalClock.Form}{(string.IsNullOrEmpty(text) ? "" : NearestName.Suggest(text, LocalClock.Zones))}");
        return null;
    }

    // One master data topic provides a station's time zone, which then applies to all topics of that station.
    private static StationZoneSource? ReadStationTimeZone(ConfigurationObject root, IReadOnlyDictionary<string, TopicConfiguration> topics)
    {
        if (root.Find("stationTimeZone") is not { } value) return null;
        if (value.Section() is not { } section) return null;
        var topic = section.Find("topic");
        var field = section.Find("member");
        if (topic is null) section.ReportMissing("topic", "must be the topic whose records contain the station's time zone");
        if (field is null) section.ReportMissing("member", "must be the field that contains the time zone, such as \"timeZone\"");
        section.Close();
        if (topic?.Text("the topic whose records contain the station's time zone") is not { } name
            || field?.Text("the time zone field") is not { } path)
            return null;
        if (!TopicReader.IsPath(path)) field.Reject("must be a dot-separated field path without empty segments");
        if (!topics.TryGetValue(name, out var declared)) topic.Reject($"unknown topic{NearestName.Suggest(name, topics.Keys)}");
        else if (declared.Scope == TopicScope.Global || declared.Shape is ShapeKind.Grid or ShapeKind.Devices or ShapeKind.Orders)
            topic.Reject("must be a topic with scope \"station\" and a shape other than \"grid\", \"devices\" or \"orders\"");
        return new StationZoneSource(name, path);
    }

    private static OrderedDictionary<string, IReadOnlyDictionary<string, string>> ReadCodeTables(ConfigurationObject root)
    {
        var tables = new OrderedDictionary<string, IReadOnlyDictionary<string, string>>(StringComparer.Ordinal);
        var section = root.Section("codeTables");
        foreach (var name in section.Keys)
        {
            if (section.Find(name)?.Section() is not { } table) continue;
            var codes = new OrderedDictionary<string, string>(StringComparer.Ordinal);
            foreach (var code in table.Keys)
            {
                if (table.Find(code)?.Text("a string with the meaning of the code") is { } meaning) codes.Add(code, meaning);
            }

            if (!table.Keys.Any()) section.Find(name)!.Reject("must contain at least one code");
            tables.Add(name, codes);
        }

        return tables;
    }
}
