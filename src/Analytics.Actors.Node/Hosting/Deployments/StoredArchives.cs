using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Deployments;

/// <summary>The archives in the checkpoint store.</summary>
internal sealed class StoredArchives(CheckpointStore store) : IArchiveStore
{
    public Task WriteAsync(string hash, Stream archive, CancellationToken cancellation) => store.WriteArchiveAsync(hash, archive, cancellation);

    public async Task ReadAsync(string hash, Stream target, CancellationToken cancellation)
    {
        try
        {
            await store.ReadArchiveAsync(hash, target, cancellation).ConfigureAwait(false);
        }
        catch (StoreRefusedException missing)
        {
            throw new ArchiveRefusedException(missing.Message);
        }
    }
}
