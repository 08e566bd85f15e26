using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage;

/// <summary>
/// The SQL for the archives of deployed code. An archive is stored in chunks, each in its own transaction, so that no checkpoint waits for long.
/// Methods that write must run inside a transaction.
/// </summary>
internal static class ArchiveQueries
{
    /// <summary>The store keeps the archives of this many deployments and rollbacks.</summary>
    public const int DeploymentsKept = 10;

    public const int ChunkBytes = 1 << 20;

    // How long an upload waits for its deployment.
    private const long UploadKeptMs = 60 * 60 * 1000;

    /// <summary>Protects an archive from removal until its deployment.</summary>
    public static void Reserve(StoreSession session, string hash, int chunks)
    {
        session.Lock("SELECT 1 FROM store FOR SHARE");
        session.Add(
            $"""
            INSERT INTO code_archive (hash, chunks, kept_until_ms) VALUES ($1, $2, {session.NowMs} + {UploadKeptMs})
            ON CONFLICT (hash) DO UPDATE SET kept_until_ms = excluded.kept_until_ms
            """,
            hash, chunks);
    }

    public static void Release(StoreSession session, string hash) => session.Add("UPDATE code_archive SET kept_until_ms = 0 WHERE hash = $1", hash);

    public static void AddChunk(StoreSession session, string hash, int number, byte[] bytes) => session.Add(
        "INSERT INTO code_chunk (hash, number, bytes) VALUES ($1, $2, $3) ON CONFLICT (hash, number) DO UPDATE SET bytes = excluded.bytes",
        hash, number, bytes);

    public static async ValueTask<byte[]?> ReadChunkAsync(StoreSession session, string hash, int number) =>
        (await session.ReadAsync("SELECT bytes FROM code_chunk WHERE hash = $1 AND number = $2", row => row.Blob(0), hash, number).ConfigureAwait(false))
        .SingleOrDefault();

    public static async ValueTask<bool> IsCompleteAsync(StoreSession session, string hash) => (await session.ReadAsync(
        "SELECT 1 FROM code_archive WHERE hash = $1 AND chunks = (SELECT count(*) FROM code_chunk WHERE hash = $1)", _ => true, hash)
        .ConfigureAwait(false)).Count > 0;

    /// <summary>The caller must hold the lock of the configuration.</summary>
    public static void RemoveUnused(StoreSession session)
    {
        const string Kept = "version IN (SELECT version FROM deployment ORDER BY version DESC LIMIT $1)";
        session.Add(
            $"""
            DELETE FROM code_archive WHERE kept_until_ms < {session.NowMs} AND hash NOT IN (
                SELECT archive FROM deployment WHERE {Kept}
                UNION SELECT archive FROM restored_code WHERE {Kept}
                UNION SELECT previous_archive FROM code_trial)
            """,
            DeploymentsKept);
        session.Add("DELETE FROM code_chunk WHERE hash NOT IN (SELECT hash FROM code_archive)");
    }

    public static StoreRefusedException Missing(string hash) => new(
        $"The store does not have the archive {hash}. It keeps the code of the last {DeploymentsKept} deployments. Deploy the code again.");
}
