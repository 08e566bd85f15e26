using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Archives;

/// <summary>
/// Holds a node's unpacked copies of deployed code. The copies last only as long as the process, so a node needs no persistent disk. A copy's folder
/// appears only when it is complete.
/// </summary>
/// <param name="isAllowed">The option <c>code.deploy</c>.</param>
internal sealed class CodeCache(bool isAllowed, IArchiveStore store, TimeProvider time) : IDisposable
{
    public const string NotAllowed = "deployed code is disabled. Set \"code\": { \"deploy\": true } in the node configuration, and restart the node";

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(30), TouchInterval = TimeSpan.FromHours(1);

    private readonly Lock gate = new();
    private readonly Dictionary<string, Copy> copies = new(StringComparer.Ordinal);
    private readonly Dictionary<object, Deployment> held = [];
    private PrivateFolder? root;
    private long touchedAt = time.GetTimestamp();
    private bool isDisposed;

    // Calls of the previous code may still be running.
    private HashSet<string> active = [], previous = [];

    /// <summary>Returns the folder of an archive. <see cref="Require"/> says whether it can be used.</summary>
    public string FolderOf(string hash)
    {
        lock (gate) return Path.Combine(root?.Path ?? "", hash);
    }

    /// <exception cref="ModuleLoadException">The archive is not unpacked.</exception>
    public void Require(string folder)
    {
        if (!isAllowed) throw new ModuleLoadException(NotAllowed);
        if (IsUnpacked(folder)) return;
        lock (gate) throw new ModuleLoadException(copies.GetValueOrDefault(Path.GetFileName(folder))?.Problem ?? "the deployed code is not unpacked yet");
    }

    /// <summary>Checks an uploaded archive by unpacking it, and then writes it to the store.</summary>
    /// <exception cref="ArchiveRefusedException">The archive is not valid.</exception>
    public async Task<ArchiveSummary> ReceiveAsync(Stream upload, CancellationToken cancellation)
    {
        await using var archive = CreateFile();
        await upload.CopyToAsync(archive, cancellation).ConfigureAwait(false);
        var summary = await UnpackAsync(archive, cancellation).ConfigureAwait(false);
        await store.WriteAsync(summary.Hash, archive, cancellation).ConfigureAwait(false);
        return summary;
    }

    /// <summary>Unpacks the archives that this node lacks. After a failure, <see cref="Require"/> gives the reason.</summary>
    public async Task FetchAsync(Deployment deployment, CancellationToken cancellation)
    {
        foreach (var hash in isAllowed ? deployment.Archives : [])
        {
            var copy = Request(hash);
            if (!IsUnpacked(FolderOf(hash))) copy.Problem = await DownloadAsync(hash, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Unpacks missing archives without extending the lifetime of existing copies. The caller must hold the deployment.</summary>
    public async Task FetchMissingAsync(Deployment deployment, CancellationToken cancellation)
    {
        foreach (var hash in deployment.Archives)
            if (!IsUnpacked(FolderOf(hash))) await FetchAsync(new Deployment(hash, 0), cancellation).ConfigureAwait(false);
    }

    /// <summary>Keeps the copies of a deployment until the holder passes null.</summary>
    public void Hold(object holder, Deployment? deployment)
    {
        lock (gate)
        {
            if (deployment is null) held.Remove(holder);
            else held[holder] = deployment;
        }
    }

    /// <summary>Marks the code that the node runs from now on.</summary>
    public void Activate(Deployment deployment)
    {
        lock (gate)
        {
            if (!active.SetEquals(deployment.Archives)) (previous, active) = (active, [.. deployment.Archives]);
            foreach (var hash in active) copies.GetValueOrDefault(hash)?.IsWaiting = false;
        }
    }

    /// <summary>Removes the copies that are no longer needed, and unpacks missing active code. Returns true if modules can now be loaded again.</summary>
    public async Task<bool> MaintainAsync(CancellationToken cancellation)
    {
        List<string> missing;
        lock (gate)
        {
            RemoveUnused();
            missing = [.. copies.Where(copy => active.Contains(copy.Key) && !IsUnpacked(FolderOf(copy.Key))
                && (copy.Value.Problem is null || time.GetElapsedTime(copy.Value.RequestedAt) >= RetryInterval)).Select(copy => copy.Key)];
        }

        foreach (var hash in missing) await FetchAsync(new Deployment(hash, 0), cancellation).ConfigureAwait(false);
        return missing.Exists(hash => IsUnpacked(FolderOf(hash)));
    }

    public void Dispose()
    {
        lock (gate)
        {
            isDisposed = true;
            root?.Dispose();
        }
    }

    private static bool IsUnpacked(string folder) => Path.IsPathRooted(folder) && Directory.Exists(folder);

    private void RemoveUnused()
    {
        foreach (var (hash, copy) in copies)
        {
            var isWaiting = copy.IsWaiting && time.GetElapsedTime(copy.RequestedAt) < PreparedModule.Lifetime;
            if (isWaiting || active.Contains(hash) || previous.Contains(hash) || held.Values.Any(code => code.Archives.Contains(hash))) continue;
            copies.Remove(hash);
            if (root is not null) PrivateFolder.Remove(FolderOf(hash));
        }

        if (time.GetElapsedTime(touchedAt) < TouchInterval) return;
        touchedAt = time.GetTimestamp();
        root?.Touch(time.GetUtcNow().UtcDateTime);
    }

    private Copy Request(string hash)
    {
        lock (gate)
        {
            if (!copies.TryGetValue(hash, out var copy)) copies.Add(hash, copy = new Copy());
            (copy.IsWaiting, copy.RequestedAt) = (!active.Contains(hash), time.GetTimestamp());
            return copy;
        }
    }

    // Returns the reason for a failure.
    private async Task<string?> DownloadAsync(string hash, CancellationToken cancellation)
    {
        try
        {
            await using var archive = CreateFile();
            await store.ReadAsync(hash, archive, cancellation).ConfigureAwait(false);
            if (CodeArchive.HashOf(archive) != hash) return $"the archive {hash} is damaged in the store. Deploy the code again";
            await UnpackAsync(archive, cancellation).ConfigureAwait(false);
            return null;
        }
        catch (ArchiveRefusedException failure)
        {
            return failure.Message;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return $"cannot unpack the deployed code in {Path.GetTempPath()} (TMPDIR): {failure.Message}";
        }
    }

    private async Task<ArchiveSummary> UnpackAsync(Stream archive, CancellationToken cancellation)
    {
        var staging = Directory.CreateDirectory(NewPath()).FullName;
        try
        {
            var summary = await Task.Run(() => CodeArchive.Unpack(archive, staging, cancellation), cancellation).ConfigureAwait(false);
            lock (gate)
            {
                Request(summary.Hash);
                if (!IsUnpacked(FolderOf(summary.Hash))) Directory.Move(staging, FolderOf(summary.Hash));
            }

            return summary;
        }
        finally
        {
            PrivateFolder.Remove(staging);
        }
    }

    private FileStream CreateFile() => new(NewPath(), FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None, 64 * 1024, FileOptions.DeleteOnClose);

    private string NewPath()
    {
        lock (gate)
        {
            ObjectDisposedException.ThrowIf(isDisposed, this);
            if (root is not { Exists: true })
            {
                root?.Dispose();
                root = new PrivateFolder();
            }

            return Path.Combine(root.Path, Path.GetRandomFileName());
        }
    }

    private sealed class Copy
    {
        public long RequestedAt { get; set; }

        /// <summary>True if a deployment may be about to activate the copy.</summary>
        public bool IsWaiting { get; set; }

        public string? Problem { get; set; }
    }
}
