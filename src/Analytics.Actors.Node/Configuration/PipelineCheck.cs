using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Node.Configuration;

/// <summary>Checks that a pipeline is compatible with a node's options.</summary>
internal static class PipelineCheck
{
    /// <summary>Returns the problems that arise only from the combination of the pipeline and the node's options. A node also checks this at startup.</summary>
    public static IReadOnlyList<ConfigurationProblem> Compare(string pipelinePath, PipelineConfiguration pipeline, NodeOptions node)
    {
        var problems = new ConfigurationProblems(pipelinePath);
        foreach (var module in pipeline.Modules.Values.Where(module => !node.Pools.ContainsKey(module.Pool)))
        {
            problems.Add($"modules.{module.Name}.pool", module.Pool,
                $"must be a pool that the node configuration defines: {ConfigurationValue.Alternatives([.. node.Pools.Keys])}");
        }

        var readers = pipeline.Topics.Values.Concat(pipeline.DeviceWindows.Values.Where(window => window is { Lookup: not null, Source: not null }));
        foreach (var topic in readers.Where(topic => topic.SourceName.StartsWith($"{node.Group}.", StringComparison.Ordinal)))
        {
            var path = topic.IsDeviceWindow ? ConfigurationProblems.Join("lookups", topic.Lookup!.Name) : ConfigurationProblems.Join("topics", topic.Name);
            problems.Add(topic.Source is null ? path : ConfigurationProblems.Join(path, "source"), topic.SourceName,
                $"must not start with \"{node.Group}.\", because this prefix is reserved for the group's internal topics");
        }

        return problems.Errors;
    }
}
