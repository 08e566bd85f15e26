using Analytics.Actors.Core;

namespace Analytics.Actors.Storage.Failover;

/// <summary>The messages about commits that the database has lost.</summary>
internal static class LostCommits
{
    private const string Remedy = "Stop all nodes, run \"analytics store renew\", and start the nodes again.";

    /// <summary>Returns the name of the routing rule that stores the first loss. A renewal changes the store id, and thus ends the report.</summary>
    public static string RuleName(string storeId) => $"lost commits {storeId}";

    public static string WithRemedy(string loss) => $"{loss} {Remedy}";

    public static string Checkpoints(ShardId shard, long seen, long stored) =>
        $"The database has lost commits: shard {shard} is at checkpoint {stored}, but checkpoint {seen} was committed. The shard repeats its work from "
        + $"checkpoint {stored} and reuses sequence numbers, so consumers that deduplicate can discard new uploads. {Remedy}";

    public static string Configuration(string database, long seen, long stored) =>
        $"The database has lost commits: {database} has configuration version {stored}, but version {seen} was committed. {Remedy} "
        + "Then apply the lost versions again.";

    public static string RepairedLog(ShardId shard) =>
        $"The change log of shard {shard} was repaired. An earlier release had continued it after a database failover. Stations that were loaded after the "
        + "failover may lack the changes of the minute before it.";

    public static string Stations(ShardId shard, long counted, long stored) =>
        $"Shard {shard} counts {counted} stations, but has stored data of only {stored}. That is normal if their data has expired (ttl). If it has not, "
        + "and a standby was promoted under release 0.7 or earlier, their data was lost. Read their records again with \"analytics positions set\".";
}
