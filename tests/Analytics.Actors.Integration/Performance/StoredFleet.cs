using System.Text;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Integration.Support;
using Google.Protobuf;

namespace Analytics.Actors.Integration.Performance;

/// <summary>Starts a node whose store holds passivated chargers with the views UP and TRIES.</summary>
internal static class StoredFleet
{
    public const int Chargers = 10_000, Days = 400;
    public const long HourMs = 3_600_000, DayMs = 24 * HourMs;

    /// <param name="fleet">The pipeline's section <c>fleet</c>, or null.</param>
    /// <param name="rowsOf">Returns the rows of a charger, for the current time.</param>
    public static async Task<ProgramNode> StartAsync(Build build, bool isPostgreSql, string? fleet, Func<string, long, IEnumerable<EntityState>> rowsOf)
    {
        var node = await ProgramNode.StartAsync(build.Program, PipelineWith(fleet), isPostgreSql);
        try
        {
            await node.StopAsync();
            Fill(node, rowsOf);
            await node.StartAsync();
            return node;
        }
        catch
        {
            node.Dispose();
            throw;
        }
    }

    public static string IdOf(int charger) => $"CP{charger:D5}";

    private static string PipelineWith(string? fleet) => $$"""
        { "timeZone": "Europe/Berlin", {{(fleet is null ? "" : $"\"fleet\": {fleet},")}}
          "topics": {
            "UP": { "source": "frames", "ocpp": "availability", "offlineAfter": "12h", "start": "earliest" },
            "TRIES": { "source": "frames", "ocpp": "attempts", "start": "earliest" } },
          "modules": {} }
        """;

    // The store classes of this version would migrate the store, and the previous release could then not open it.
    private static void Fill(ProgramNode node, Func<string, long, IEnumerable<EntityState>> rowsOf)
    {
        using var connection = node.OpenStore();
        using var transaction = connection.BeginTransaction();
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        foreach (var shard in Enumerable.Range(0, Chargers).Select(IdOf).GroupBy(charger => Murmur2.Partition(charger, ProgramNode.Shards)))
        {
            var state = new ShardState { Stations = shard.Count(), InternalTopicsRead = true };
            Execute("UPDATE shard SET state = @p0 WHERE shard = @p1", state.ToByteArray(), shard.Key);
            foreach (var row in shard.SelectMany(charger => rowsOf(charger, nowMs)))
            {
                object key = node.PostgreSql is null ? row.Key : Encoding.UTF8.GetBytes(row.Key);
                Execute("INSERT INTO entity (shard, kind, key, state) VALUES (@p0, @p1, @p2, @p3)", shard.Key, (int)row.Kind, key, row.State!);
            }
        }

        transaction.Commit();

        void Execute(string sql, params object[] values)
        {
            using var command = connection.CreateCommand();
            command.Transaction = transaction;
            command.CommandText = sql;
            foreach (var (index, value) in values.Index())
            {
                var parameter = command.CreateParameter();
                parameter.ParameterName = $"@p{index}";
                parameter.Value = value;
                command.Parameters.Add(parameter);
            }

            command.ExecuteNonQuery();
        }
    }
}
