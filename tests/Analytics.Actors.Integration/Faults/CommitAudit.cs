using Analytics.Actors.Core;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage.PostgreSql;
using Npgsql;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Audits every commit inside the database. A trigger records which session changed a shard's checkpoint, and who owned the shard at that time. A
/// commit by anyone but the owner is stale, regardless of what the nodes report.
/// </summary>
internal sealed class CommitAudit : IAsyncDisposable
{
    private readonly NpgsqlDataSource source;

    private CommitAudit(string address) => source = NpgsqlDataSource.Create(address + ";Pooling=false");

    /// <summary>The number of shard checkpoint commits, of takeovers, and of stale commits by a node that was not the owner.</summary>
    internal sealed record Commits(long Count, long Takeovers, long Stale)
    {
        public override string ToString() => $"{Count} checkpoints of shards committed, {Takeovers} takeovers, {Stale} stale commits";
    }

    /// <summary>A change to a shard's rows, timed by the database's clock.</summary>
    /// <param name="Next">The next offset, for a commit that moved the shard's position in a feed partition. Otherwise null.</param>
    /// <param name="Owner">The new owner, for a takeover. Otherwise null.</param>
    /// <param name="IsRelease">True for the last checkpoint of an owner that releases the shard gracefully.</param>
    internal sealed record ShardChange(int Shard, DateTime At, TopicPartition Partition, long? Next, string? Owner, bool IsRelease);

    public static async Task<CommitAudit> StartAsync(string address, int shards = Cluster.Shards)
    {
        await using (var store = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address)))
            await store.OpenAsync(Cluster.Group, shards, CancellationToken.None);
        var audit = new CommitAudit(address);
        await using var command = audit.source.CreateCommand(
            """
            CREATE TABLE audit (shard int, epoch bigint, checkpoint bigint, is_takeover boolean, owner text, committer text, released boolean, at timestamptz);
            CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$
            BEGIN
                INSERT INTO audit VALUES (NEW.shard, NEW.epoch, NEW.checkpoint, NEW.epoch <> OLD.epoch, NEW.owner, current_setting('application_name'), NEW.released, clock_timestamp());
                RETURN NULL;
            END $$;
            CREATE TRIGGER note AFTER UPDATE ON shard FOR EACH ROW EXECUTE FUNCTION note();
            CREATE TABLE audit_position (shard int, topic text, partition int, next_offset bigint, at timestamptz);
            CREATE FUNCTION note_position() RETURNS trigger LANGUAGE plpgsql AS $$
            BEGIN
                INSERT INTO audit_position VALUES (NEW.shard, NEW.topic, NEW.partition, NEW.next_offset, clock_timestamp());
                RETURN NULL;
            END $$;
            CREATE TRIGGER note AFTER INSERT OR UPDATE ON position FOR EACH ROW WHEN (NEW.topic = 'FEED') EXECUTE FUNCTION note_position();
            """);
        await command.ExecuteNonQueryAsync();
        return audit;
    }

    public async Task<Commits> ReadAsync()
    {
        await using var command = source.CreateCommand(
            """
            SELECT count(*) FILTER (WHERE NOT is_takeover), count(*) FILTER (WHERE is_takeover), count(*) FILTER (WHERE NOT is_takeover AND committer <> owner)
            FROM audit WHERE owner <> 'the test'
            """);
        await using var reader = await command.ExecuteReaderAsync();
        await reader.ReadAsync();
        return new Commits(reader.GetInt64(0), reader.GetInt64(1), reader.GetInt64(2));
    }

    /// <summary>Reads all takeovers, releases and position changes, ordered by shard and time.</summary>
    public async Task<IReadOnlyList<ShardChange>> ReadChangesAsync()
    {
        await using var command = source.CreateCommand(
            """
            SELECT shard, at, '', 0, NULL, CASE WHEN is_takeover THEN owner END, released FROM audit WHERE (is_takeover OR released) AND owner <> 'the test'
            UNION ALL SELECT shard, at, topic, partition, next_offset, NULL, false FROM audit_position
            ORDER BY 1, 2
            """);
        await using var reader = await command.ExecuteReaderAsync();
        List<ShardChange> changes = [];
        while (await reader.ReadAsync())
        {
            changes.Add(new ShardChange(
                reader.GetInt32(0), reader.GetDateTime(1), new TopicPartition(reader.GetString(2), reader.GetInt32(3)),
                reader.IsDBNull(4) ? null : reader.GetInt64(4), reader.IsDBNull(5) ? null : reader.GetString(5), reader.GetBoolean(6)));
        }

        return changes;
    }

    /// <summary>Reads the owner of each shard that is not released.</summary>
    public async Task<IReadOnlyDictionary<int, string>> ReadOwnersAsync()
    {
        await using var command = source.CreateCommand("SELECT shard, owner FROM shard WHERE NOT released AND owner <> ''");
        await using var reader = await command.ExecuteReaderAsync();
        var owners = new Dictionary<int, string>();
        while (await reader.ReadAsync()) owners.Add(reader.GetInt32(0), reader.GetString(1));
        return owners;
    }

    public ValueTask DisposeAsync() => source.DisposeAsync();
}
