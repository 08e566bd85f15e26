namespace Analytics.Actors.Modules.Code.Archives;

/// <summary>Holds the archives of deployed code for all nodes, by their hashes.</summary>
internal interface IArchiveStore
{
    Task WriteAsync(string hash, Stream archive, CancellationToken cancellation);

    /// <exception cref="ArchiveRefusedException">The archive is missing or incomplete. Any other exception is temporary.</exception>
    Task ReadAsync(string hash, Stream target, CancellationToken cancellation);
}
