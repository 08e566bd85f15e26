using System.Text.Json;
using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>
/// A module as declared in the pipeline file, before <see cref="PipelineRules"/> resolves its references. The draft keeps the configuration
/// values, so that later problems can be reported with their paths.
/// </summary>
internal sealed record ModuleDraft(ConfigurationObject Section, ModuleConfiguration Module)
{
    /// <summary>The declared topics in merge order.</summary>
    public IReadOnlyList<(string Text, ConfigurationValue Value)> Topics { get; init; } = [];
    public IReadOnlyList<(string Text, ConfigurationValue Value)> DependsOn { get; init; } = [];

    /// <summary>The entries of <see cref="DependsOn"/> whose current output the module reads without waiting.</summary>
    public IReadOnlySet<string> NotAwaited { get; init; } = new HashSet<string>();

    /// <summary>
    /// The required topics; null if the module requires all topics or any topic (see <see cref="ModuleConfiguration.RequiresAny"/>).
    /// </summary>
    public IReadOnlyList<(string Text, ConfigurationValue Value)>? Requires { get; init; }

    /// <summary>The topics whose records trigger the module; null if all of its topics do.</summary>
    public IReadOnlyList<(string Text, ConfigurationValue Value)>? Triggers { get; init; }
}

/// <summary>Reads the module declarations of the pipeline file.</summary>
internal static class ModuleReader
{
    public const string UptimeModule = "reliability";

    public static readonly ModuleCode UptimeCode = new(ModuleLanguage.CSharp, "Analytics.Actors.Samples.dll", "Analytics.Actors.Samples.Reliability");

    internal const string OutputPrefix = "MODULE-OUTPUT-";
    private const int RetriesMax = 100, DefaultMaxStations = 1_000, MaxStationsMax = 100_000;

    public static IReadOnlyDictionary<string, ModuleDraft> ReadAll(ConfigurationObject section)
    {
        var modules = new OrderedDictionary<string, ModuleDraft>(StringComparer.Ordinal);
        foreach (var name in section.Keys)
        {
            var value = section.Find(name)!;
            if (!IsModuleName(name)) value.Reject("a module name must consist of 1 to 200 letters, digits, hyphens and underscores");
            if (value.Section() is { } module) modules.Add(name, Read(name, module));
        }

        return modules;
    }

    public static bool IsModuleName(string name) =>
        name.Length is > 0 and <= 200 && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    private static ModuleDraft Read(string name, ConfigurationObject section)
    {
        var (requiresAny, requires) = ReadRequires(section);
        var (onIncomplete, delayMs) = ReadOnIncomplete(section);
        var (onEvent, intervalMs, span, triggers) = ReadTrigger(section);
        var module = new ModuleConfiguration
        {
            Name = name,
            Topics = [],
            RequiredTopics = [],
            RequiresAny = requiresAny,
            Enabled = section.Find("enabled")?.Flag() ?? true,
            OnIncomplete = onIncomplete,
            IncompleteDelayMs = delayMs,
            TriggerOnEvent = onEvent,
            Span = span,
            IntervalMs = intervalMs,
            Coalesce = section.Find("coalesce")?.Choice(("every", CoalescePolicy.Every), ("latest", CoalescePolicy.Latest))
                ?? CoalescePolicy.Every,
            CallTimeoutMs = section.Find("callTimeout")?.Duration() ?? 30_000,
            Retries = (int)(section.Find("retries")?.Integer(0, RetriesMax) ?? 2),
            RetryDelayMs = section.Find("retryDelay")?.Duration() ?? 200,
            MaxPauseMs = ReadMaxPause(section.Find("maxPause")) ?? 3_600_000,
            IsRehearsed = section.Find("rehearse")?.Flag() ?? true,
            Pool = section.Find("pool")?.Text("the name of a pool") ?? "default",
            Batch = ReadBatch(section, span),
            OutputTopic = ReadOutput(section, name),
            UploadFormat = section.Find("uploadFormat")?.Choice(("current", UploadFormat.Current), ("legacy", UploadFormat.Legacy), ("rows", UploadFormat.Rows))
                ?? UploadFormat.Current,
            Code = ReadCode(section) ?? ShippedCode(name, section),
            Python = section.Find("python")?.Text("an interpreter or a virtual environment that the node allows"),
            Settings = ReadSettings(section),
            Files = [.. section.Find("files")?.Texts("file").Select(file => file.Text) ?? []],
            Forecast = ForecastReader.Read(section),
            MaxStations = ReadVectorized(section),
            UsesNumPy = section.Find("arrays")?.Choice(("lists", false), ("numpy", true)) ?? false,
            HistoryMs = section.Find("history")?.Duration(),
        };
        module = RowColumns.Read(section, module);
        module = module with { SharesSettings = module is { Settings: not null, Code: not null, Batch.HandlerCode: not null } };
        module = module with { Handler = HandlerOf(module) };
        if (module is { HistoryMs: not null, Batch.HasHandler: true })
        {
            section.Find("history")!.Warn(
                "keeps only what the batch handler returns in the form of an upload: an object with \"module\", \"batch_id\" "
                + "and \"stations\", where each result has its \"station_id\". The history skips any other value");
        }

        section.Forbid("arrays", module is { UsesNumPy: true, Code: not { Language: ModuleLanguage.Python } },
            "applies only to a module whose \"code\" is Python");
        section.Forbid(
            "coalesce", span is not null, "is not allowed with a \"window\" trigger, because each event-time window has its own call");
        section.Forbid(
            "python", module.Code?.Language != ModuleLanguage.Python && module.Batch.HandlerCode?.Language != ModuleLanguage.Python,
            "applies only to a module whose \"code\" is Python");
        section.Forbid("settings", module.Code is null && !section.Has("code") && module.Batch.HandlerCode is null,
            "applies only to a module with \"code\". This module is provided by the node or by the application that embeds it");
        var (dependsOn, notAwaited) = ReadDependencies(section);
        var draft = new ModuleDraft(section, module)
        {
            Topics = section.Find("topics")?.Texts("topic") ?? [],
            DependsOn = dependsOn,
            NotAwaited = notAwaited,
            Requires = requires,
            Triggers = triggers,
        };
        section.Close();
        return draft;
    }

