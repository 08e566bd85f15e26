using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.History.Feed;

/// <summary>What the result history needs from its node.</summary>
/// <param name="Pipeline">Returns the pipeline that the node currently runs.</param>
/// <param name="Time">The clock for the age of results. Timeouts and retries use the system clock, as Akka does.</param>
internal sealed record HistoryContext(
    NodeOptions Options, Func<PipelineConfiguration> Pipeline, KafkaClientOptions Kafka, ClientLog KafkaLog, FeedStatus Status, ILogger Logger,
    TimeProvider Time)
{
    /// <summary>Lengthens the timeouts of the journal and of an operator's requests. Tests set it.</summary>
    public TimeSpan MinTimeout { get; init; }

    /// <summary>The modules that keep a history. A disabled module is included, so that its past results stay readable until they expire.</summary>
    public IEnumerable<ModuleConfiguration> Modules => Pipeline().Modules.Values.Where(module => module.HistoryMs is not null);

    /// <summary>The group name that the brokers see. The feed never joins the group and commits nothing to it.</summary>
    public string Group => $"{Options.Group}.history-feed";
}
