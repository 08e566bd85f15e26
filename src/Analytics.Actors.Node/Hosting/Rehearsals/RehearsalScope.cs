using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Hosting.Deployments;

namespace Analytics.Actors.Node.Hosting.Rehearsals;

/// <summary>The modules that a rehearsal calls: the changed modules and their dependents, as far as the stored data allows.</summary>
/// <param name="NotCompared">The reason for each module or batch handler that is left out.</param>
internal sealed record RehearsalScope(IReadOnlyList<string> Modules, IReadOnlyList<string> NotCompared)
{
    /// <summary>Returns the modules whose code, declaration or input differs in the next pipeline.</summary>
    /// <param name="isRunning">Returns true if the next version of a module or batch handler is the running one.</param>
    public static List<string> FindChanged(PipelineConfiguration current, PipelineConfiguration next, Func<string, bool> isRunning)
    {
        var edits = PipelineEdits.Differences(current.Text, next.Text);
        // A version does not cover libraries and undeclared files. If only such files have changed, any module may be affected.
        var hasSameVersions = next.Callables.All(code => isRunning(code.Name));
        return [.. next.Modules.Values.Where(module => module.Enabled && IsChanged(module)).Select(module => module.Name)];

        bool IsChanged(ModuleConfiguration module)
        {
            if (!isRunning(module.Name)) return true;
            if (edits.Exists(path => Affects(path, module))) return true;
            var hasOtherArchive = module.Code is not null && current.Deployment.ArchiveOf(module.Name) != next.Deployment.ArchiveOf(module.Name);
            if (hasSameVersions && hasOtherArchive) return true;
            // The first dependent of a module finds no stored result.
            return current.Plans.ReadersOf(module.OutputTopic).IsEmpty && !next.Plans.ReadersOf(module.OutputTopic).IsEmpty;
        }
    }

    /// <summary>Returns these modules and all modules that read their results directly or indirectly, in dependency order.</summary>
    public static List<ModuleConfiguration> WithDependents(PipelineConfiguration pipeline, IEnumerable<string> modules)
    {
        var enabled = pipeline.Modules.Values.Where(module => module.Enabled).ToList();
        var found = enabled.IntersectBy(modules, module => module.Name).ToList();
        for (var index = 0; index < found.Count; index++)
            found.AddRange(enabled.FindAll(module => module.Topics.Contains(found[index].OutputTopic) && !found.Contains(module)));
        return [.. pipeline.Plans.Of(found).Steps.Select(step => step.Module)];
    }

    /// <param name="stored">The pipeline that has filled the windows.</param>
    public static RehearsalScope Of(PipelineConfiguration stored, PipelineConfiguration next, IEnumerable<string> changed)
    {
        var affected = WithDependents(next, changed);
        List<string> called = [], notes = [];
        foreach (var module in affected)
        {
            var obstacle = ObstacleOf(module);
            if (obstacle is null) called.Add(module.Name);
            else notes.Add($"{module.Name} {obstacle}.");
        }

        return new RehearsalScope(called, notes);

        string? ObstacleOf(ModuleConfiguration module)
        {
            if (!module.IsRehearsed) return "has \"rehearse\": false";
            return module.Topics.Select(topic => ObstacleIn(next.Topics[topic], module)).FirstOrDefault(text => text is not null);
        }

        string? ObstacleIn(TopicConfiguration topic, ModuleConfiguration reader)
        {
            var isRewritten = affected.Exists(module => module.Name == topic.OutputOf);
            if (!isRewritten) return ObstacleInStored(topic, stored);
            var writer = topic.OutputOf!;
            if (next.IsRekeyedOutput(topic.Name)) return $"receives the results of {writer} from other stations";
            if (!next.IsLocalOutput(topic.Name)) return $"receives the results of {writer} through Kafka";
            var isCalled = writer == reader.Name || called.Contains(writer);
            return isCalled ? null : $"depends on {writer}, which is not called";
        }
    }

    private static string? ObstacleInStored(TopicConfiguration topic, PipelineConfiguration stored)
    {
        if (!stored.Topics.TryGetValue(topic.Name, out var before)) return $"reads the new topic {topic.Name}, which has no data yet";
        return Supplies(before, topic) ? null : $"reads topic {topic.Name}, whose stored windows lack the data of the new declaration";
    }

    private static bool Affects(string[] path, ModuleConfiguration module) => path switch
    {
        ["modules", _, "batch" or "history" or "maxPause", ..] => false,
        ["modules", var name, ..] => name == module.Name,
        ["topics", var topic, ..] => module.Topics.Contains(topic),
        _ => path is ["codeTables" or "timeZone" or "stationTimeZone", ..],
    };

    // A stored window has only the fields that the running declaration selects. New code that needs other fields would fail in the rehearsal
    // although it is correct.
    private static bool Supplies(TopicConfiguration before, TopicConfiguration after)
    {
        if (LayoutOf(before) != LayoutOf(after)) return false;
        // A declaration without fields selects all of them.
        var dropsSelection = before.Fields.Count > 0 && after.Fields.Count == 0;
        var addsSelections = SelectionsOf(after).Except(SelectionsOf(before)).Any();
        return !dropsSelection && !addsSelections;
    }

    private static string LayoutOf(TopicConfiguration topic) =>
        $"{(topic.SourceName, topic.Transform, topic.View?.Name, topic.Mode, topic.Shape, topic.PeriodMs, topic.Align, topic.Grid?.Keys, topic.DeviceField)}";

    private static IEnumerable<string> SelectionsOf(TopicConfiguration topic) =>
        topic.Fields.Concat(topic.Grid?.KeyedSeries ?? []).Concat(topic.Grid?.RowSeries ?? []).Concat(topic.Aligned?.Series ?? []).Select(field => $"{field}");
}
