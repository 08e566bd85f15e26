using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting.Producing;

/// <summary>
/// Tracks output topics that do not exist and cannot be created. Outputs to these topics wait while all other work continues. Each topic is logged
/// once when it goes missing and once when it appears.
/// </summary>
internal sealed class MissingTopics(NodeObserver observer, ILogger logger, TimeProvider time)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    private volatile IReadOnlyDictionary<string, string> all = new Dictionary<string, string>();
    private long checkedAt;

    /// <summary>The missing topics, each with the reason and the remedy.</summary>
    public IReadOnlyDictionary<string, string> All => all;

    /// <summary>Whether it is time to check for the topics again.</summary>
    public bool IsCheckDue => time.GetElapsedTime(checkedAt) >= CheckInterval;

    /// <summary>Records the result of a check.</summary>
    /// <returns>True if the set of missing topics has changed.</returns>
    public bool Update(IReadOnlyDictionary<string, string> missing)
    {
        var before = all;
        foreach (var (topic, why) in missing.Where(topic => !before.ContainsKey(topic.Key)))
            observer.Warn($"Outputs to topic {topic} are on hold while other processing continues: {why}");
        foreach (var topic in before.Keys.Except(missing.Keys)) logger.TopicFound(topic);
        all = missing;
        checkedAt = time.GetTimestamp();
        return !missing.Keys.ToHashSet().SetEquals(before.Keys);
    }
}
