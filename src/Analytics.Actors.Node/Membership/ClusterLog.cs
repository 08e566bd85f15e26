using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting.Logging;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Filters Akka's log down to what operators need, such as membership decisions. It drops connection retries and shard region waits, which Akka logs
/// many times per second while the cluster changes. <c>cluster status</c> shows their outcome.
/// </summary>
internal sealed partial class ClusterLog : LoggerFactoryLogger
{
    protected override void Log(LogEvent log, ActorPath path)
    {
        if (!Connections().IsMatch(log.LogSource) && !Waiting().IsMatch(log.Message.ToString() ?? "")) base.Log(log, path);
    }

    [GeneratedRegex("remoting|endpointManager|/transports/|joinSeedNodeProcess|Remote|shardsProxy")]
    private static partial Regex Connections();

    // The senders repeat the messages that a region drops during a hand-off.
    [GeneratedRegex("Requested shard homes|Trying to register to coordinator|Coordinated shutdown phase|Graceful shutdown of shard region|shards: Queried"
        + "|shards: Dropping")]
    private static partial Regex Waiting();
}
