using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Pipeline.History;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Routing;

/// <summary>One change that applying another pipeline configuration would make.</summary>
/// <param name="What">The affected topic or module, or "pipeline".</param>
/// <param name="Change">The keys and values that change, as written in the pipeline file.</param>
/// <param name="Effect">The effect on windows, calls, batches, routing and consumption.</param>
/// <param name="IsDestructive">True if stored data or pending calls are lost, which a rollback does not bring back.</param>
internal sealed record PlannedChange(string What, string Change, string Effect, bool IsDestructive = false);

/// <summary>
/// Describes what would happen if the running group switched to another pipeline. The plan is a pure comparison of two valid pipelines.
/// </summary>
/// <param name="Refused">The changes that a running group cannot apply, each with an alternative. If there are any, nothing is
/// applied.</param>
/// <param name="Rerouted">The routing rules that change. They take effect at a specific offset in each source partition.</param>
internal sealed record ConfigurationPlan(
    IReadOnlyList<PlannedChange> Changes, IReadOnlyList<PlannedChange> Refused, IReadOnlyList<ChangedRule> Rerouted)
{
    public static ConfigurationPlan Of(PipelineConfiguration from, PipelineConfiguration to)
    {
        List<PlannedChange> changes = [], refused = [];
        var old = SectionDiff.Parse(from.Text);
        var given = SectionDiff.Parse(to.Text);
        var whole = new SectionDiff(old, given);
        if (from.TimeZone != to.TimeZone || from.StationTimeZone != to.StationTimeZone)
            changes.Add(new("pipeline", whole.Of("timeZone", "stationTimeZone"),
                "applies to new timestamps without a time zone. Timestamps that are already in windows do not change"));
        if (from.IdCase != to.IdCase)
            changes.Add(new("pipeline", whole.Of("stationIdCase"),
                "applies to new records. A station whose stored id has another letter case keeps its windows, and a new station receives its records"));
        if (!SameTables(from.CodeTables, to.CodeTables))
            changes.Add(new("pipeline", whole.Of("codeTables"), "modules that use the code tables are re-created"));
        if (from.Fleet != to.Fleet)
            changes.Add(new("pipeline", "fleet", "the tables apply to every uptime, also of the past, and to notifications. Stored states do not change"));
        foreach (var name in from.Topics.Keys.Union(to.Topics.Keys))
        {
            var (before, after) = (from.Topics.GetValueOrDefault(name), to.Topics.GetValueOrDefault(name));
            if (before is null) changes.Add(new($"topic {name}", "added", DescribeSource(after!, to)));
            else if (after is null && before.From.Count > 0)
                changes.Add(new($"topic {name}", "removed",
                    $"calls of {string.Join(", ", before.From)} fail if they still send to it, "
                    + "and items in transit become dead letters (unknown-topic)", true));
            else if (after is null)
                changes.Add(new($"topic {name}", "removed",
                    "consumption stops at the current offsets. The topic's windows remain in the store unused, and station events in transit become "
                    + "dead letters (unknown-topic). If you declare the topic again, consumption resumes where it stopped", before.OutputOf is null));
            else
            {
                var written = new SectionDiff(SharedSources.Declaration(old, name, from.Protocol), SharedSources.Declaration(given, name, to.Protocol));
                CompareTopics(before, after, written, changes, refused);
                if (after.OutputOf is not null && DescribeSource(before, from) != DescribeSource(after, to))
                    changes.Add(DeliveryChange(after, from, to));
                if (!before.From.SequenceEqual(after.From)) changes.Add(SenderChange(before, after, written, to));
            }
        }

        foreach (var window in from.DeviceWindows.Values.Concat(to.DeviceWindows.Values).Where(window => window.Lookup is not null)
            .DistinctBy(w => w.Name))
        {
            var (before, after) = (SectionDiff.Section(old, "lookups", window.Lookup!.Name), SectionDiff.Section(
                given, "lookups", window.Lookup.Name));
            var isAdded = before.ValueKind == JsonValueKind.Undefined;
            var isRemoved = after.ValueKind == JsonValueKind.Undefined;
            if (!isAdded && !isRemoved && JsonElement.DeepEquals(before, after)) continue;
            var moves = DescribeMoves(from, to, window);
            changes.Add(new($"lookup {window.Lookup.Name}", isAdded ? "added" : isRemoved ? "removed" : "changed",
                "applies to new records, and to the items that devices hold" + moves, moves.Length > 0));
        }

        foreach (var source in to.Topics.Values.Where(topic => topic.View is { HasTimers: true }).Select(view => view.SourceName).Distinct())
        {
            if (HasLookup(from, source) && !HasLookup(to, source))
                changes.Add(new($"topic {source}", "last lookup removed", "apply this only without a backlog. Otherwise states and attempts can be wrong"));
        }

        foreach (var topic in to.KafkaTopics.Where(topic => from.FindKafkaTopic(topic.Name) is { } before && before.Keyed != topic.Keyed))
        {
            if (!refused.Exists(change => change.Effect == RoutingRules.KeyedChangeAdvice))
                refused.Add(new($"topic {topic.Name}", "keyed", RoutingRules.KeyedChangeAdvice));
        }

        foreach (var name in from.Modules.Keys.Union(to.Modules.Keys))
        {
            var (before, after) = (from.Modules.GetValueOrDefault(name), to.Modules.GetValueOrDefault(name));
            var (ran, runs) = (before is { Enabled: true }, after is { Enabled: true });
            var what = $"module {name}";
            // Retention also applies to a module that is disabled or removed.
            if (before is not null && before.HistoryMs != after?.HistoryMs)
                changes.Add(new(
                    what, after is null ? "history" : Written("modules", name).Of("history"), DescribeHistoryChange(after?.HistoryMs, to),
                    before.HistoryMs > (after?.HistoryMs ?? 0)));
            if (!ran && runs)
                changes.Add(new(what, before is null ? "added" : "enabled",
                    $"calls start with {Topics(after!)}; {Batches(after!)}; results are written to {after!.OutputTopic}"
                    + (after.Handler is null ? "" : " as the batch handler returns them")));
            else if (ran && !runs)
                changes.Add(new(what, after is null ? "removed" : "disabled",
                    "calls stop. Each pending call completes once with no result, and the module's open batches close without those results"
                    + (before!.Handler is null
                        ? "" : ". Each pending handler call becomes a dead letter (handler-failed) that holds its results"), true));
            else if (before is not null && after is not null) CompareModules(before, after, Written("modules", name), changes);
        }

        return new ConfigurationPlan(changes, refused, RoutingRules.Changes(from, to));

        SectionDiff Written(string section, string name) =>
            new(SectionDiff.Section(old, section, name), SectionDiff.Section(given, section, name));
    }

    private static PlannedChange DeliveryChange(TopicConfiguration output, PipelineConfiguration from, PipelineConfiguration to)
    {
        var leavesKafka = to.IsRekeyedOutput(output.Name) && from.SourceTopics.Any(topic => topic.Name == output.Name);
        var loss = leavesKafka ? ". Results that are still on their way through Kafka do not reach these modules, so apply this without a backlog" : "";
        return new($"topic {output.Name}", "delivery of results to modules", DescribeSource(output, to) + loss, leavesKafka);
    }

    private static PlannedChange SenderChange(TopicConfiguration before, TopicConfiguration after, SectionDiff written, PipelineConfiguration to)
    {
        var leavesKafka = before.From.Count == 0;
        return new($"topic {after.Name}", written.Of("from"), (leavesKafka ? "consumption stops; " : "") + DescribeSource(after, to), leavesKafka);
    }

    private static string DescribeSource(TopicConfiguration topic, PipelineConfiguration pipeline) =>
        topic.From.Count > 0 ? $"receives the items of {string.Join(", ", topic.From)}, without Kafka"
        : pipeline.IsRekeyedOutput(topic.Name) ? $"each result of {topic.OutputOf} goes directly to the key that it names"
        : topic.OutputOf is not { } module
        ? $"consumed {DescribeStart(topic.Start)} if the consumer group has no stored offset"
            + DescribeHistory(WarmHistory.Of(pipeline, pipeline.FindKafkaTopic(topic.SourceName) ?? topic))
        : pipeline.IsLocalOutput(topic.Name)
        ? $"modules that depend on {module} receive its results directly"
            + (topic.External ? ", and the results of other producers (external) from Kafka" : "")
        : $"consumed if an enabled module depends on {module}, because {pipeline.ConsumeReason(topic)}";

    private static string DescribeHistory(WarmHistory history) => history.LengthMs switch
    {
        0 => "",
        WarmHistory.Unlimited => "; the preceding records fill the windows without calls",
        var lengthMs => $"; the preceding {DurationText.Of(lengthMs)} fill the windows without calls",
    };

    private static string DescribeStart(StartPosition start) => start.Kind switch
    {
        StartKind.Earliest => "from the earliest offset",
        StartKind.Latest => "from the latest offset",
        StartKind.Timestamp => $"from {RecordTimestamp.Format(start.TimestampMs)}",
        StartKind.Group => $"from the committed offsets of consumer group {start.Group}",
        _ => throw new ArgumentOutOfRangeException(nameof(start), start, "Not a valid start position."),
    };

    private static void CompareTopics(
        TopicConfiguration before, TopicConfiguration after, SectionDiff written, List<PlannedChange> changes, List<PlannedChange> refused)
    {
        var what = $"topic {before.Name}";
        if (before.Scope != after.Scope)
            refused.Add(new(what, written.Of("scope"),
                "station windows and global windows are incompatible. Remove the topic, apply the pipeline, and then declare the topic again"));
        if (before.Keyed != after.Keyed) refused.Add(new(what, written.Of("keyed"), RoutingRules.KeyedChangeAdvice));
        if (DescribeFormat(before) != DescribeFormat(after)
            || (before.Registry, before.KeyFormat, before.HeaderFormat) != (after.Registry, after.KeyFormat, after.HeaderFormat))
            changes.Add(new(what, written.Of("envelope", "station", "unwrap", "schemaRegistry", "keyFormat", "headerFormat"),
                "the new record format takes effect at a specific offset in each partition"));
        if ((before.SourceName, before.Transform, before.Entries?.Rule, before.View?.Name, before.Lookup?.Name)
            != (after.SourceName, after.Transform, after.Entries?.Rule, after.View?.Name, after.Lookup?.Name))
        {
            var protocol = after.Protocol;
            var moves = DescribeLookupChange(before, after);
            changes.Add(new(what, written.Of(["source", "transform", .. protocol.FormatKeys, protocol.Key, "station"]),
                "takes effect at a specific offset in each partition" + moves, moves.Length > 0 && before.Lookup is not null));
        }

        if ((before.IdField, before.LatenessMs, before.IncludesOpenPeriod, before.TriggersOnPeriod, before.ClosesByClock)
            != (after.IdField, after.LatenessMs, after.IncludesOpenPeriod, after.TriggersOnPeriod, after.ClosesByClock)
            || !Equals(before.View?.Settings, after.View?.Settings))
        {
            var viewKeys = after.Protocol.SettingKeys;
            changes.Add(new(what, written.Of(["id", "lateness", "openPeriod", "triggers", .. viewKeys]), "applies to new records"));
        }

        if (before.TimeField != after.TimeField || before.AheadMaxMs != after.AheadMaxMs)
            changes.Add(new(what, written.Of("time", "maxAhead"), "applies to new records"));
        var isOtherShape = before.Mode != after.Mode || before.Shape != after.Shape || before.DeviceField != after.DeviceField
            || before.Grid?.IsSampled != after.Grid?.IsSampled;
        var isCleared = KindOf(before) != KindOf(after) || before.Grid?.IsSampled != after.Grid?.IsSampled;
        if (isOtherShape)
            changes.Add(new(what, written.Of("mode", "shape", "device"),
                isCleared ? "windows are cleared, because their type changes" : "windows keep the data that is still compatible", isCleared));
        if (before.Window != after.Window)
            changes.Add(new(what, written.Of("window"),
                after.Window > before.Window ? "windows keep their data and grow" : "windows are truncated to the newest entries",
                after.Window < before.Window));
        if (before.PeriodMs != after.PeriodMs || before.Align != after.Align)
            changes.Add(new(what, written.Of("period", "align"), "window rows that do not align with the new periods are dropped", true));
        if (before.TimeZone != after.TimeZone)
            changes.Add(new(what, written.Of("timeZone"),
                "applies to new timestamps without a time zone. Timestamps that are already in windows do not change"));
        if (before.TtlMs != after.TtlMs)
            changes.Add(new(what, written.Of("ttl"), "entries older than the ttl are dropped", after.TtlMs < (before.TtlMs ?? long.MaxValue)));
        if (before.Triggers != after.Triggers)
            changes.Add(new(what, written.Of("triggers"),
                after.Triggers ? "its records trigger module calls" : "its records stop triggering module calls"));
        if (before.OutOfRange != after.OutOfRange || before.Start != after.Start)
            changes.Add(new(
                what, written.Of("start", "startFallback", "outOfRange"), "applies when a partition has no stored offset or its offset is out of range"));
        if (before.Order != after.Order) changes.Add(new(what, written.Of("order"), "applies to the records that are not processed yet"));
        if (before.WarmMs != after.WarmMs)
            changes.Add(new(what, written.Of("warm"),
                "applies only if the topic has no stored offset. A topic that is already consumed reads no history"));
        if (ShapeText(before) != ShapeText(after))
            changes.Add(new(what, written.Of(["fields", "fill", "pad", "absent", "orderBy", .. isOtherShape ? [] : new[] { "shape" }]),
                "applies from the next module call. Windows keep the data that is still compatible"));
    }

    private static bool HasLookup(PipelineConfiguration pipeline, string source) =>
        pipeline.Topics.Values.Any(topic => topic.SourceName == source && topic.Lookup is not null);

    private static string DescribeMoves(PipelineConfiguration from, PipelineConfiguration to, TopicConfiguration window)
    {
        var hasHistory = to.Topics.Values.Any(view => view.View is { HasTimers: true } && view.Lookup?.WindowName == window.Name);
        var before = from.DeviceWindows.GetValueOrDefault(window.Name)?.Lookup?.Entries;
        var after = to.DeviceWindows.GetValueOrDefault(window.Name)?.Lookup?.Entries;
        if (!hasHistory || before is null || after is null) return "";
        var moved = before.Count(entry => after.GetValueOrDefault(entry.Key, entry.Value) != entry.Value);
        return moved == 0 ? "" : FormattableString.Invariant($". Chargers that change their site and lose their history: {moved}");
    }

    private static string DescribeLookupChange(TopicConfiguration before, TopicConfiguration after)
    {
        if (after.View is not { HasTimers: true } || before.View?.Name != after.View.Name || before.Lookup?.Name == after.Lookup?.Name)
            return "";
        const string Stays = "A charger without an entry stays at its station until it gets one";
        return (before.Lookup, after.Lookup) switch
        {
            (null, _) => $". Each charger moves to its site, with its history. {Stays}",
            (_, null) => ". Each charger becomes its own station, with about the last 24 hours. Older history is lost",
            _ => $". A charger whose site changes keeps about the last 24 hours. Its older history is lost. {Stays}",
        };
    }

    private static void CompareModules(
        ModuleConfiguration before, ModuleConfiguration after, SectionDiff written, List<PlannedChange> changes)
    {
        var what = $"module {before.Name}";
        if (!before.Topics.SequenceEqual(after.Topics))
            changes.Add(new(what, written.Of("topics", "dependsOn"), "the module receives the new inputs from its next call"));
        if (before.Batch != after.Batch) changes.Add(new(what, written.Of("batch"), DescribeBatchChange(before.Batch, after.Batch)));
        if (before.MaxStations != after.MaxStations)
            changes.Add(new(what, written.Of("vectorized"), after.MaxStations > 0
                ? $"subsequent calls receive up to {after.MaxStations} stations at once, so the code must be vectorized. Pending calls are kept"
                : "subsequent calls receive one station, so the code must not be vectorized. Pending calls are kept"));
        if (before.UsesNumPy != after.UsesNumPy)
            changes.Add(new(
                what, written.Of("arrays"), $"subsequent calls receive numeric series as {(after.UsesNumPy ? "NumPy arrays" : "lists")}"));
        if (before.OutputTopic != after.OutputTopic)
            changes.Add(new(what, written.Of("output"),
                "new results are written to the new topic. Results in the outbox still go to the previous topic"));
        // A built-in module gets implicit code together with its first settings.
        var hasOtherCode = before.Code != after.Code && written.Differs("code");
        if (hasOtherCode || before.Python != after.Python)
            changes.Add(new(what, written.Of("code", "python"), "subsequent calls use the new code or interpreter"));
        // The values of settings may be secret, so they are not shown.
        if (before.Settings != after.Settings && written.Differs("settings"))
            changes.Add(new(what, "settings", "subsequent calls use the new settings"));
        if (!HasSameCallOptions(before, after))
            changes.Add(new(what,
                written.Except("enabled", "topics", "batch", "output", "code", "python", "settings", "vectorized", "arrays", "history"),
                "applies to subsequent calls. Pending calls are kept"));
    }

    private static string DescribeHistoryChange(long? keptMs, PipelineConfiguration to) =>
        keptMs is not null ? $"the result history keeps each station's results for {Duration(keptMs)}, and deletes older results"
        : to.Modules.Values.Any(module => module.HistoryMs is not null)
            ? "all stored results of the module are deleted from the result history. To keep them, keep the module with its \"history\", even if disabled"
            : "new results are no longer added to the result history. Stored results remain in the journal, but queries do not show them";

    private static string DescribeBatchChange(BatchConfiguration before, BatchConfiguration after)
    {
        List<string> effects = [];
        if (before with { HasHandler = after.HasHandler, HandlerCode = after.HandlerCode } != after)
            effects.Add("open batches close according to the new lengths and deadlines");
        if (!before.HasHandler && after.HasHandler)
            effects.Add("batches that end from now on call the handler, which returns the upload's value");
        else if (before.HasHandler && !after.HasHandler)
            effects.Add("pending handler calls and new batches are uploaded in the standard format");
        else if (before.HandlerCode != after.HandlerCode) effects.Add("pending and subsequent handler calls use the new handler");
        return string.Join("; ", effects);
    }

    // Compares all options that are not reported separately, so that a new module option is covered without being listed here.
    private static bool HasSameCallOptions(ModuleConfiguration before, ModuleConfiguration after)
    {
        return after == before with
        {
            Topics = after.Topics, Batch = after.Batch, OutputTopic = after.OutputTopic, Code = after.Code, Python = after.Python,
            Settings = after.Settings,
            DependsOn = ReuseIfEqual(before.DependsOn, after.DependsOn)!, NotAwaited = ReuseIfEqual(before.NotAwaited, after.NotAwaited)!,
            RequiredTopics = ReuseIfEqual(before.RequiredTopics, after.RequiredTopics)!,
            TriggerTopics = ReuseIfEqual(before.TriggerTopics, after.TriggerTopics),
            Files = ReuseIfEqual(before.Files, after.Files)!, Handler = after.Handler, MaxStations = after.MaxStations,
            UsesNumPy = after.UsesNumPy, Columns = ReuseIfEqual(before.Columns, after.Columns),
            HistoryMs = after.HistoryMs, Arrays = after.Arrays, SharesSettings = after.SharesSettings,
        };

        // Record equality compares lists by reference.
        static IReadOnlyList<T>? ReuseIfEqual<T>(IReadOnlyList<T>? one, IReadOnlyList<T>? other) =>
            one is not null && other is not null && one.SequenceEqual(other) ? other : one;
    }

    private static string DescribeFormat(TopicConfiguration topic)
    {
        var unwrap = topic.Unwrap.Count == 0 ? "" : $", unwrap {string.Join(", ", topic.Unwrap.Select(Wrappings.NameOf))}";
        var forms = topic.Envelope.Select(form => form.Member ?? form.Kind.ToString().ToLowerInvariant());
        var zeroId = topic.AllowsZeroId ? ", id 0 allowed" : "";
        return $"envelope {string.Join(" or ", forms)}, station {string.Join(" or ", topic.StationPaths)}{unwrap}{zeroId}";
    }

    private static string ShapeText(TopicConfiguration topic) => string.Join("|",
        topic.ShapeField, topic.ColumnsField, topic.Fill, topic.Pad, topic.Absent, topic.OrderField, topic.Tariff,
        string.Join(",", topic.Fields),
        string.Join("/", topic.Grid?.KeyParts ?? []),
        topic.Grid is { } grid
            ? $"{grid.Keys} {grid.KeysName} {grid.TimesName} {string.Join(",", grid.KeyedSeries)} {string.Join(",", grid.RowSeries)}" : "",
        topic.Aligned is { } aligned ? $"{aligned.Keys} {aligned.KeysName} {aligned.TimesName} {string.Join(",", aligned.Series)}" : "");

    // Mirrors the window types that TopicWindows creates.
    private static ShapeKind KindOf(TopicConfiguration topic) =>
        topic.Shape is ShapeKind.Devices or ShapeKind.Orders or ShapeKind.Grid ? topic.Shape : ShapeKind.Fields;

    private static string Topics(ModuleConfiguration module) =>
        module.TriggerOnEvent || module.Span is not null
        ? $"the next record of {string.Join(", ", module.TriggerTopics ?? module.Topics)}"
        : $"the next interval of {Duration(module.IntervalMs)}";

    private static string Batches(ModuleConfiguration module) => module.Batch.Kind switch
    {
        BatchKind.Record when !module.Batch.HasDeadline => "one batch per record, without a deadline",
        BatchKind.Record => $"one batch per record, with a deadline of {Duration(module.Batch.DeadlineMs)}",
        BatchKind.Window => $"one batch per event-time window of {Duration(module.Batch.LengthMs)}",
        _ => "one record per result",
    };

    private static string Duration(long? ms) => ms is { } known ? DurationText.Of(known) : "none";

    private static bool SameTables(
        IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> one,
        IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> other) =>
        one.Keys.Order(StringComparer.Ordinal).SequenceEqual(other.Keys.Order(StringComparer.Ordinal))
        && one.All(table => table.Value.OrderBy(code => code.Key, StringComparer.Ordinal)
            .SequenceEqual(other[table.Key].OrderBy(code => code.Key, StringComparer.Ordinal)));
}
