using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>
/// Resolves and validates the rules that involve more than one topic or module: references, output topics, dependency cycles and global triggers.
/// </summary>
internal static class PipelineRules
{
    /// <summary>
    /// Maps each output topic to its module, in file order. Modules must not share an output topic, because their results could not be distinguished.
    /// </summary>
    public static IReadOnlyDictionary<string, string> OutputTopics(IReadOnlyDictionary<string, ModuleDraft> modules)
    {
        var outputs = new OrderedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, draft) in modules)
        {
            var topic = draft.Module.OutputTopic;
            if (outputs.TryAdd(topic, name)) continue;
            Reject(draft, "output", topic, $"module \"{outputs[topic]}\" already writes to topic \"{topic}\". Give each module its own output topic");
        }

        return outputs;
    }

    /// <summary>Returns the modules with all references resolved.</summary>
    public static OrderedDictionary<string, ModuleConfiguration> Resolve(
        IReadOnlyDictionary<string, ModuleDraft> modules, IReadOnlyDictionary<string, string> outputs,
        IReadOnlyDictionary<string, TopicConfiguration> topics, ConfigurationProblems problems)
    {
        var resolved = new OrderedDictionary<string, ModuleConfiguration>(StringComparer.Ordinal);
        foreach (var (name, draft) in modules) resolved.Add(name, Resolve(draft, modules, topics));
        RejectCycles(modules, outputs);
        foreach (var (name, module) in resolved)
        {
            RejectGlobalTriggers(module, topics, problems);
            if (module is { Enabled: true, Handler: not null }) CheckHandlerOutput(module, resolved, topics, problems);
            if (module.Span is not null) ValidateSpans(module, modules[name], topics);
            // This problem often follows from another one, such as a wrong scope. It is therefore reported only if there are no other problems.
            if (problems.Errors.Count == 0 && module.Enabled) RejectUntriggered(module, modules[name], topics);
        }

        return resolved;
    }

    private static ModuleConfiguration Resolve(
        ModuleDraft draft, IReadOnlyDictionary<string, ModuleDraft> modules, IReadOnlyDictionary<string, TopicConfiguration> topics)
    {
        var merged = new List<string>();
        foreach (var (topic, value) in draft.Topics)
        {
            if (topics.ContainsKey(topic)) merged.Add(topic);
            else value.Reject($"unknown topic{NearestName.Suggest(topic, topics.Keys)}");
        }

        var dependencies = new List<string>();
        foreach (var (dependency, value) in draft.DependsOn)
        {
            if (!modules.TryGetValue(dependency, out var other))
            {
                value.Reject($"unknown module{NearestName.Suggest(dependency, modules.Keys)}");
                continue;
            }

            dependencies.Add(dependency);
            var output = other.Module.OutputTopic;
            if (merged.Contains(output)) value.Reject($"its output topic \"{output}\" is already listed in \"topics\". Remove one of the two entries");
            else merged.Add(output);
        }

        // A disabled module may only name the output topic of another service.
        if (draft.Module.Enabled && draft.Topics.Count == 0 && draft.DependsOn.Count == 0)
        {
            Reject(draft, "topics", "", "a module requires at least one entry in \"topics\" or \"dependsOn\"");
        }

        foreach (var (topic, value) in draft.Requires ?? [])
        {
            if (!merged.Contains(topic)) value.Reject($"is not a topic of this module{NearestName.Suggest(topic, merged)}");
        }

        List<string> notAwaited = [.. dependencies.Where(draft.NotAwaited.Contains).Select(dependency => modules[dependency].Module.OutputTopic)];
        foreach (var (topic, value) in draft.Triggers ?? [])
        {
            if (!merged.Contains(topic)) value.Reject($"is not a topic of this module{NearestName.Suggest(topic, merged)}");
            else if (notAwaited.Contains(topic))
                value.Reject("cannot trigger the module, because it is the output of a dependency with \"wait\": false. Remove one of the two settings");
        }

        return draft.Module with
        {
            TriggerTopics = draft.Triggers is { } triggers ? [.. triggers.Select(topic => topic.Text)] : null,
            Topics = merged,
            DependsOn = dependencies,
            NotAwaited = notAwaited,
            Forecast = ForecastReader.Resolve(draft, merged, topics),
            RequiredTopics = draft.Requires is { } required ? [.. required.Select(topic => topic.Text)]
                : [.. merged.Where(topic => topic != draft.Module.OutputTopic)],
        };
    }

    /// <summary>
    /// Searches the module dependencies depth-first and reports each cycle. The search uses an explicit stack, because a long chain of modules could
    /// overflow the thread's stack.
    /// </summary>
    private static void RejectCycles(IReadOnlyDictionary<string, ModuleDraft> modules, IReadOnlyDictionary<string, string> outputs)
    {
        var finished = new HashSet<string>(StringComparer.Ordinal);
        foreach (var start in modules.Keys)
        {
            var path = new List<string>();
            var onPath = new HashSet<string>(StringComparer.Ordinal);
            var open = new Stack<IEnumerator<(string Module, ConfigurationValue Value)>>();
            Enter(start);
            while (open.TryPeek(out var edges))
            {
                if (!edges.MoveNext())
                {
                    open.Pop();
                    finished.Add(path[^1]);
                    onPath.Remove(path[^1]);
                    path.RemoveAt(path.Count - 1);
                    continue;
                }

                var (next, value) = edges.Current;
                if (onPath.Contains(next))
                {
                    var cycle = path.SkipWhile(module => module != next).Append(next);
                    value.Reject($"module dependencies must not form a cycle, even with \"wait\": false: {string.Join(" -> ", cycle)}");
                }
                else Enter(next);
            }

            void Enter(string module)
            {
                if (finished.Contains(module)) return;
                path.Add(module);
                onPath.Add(module);
                open.Push(EdgesOf(modules[module]).GetEnumerator());
            }
        }

        IEnumerable<(string, ConfigurationValue)> EdgesOf(ModuleDraft draft)
        {
            foreach (var (module, value) in draft.DependsOn)
            {
                // A module may read its own last result as its state, which is not a cycle.
                var readsOwnOutput = module == draft.Module.Name && draft.NotAwaited.Contains(module);
                if (modules.ContainsKey(module) && !readsOwnOutput) yield return (module, value);
            }

            foreach (var (topic, value) in draft.Topics)
            {
                if (outputs.TryGetValue(topic, out var module)) yield return (module, value);
            }
        }
    }

    /// <summary>
    /// A batch waits for the stations of its record. A global record names no stations, so its batch could never be known to be complete.
    /// </summary>
    private static void RejectGlobalTriggers(
        ModuleConfiguration module, IReadOnlyDictionary<string, TopicConfiguration> topics, ConfigurationProblems problems)
    {
        if (module.Batch.Kind == BatchKind.None || !module.TriggerOnEvent) return;
        foreach (var topic in module.Topics.Where(module.IsTriggeredBy).Select(topic => topics[topic])
            .Where(topic => topic is { Scope: TopicScope.Global, Triggers: true }))
        {
            problems.Add(ConfigurationProblems.Join(ConfigurationProblems.Join("topics", topic.Name), "triggers"), "true",
                $"module \"{module.Name}\" cannot collect a batch for a global record, because the record lists no stations. "
                + "Set \"triggers\" to false, or set the module's \"batch\" to \"none\"");
        }
    }

    /// <summary>
    /// Dependent modules normally get a result inside its station. If they get it from the output topic instead, they read what the handler returned.
    /// That works only if the topic declares the format of those records.
    /// </summary>
    private static void CheckHandlerOutput(
        ModuleConfiguration module, IReadOnlyDictionary<string, ModuleConfiguration> modules, IReadOnlyDictionary<string, TopicConfiguration> topics,
        ConfigurationProblems problems)
    {
        var path = ConfigurationProblems.Join(ConfigurationProblems.Join(ConfigurationProblems.Join("modules", module.Name), "batch"), "handler");
        var shown = module.Batch.HandlerCode?.ToString() ?? "true";
        if (!topics.TryGetValue(module.OutputTopic, out var output)
            || output is { Scope: TopicScope.Station, Mode: not UpdateMode.Second, HasUploadFormat: true }
            || modules.Values.FirstOrDefault(other => other.Enabled && other.Topics.Contains(output.Name)) is not { } reader)
            return;
        var reads = $"module \"{reader.Name}\" reads topic \"{output.Name}\" from Kafka";
        if (output.HasUploadFormat)
            problems.Add(path, shown, $"{reads} and expects standard uploads, but the handler replaces them. "
                + "Declare the format of the handler's records with the topic's \"envelope\", or remove the handler");
        else problems.Warn(path, shown, $"{reads}, so it receives what the handler returns and not the stations' own results");
    }

    /// <summary>Returns the configurations of the windows that collect entries for the modules' event-time windows, by window name.</summary>
    public static IReadOnlyDictionary<string, TopicConfiguration> Spans(
        IReadOnlyDictionary<string, ModuleConfiguration> modules, IReadOnlyDictionary<string, TopicConfiguration> topics) =>
        modules.Values.Where(module => module.Enabled)
            .SelectMany(module => SpansOf(module, topics))
            .ToDictionary(topic => topic.Name, StringComparer.Ordinal);

    private static IEnumerable<TopicConfiguration> SpansOf(ModuleConfiguration module, IReadOnlyDictionary<string, TopicConfiguration> topics)
    {
        var gathered = module.SpanTopics.Where(topic => topics[topic].Triggers).ToList();
        return gathered.Select(topic => topics[topic] with
        {
            Name = SpanName(topic, module.Name), Span = module.Span, TtlMs = null,
            SpanSiblings = [.. gathered.Where(other => other != topic).Select(other => SpanName(other, module.Name))],
        });
    }

    /// <summary>Returns the window name <c>topic@module</c>. It is unambiguous, because topic and module names cannot contain an at sign.</summary>
    public static string SpanName(string topic, string module) => $"{topic}@{module}";

    /// <summary>Splits a window name of the form <c>topic@module</c> into the topic and the module.</summary>
    public static (string Topic, string Module) ParseSpanName(string name) =>
        name.Split('@') is [var topic, var module]
            ? (topic, module)
            : throw new ArgumentException($"The window name \"{name}\" does not have the form TOPIC@MODULE.", nameof(name));

    private static void ValidateSpans(ModuleConfiguration module, ModuleDraft draft, IReadOnlyDictionary<string, TopicConfiguration> topics)
    {
        foreach (var topic in module.SpanTopics.Where(topics.ContainsKey).Select(topic => topics[topic]))
        {
            var why = topic.Scope == TopicScope.Global ? "has scope \"global\""
                : topic.Mode == UpdateMode.Replace ? "has mode \"replace\", in which each record repeats the same rows"
                : topic.Shape == ShapeKind.Grid ? "has shape \"grid\", whose rows can be sent again" : null;
            if (why is not null)
                Reject(draft, "trigger", "",
                    $"topic \"{topic.Name}\" cannot be collected into an event-time window, because it {why}. "
                    + "List the topics to collect in \"event\": [ ... ]");
        }

        if (!module.SpanTopics.Any(topic => topics.TryGetValue(topic, out var declared) && declared.Triggers))
            Reject(draft, "topics", "", "none of these topics provides entries for the event-time window (\"triggers\": false)");
    }

    private static void RejectUntriggered(ModuleConfiguration module, ModuleDraft draft, IReadOnlyDictionary<string, TopicConfiguration> topics)
    {
        if (module.IntervalMs is not null || !module.TriggerOnEvent || module.Topics.Count == 0) return;
        if (module.Topics.Any(topic => topics[topic].Triggers && module.IsTriggeredBy(topic))) return;
        Reject(draft, "topics", "", "none of these topics triggers a call. Add a \"trigger\" with an \"interval\" to the module");
    }

    // Reports the problem at the key's value, or as a missing key if the file does not have the key.
    private static void Reject(ModuleDraft draft, string key, string shown, string rule)
    {
        if (draft.Section.Find(key) is { } value) value.Reject(rule);
        else draft.Section.ReportMissing(key, shown.Length == 0 ? rule : $"{rule} (here: \"{shown}\")");
    }
}