    private static long? ReadMaxPause(ConfigurationValue? value)
    {
        if (value is null) return null;
        if (value.Kind == JsonValueKind.Number && value.Element.TryGetDouble(out var number) && number == 0) return 0;
        if (value.TryString(out var text) && text == "unlimited") return long.MaxValue;
        if (text is not null && DurationText.TryParse(text, out var ms)) return ms;
        value.Reject($"must be 0, \"unlimited\" or a duration: {DurationText.Form}");
        return null;
    }

    // Each entry is a module name, or an object with a name and options.
    private static (IReadOnlyList<(string, ConfigurationValue)> Modules, IReadOnlySet<string> NotAwaited) ReadDependencies(
        ConfigurationObject section)
    {
        var modules = new OrderedDictionary<string, ConfigurationValue>(StringComparer.Ordinal);
        var notAwaited = new HashSet<string>(StringComparer.Ordinal);
        foreach (var entry in section.Find("dependsOn")?.List("a list of modules") ?? [])
        {
            var named = entry;
            var waits = true;
            if (entry.Kind == JsonValueKind.Object)
            {
                var dependency = entry.Section()!;
                waits = dependency.Find("wait")?.Flag() ?? true;
                if (dependency.Find("module") is { } name) named = name;
                else dependency.ReportMissing("module", "is required. Name the module whose output this module reads");
                dependency.Close();
                if (named == entry) continue;
            }

            if (named.Text("a module name") is not { } module) continue;
            if (!modules.TryAdd(module, named)) named.Reject("is listed twice. Remove the duplicate");
            else if (!waits) notAwaited.Add(module);
        }

        return ([.. modules.Select(pair => (pair.Key, pair.Value))], notAwaited);
    }

    private static ModuleCode? ReadCode(ConfigurationObject section)
    {
        if (section.Find("code") is not { } value) return null;
        if (value.TryString(out var text) && ModuleCode.TryParse(text) is { } code) return code;
        value.Reject($"must be {ModuleCode.Form}");
        return null;
    }

    private static int ReadVectorized(ConfigurationObject section)
    {
        if (section.Find("vectorized") is not { } value) return 0;
        if (value.Kind != JsonValueKind.Object) return value.Flag() == true ? DefaultMaxStations : 0;
        var options = value.Section()!;
        var maxStations = (int)(options.Find("maxStations")?.Integer(1, MaxStationsMax) ?? DefaultMaxStations);
        options.Close();
        return maxStations;
    }

    // Module names contain no dot, so the handler's name is unique.
    private static ModuleConfiguration? HandlerOf(ModuleConfiguration module) => !module.Batch.HasHandler ? null : module with
    {
        Name = $"{module.Name}.handler", HandlerOf = module.Name, Code = module.Batch.HandlerCode,
        Batch = new BatchConfiguration { Kind = BatchKind.None },
        Forecast = null, MaxStations = 0, UsesNumPy = false, HistoryMs = null,
        SharesFile = module.Code is { } code && code.Location == module.Batch.HandlerCode?.Location,
        // The paths are relative to the module's code, and describe the module's version.
        Files = module.Code is null ? module.Files : [],
    };

