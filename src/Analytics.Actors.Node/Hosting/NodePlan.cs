using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Storage;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting;

/// <summary>A node's validated options together with a pipeline that is compatible with them.</summary>
internal sealed record NodePlan(NodeOptions Options, PipelineConfiguration Pipeline)
{
    /// <summary>Reads the pipeline that the options name.</summary>
    /// <exception cref="BadArgumentsException">The options or the pipeline are invalid. The message lists all problems, one per line.</exception>
    public static NodePlan Of(NodeOptionsResult reading)
    {
        var options = reading.Require();
        var pipeline = InputFiles.Pipeline(options.Pipeline);
        var problems = PipelineCheck.Compare(options.Pipeline, pipeline, options);
        return problems.Count == 0 ? new NodePlan(options, pipeline) : throw new BadArgumentsException(string.Join(Environment.NewLine, problems));
    }

    /// <summary>Creates the dependencies of a node that follows this plan.</summary>
    /// <param name="modules">The modules to add to the built-in ones.</param>
    public NodeDependencies Dependencies(CheckpointStore store, ILoggerFactory logging, params IReadOnlyList<IModule> modules)
    {
        IReadOnlyDictionary<string, IModule> ModulesOf(PipelineConfiguration configured)
        {
            var catalog = ModuleCatalog.WithBuiltIns(configured.CodeTables);
            foreach (var module in modules) catalog.Add(module);
            return catalog.Names.ToDictionary(name => name, name => catalog.Find(name)!, StringComparer.Ordinal);
        }

        return new NodeDependencies
        {
            Pipeline = Pipeline, Kafka = Options.ToKafkaClientOptions(), Store = store, Modules = ModulesOf(Pipeline), ModulesOf = ModulesOf, Logging = logging,
        };
    }
}
