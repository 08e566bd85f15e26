using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage;

// Deployed code: its archives, the configuration versions that name them, and its trials.
partial class CheckpointStore
{
    /// <summary>Stores a configuration version like <see cref="ApplyConfigurationAsync"/>, with its code and its event in the same transaction.</summary>
    /// <exception cref="StoreRefusedException">The store does not have one of the archives.</exception>
    public ValueTask<ConfigurationOutcome> DeployAsync(ConfigurationChange change, DeploymentChange deployment, CancellationToken cancellation) =>
        ChangeAsync(session => DeploymentQueries.ApplyAsync(session, change, deployment), cancellation);

    /// <summary>Returns the deployed code of the current configuration version.</summary>
    public ValueTask<Deployment> ReadDeploymentAsync(CancellationToken cancellation) =>
        QueryAsync(session => DeploymentQueries.ReadAsync(session, long.MaxValue), cancellation);

    /// <summary>Returns the trials that have not ended by the store's clock.</summary>
    public ValueTask<List<CodeTrial>> ReadTrialsAsync(CancellationToken cancellation) => QueryAsync(DeploymentQueries.ReadTrialsAsync, cancellation);

    public ValueTask MarkWorkedAsync(CodeTrial trial, CancellationToken cancellation) =>
        ChangeAsync(session => DeploymentQueries.MarkWorked(session, trial), cancellation);

    /// <summary>Records that a node's process has started after a crash. Returns the start time that was recorded before, or 0.</summary>
    public ValueTask<long> NoteCrashRestartAsync(string node, long startedMs, CancellationToken cancellation) => ChangeAsync(
        async session =>
        {
            var earlier = await session.ReadAsync("SELECT started_ms FROM crash_restart WHERE node = $1", row => row.Integer(0), node).ConfigureAwait(false);
            session.Add(
                "INSERT INTO crash_restart (node, started_ms) VALUES ($1, $2) ON CONFLICT (node) DO UPDATE SET started_ms = excluded.started_ms",
                node, startedMs);
            return earlier.SingleOrDefault();
        },
        cancellation);

    public ValueTask<bool> HasArchiveAsync(string hash, CancellationToken cancellation) =>
        QueryAsync(session => ArchiveQueries.IsCompleteAsync(session, hash), cancellation);

    /// <summary>Stores an archive under its hash. Unless a deployment names the archive, it may be removed after an hour.</summary>
    public async Task WriteArchiveAsync(string hash, Stream archive, CancellationToken cancellation)
    {
        var chunks = (int)((archive.Length + ArchiveQueries.ChunkBytes - 1) / ArchiveQueries.ChunkBytes);
        await ChangeAsync(session => ArchiveQueries.Reserve(session, hash, chunks), cancellation).ConfigureAwait(false);
        archive.Position = 0;
        var buffer = new byte[ArchiveQueries.ChunkBytes];
        for (var number = 0; number < chunks; number++)
        {
            var length = await archive.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellation).ConfigureAwait(false);
            var bytes = length == buffer.Length ? buffer : buffer[..length];
            await ChangeAsync(session => ArchiveQueries.AddChunk(session, hash, number, bytes), cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Copies the stored chunks of an archive. The caller must verify the hash.</summary>
    /// <exception cref="StoreRefusedException">The store does not have the archive.</exception>
    public async Task ReadArchiveAsync(string hash, Stream target, CancellationToken cancellation)
    {
        if (!await HasArchiveAsync(hash, cancellation).ConfigureAwait(false)) throw ArchiveQueries.Missing(hash);
        for (var number = 0; ; number++)
        {
            if (await QueryAsync(session => ArchiveQueries.ReadChunkAsync(session, hash, number), cancellation).ConfigureAwait(false) is not { } bytes) return;
            await target.WriteAsync(bytes, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Removes the archives that neither a recent deployment, a trial nor a waiting upload needs.</summary>
    /// <param name="finished">An upload that no longer waits for its deployment.</param>
    public ValueTask RemoveUnusedArchivesAsync(string? finished, CancellationToken cancellation) => ChangeAsync(
        session =>
        {
            session.Lock(ConfigQueries.Lock);
            if (finished is not null) ArchiveQueries.Release(session, finished);
            ArchiveQueries.RemoveUnused(session);
        },
        cancellation);
}