    private static (bool HasHandler, ModuleCode? Code) ReadHandler(ConfigurationObject batch)
    {
        if (batch.Find("handler") is not { } value) return (false, null);
        if (value.Kind is JsonValueKind.True or JsonValueKind.False) return (value.Kind == JsonValueKind.True, null);
        if (value.TryString(out var text) && ModuleCode.TryParse(text) is { } code) return (true, code);
        value.Reject($"must be {ModuleCode.Form}, or true for a handler that the embedding application registers");
        return (false, null);
    }

    /// <summary>Passes the tables of the section <c>fleet</c> as a setting, so that a changed table re-creates the module.</summary>
    public static IReadOnlyDictionary<string, ModuleConfiguration> WithFleet(IReadOnlyDictionary<string, ModuleConfiguration> declared, string? fleet)
    {
        if (fleet is null) return declared;
        var modules = new OrderedDictionary<string, ModuleConfiguration>(declared, StringComparer.Ordinal);
        foreach (var module in declared.Values.Where(module => module.CalculatesUptime))
        {
            var others = JsonElement.Parse(module.Settings ?? "{}").EnumerateObject().Where(setting => setting.Name != "fleet");
            var settings = string.Join(',', others.Select(setting => setting.ToString()).Append($"\"fleet\":{JsonSerializer.Serialize(fleet)}"));
            modules[module.Name] = module with { Code = module.Code ?? UptimeCode, Settings = $"{{{settings}}}" };
        }

        return modules;
    }

    // A built-in module is created without settings. With settings, the shipped code is loaded and reloaded like a user's code.
    private static ModuleCode? ShippedCode(string name, ConfigurationObject section) =>
        name == UptimeModule && section.Has("settings") ? UptimeCode : null;

    private static string? ReadSettings(ConfigurationObject section)
    {
        if (section.Find("settings") is not { } value) return null;
        if (value.Kind == JsonValueKind.Object) return JsonSerializer.Serialize(value.Element);
        value.Reject("must be an object, { ... }, with the settings that the module declares");
        return null;
    }

    private static string ReadOutput(ConfigurationObject section, string name)
    {
        var standard = OutputPrefix + name.ToUpperInvariant();
        if (section.Find("output") is not { } value) return standard;
        if (value.TryString(out var topic) && TopicReader.IsTopicName(topic)) return topic;
        value.Reject($"must be a topic name: {TopicReader.TopicNameForm}");
        return standard;
    }

    private static (bool Any, IReadOnlyList<(string, ConfigurationValue)>? Topics) ReadRequires(ConfigurationObject section)
    {
        if (section.Find("requires") is not { } value) return (false, null);
        if (value.Kind == JsonValueKind.Array)
        {
            var topics = value.Texts("topic");
            if (value.Element.GetArrayLength() == 0) value.Reject("must contain at least one topic, or be \"all\" or \"any\"");
            return (false, topics);
        }

        if (value.TryString(out var text) && text is "all" or "any") return (text == "any", null);
        value.Reject("must be \"all\", \"any\" or a list of the module's topics");
        return (false, null);
    }

    private static (IncompletePolicy Policy, long DelayMs) ReadOnIncomplete(ConfigurationObject section)
    {
        const long delayMs = 2_000;
        if (section.Find("onIncomplete") is not { } value) return (IncompletePolicy.Call, delayMs);
        if (value.Kind == JsonValueKind.Object)
        {
            var after = value.Section()!;
            var delay = after.Find("call")?.Duration(zeroAllowed: true);
            if (!after.Has("call"))
                after.ReportMissing("call", "must be the delay before the module is called with incomplete input, such as \"2s\"");
            after.Close();
            return (IncompletePolicy.Call, delay ?? delayMs);
        }

        if (value.TryString(out var text) && text is "wait" or "call")
            return (text == "wait" ? IncompletePolicy.Wait : IncompletePolicy.Call, delayMs);
        value.Reject("must be \"wait\", \"call\" (after 2s) or { \"call\": DELAY }");
        return (IncompletePolicy.Call, delayMs);
    }

    private static (bool OnEvent, long? IntervalMs, SpanConfiguration? Span, IReadOnlyList<(string, ConfigurationValue)>? Topics) ReadTrigger(
        ConfigurationObject section)
    {
        if (section.Find("trigger") is not { } value) return (true, null, null, null);
        if (value.Kind == JsonValueKind.Object)
        {
            var trigger = value.Section()!;
            IReadOnlyList<(string, ConfigurationValue)>? topics = null;
            var events = trigger.Find("event");
            if (events is { Kind: JsonValueKind.Array })
            {
                topics = events.Texts("topic");
                if (events.Element.GetArrayLength() == 0)
                    events.Reject("must contain at least one of the module's topics, or be true for all topics");
            }

            var onEvent = topics is not null || (events?.Flag() ?? false);
            var interval = trigger.Find("interval")?.Duration();
            var span = ReadSpan(trigger);
            if (!onEvent && span is null && !trigger.Has("interval"))
                trigger.ReportMissing(
                    "interval", "the trigger requires \"interval\", \"event\" or \"window\". Otherwise the module is never called");
            trigger.Forbid(
                "interval", span is not null, "cannot be combined with \"window\". The module is called only for its event-time windows");
            if (span is not null && events is { Kind: not JsonValueKind.Array })
                events.Reject(
                    "must be a list when \"window\" is set. List the topics to collect per window; the other topics are read as they are when the window ends");
            trigger.Close();
            return (onEvent && span is null, interval, span, topics);
        }

        if (!(value.TryString(out var text) && text == "event"))
        {
            value.Reject(
                "must be \"event\", { \"interval\": DURATION }, { \"event\": true, \"interval\": DURATION } or { \"window\": DURATION }. "
                + "Instead of true, \"event\" accepts a list of the topics that trigger the module");
        }

        return (true, null, null, null);
    }

    private static SpanConfiguration? ReadSpan(ConfigurationObject trigger)
    {
        var length = trigger.Find("window")?.Duration();
        var lateness = trigger.Find("lateness")?.Duration(zeroAllowed: true) ?? 0;
        var correctionMs = ReadCorrection(trigger.Find("late"));

        foreach (var key in (string[])["lateness", "late"])
            trigger.Forbid(key, !trigger.Has("window"), "applies only to a trigger with \"window\"");
        if (length is not { } lengthMs) return null;
        var span = new SpanConfiguration { LengthMs = lengthMs, LatenessMs = lateness };
        return span with { CorrectionMs = correctionMs ?? span.CorrectionMs };
    }

    private static long? ReadCorrection(ConfigurationValue? late)
    {
        if (late is null) return null;
        if (late.Kind != JsonValueKind.Object)
        {
            late.Reject("must be { \"correct\": DURATION }. Without this key, a late entry causes a revision for 24 hours");
            return null;
        }

        var section = late.Section()!;
        var correctionMs = section.Find("correct")?.Duration();
        if (!section.Has("correct")) section.ReportMissing("correct", "must be the duration for which a late entry triggers another call, such as \"10min\"");
        section.Close();
        return correctionMs;
    }

    private static BatchConfiguration ReadBatch(ConfigurationObject section, SpanConfiguration? span)
    {
        section.Forbid(
            "batch", span is not null && section.Find("batch") is { } given && !(given.TryString(out var kind) && kind == "none"),
            "is not allowed with a \"window\" trigger, which sends each result as its own record. Remove \"batch\"");
        if (span is not null) return new BatchConfiguration { Kind = BatchKind.None };
        (string, BatchKind)[] kinds = [("record", BatchKind.Record), ("window", BatchKind.Window), ("none", BatchKind.None)];
        if (section.Find("batch") is not { } value) return new BatchConfiguration();
        if (value.Kind != JsonValueKind.Object)
        {
            if (!value.TryString(out _))
                value.Reject(
                    "must be \"record\", \"none\" or { \"kind\": ..., \"deadline\": ..., \"completeAt\": ..., \"retention\": ... }");
            else if (value.Choice(kinds) is { } named)
            {
                if (named == BatchKind.Window)
                    value.Reject("a window batch requires a length: { \"kind\": \"window\", \"length\": DURATION }");
                return new BatchConfiguration { Kind = named };
            }

            return new BatchConfiguration();
        }

        var batch = value.Section()!;
        var defaults = new BatchConfiguration();
        var (hasHandler, handlerCode) = ReadHandler(batch);
        var read = defaults with
        {
            HasHandler = hasHandler,
            HandlerCode = handlerCode,
            Kind = batch.Find("kind")?.Choice(kinds) ?? defaults.Kind,
            LengthMs = batch.Find("length")?.Duration() ?? 0,
            LatenessMs = batch.Find("lateness")?.Duration(zeroAllowed: true) ?? 0,
            DeadlineMs = batch.Find("deadline")?.Duration() ?? defaults.DeadlineMs,
            HasDeadline = batch.Has("deadline"),
            CompleteAt = batch.Find("completeAt")?.Number(0, 1),
            RetentionMs = batch.Find("retention")?.Duration() ?? defaults.RetentionMs,
        };
        if (read.Kind == BatchKind.Window && !batch.Has("length"))
            batch.ReportMissing("length", "must be the length of the event-time window that a batch covers, such as \"1min\"");
        foreach (var key in (string[])["length", "lateness"])
        {
            batch.Forbid(key, read.Kind != BatchKind.Window, "applies only to a batch of kind \"window\"");
        }

        foreach (var key in (string[])["deadline", "completeAt", "retention", "handler"])
        {
            batch.Forbid(
                key, read.Kind == BatchKind.None, "does not apply to a batch of kind \"none\", which sends each result as its own record");
        }

        batch.Close();
        return read;
    }
}
