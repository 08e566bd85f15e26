using System.Collections.Concurrent;
using Analytics.Actors.Engine.Checkpoints;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Analytics.Actors.Storage.Sqlite;

/// <summary>
/// The checkpoint store for a single machine: a SQLite file in WAL mode. An acknowledged checkpoint survives a power failure. One connection writes, and a
/// few others read concurrently. Several processes may share the file. SQLite blocks the calling thread on disk I/O, so every operation runs on the
/// thread pool.
/// </summary>
internal sealed class SqliteCheckpointStore : CheckpointStore
{
    // A heartbeat or a small commit ends within this time.
    private static readonly TimeSpan ReleaseWait = TimeSpan.FromMilliseconds(200);

    private readonly string path;
    private readonly SqliteStoreOptions options;
    private readonly SemaphoreSlim reading;
    private readonly ConcurrentBag<SqliteSession> idleReaders = [];

    // SQLite has one write lock and no queue for it. A second write connection would poll, and fail during a long checkpoint or a series of short ones.
    private readonly Writer writer = new();

    // All writes except membership writes queue here first, so a heartbeat waits for at most one of them.
    private readonly SemaphoreSlim ordinaryWrites = new(1);

    // Stays open for the store's lifetime, only to detect whether the file at the path is still the same file. A write to a removed file would be
    // acknowledged and lost.
    private SqliteSession? anchor;
    private bool disposed;

    /// <param name="path">The database file. The file and its directory are created when the store is first opened.</param>
    public SqliteCheckpointStore(string path, SqliteStoreOptions? options = null)
    {
        this.path = Path.GetFullPath(path);
        this.options = options ?? new SqliteStoreOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(this.options.ReadConnections, 1, "ReadConnections");
        reading = new SemaphoreSlim(this.options.ReadConnections);
    }

    public override async ValueTask BackUpAsync(Stream to, CancellationToken cancellation)
    {
        RequireFile();
        await WithTempFile(async copy =>
        {
            await AdministerAsync(() => SqliteBackups.BackUpAsync(path, copy, options), exclusive: false, mayForce: false).ConfigureAwait(false);
            var file = File.OpenRead(copy);
            await using (file.ConfigureAwait(false)) await file.CopyToAsync(to, cancellation).ConfigureAwait(false);
        }).ConfigureAwait(false);
    }

    public override async ValueTask<string?> RestoreAsync(Stream from, CancellationToken cancellation)
    {
        await WithTempFile(copy => RestoreThroughAsync(copy, from, cancellation)).ConfigureAwait(false);
        return null;
    }

    private async Task RestoreThroughAsync(string copy, Stream from, CancellationToken cancellation)
    {
        PrivateFile.PrepareDatabase(copy);
        var file = File.Create(copy);
        await using (file.ConfigureAwait(false))
        {
            await from.CopyToAsync(file, cancellation).ConfigureAwait(false);
            file.Flush(flushToDisk: true);
        }

        await AdministerAsync(() => SqliteBackups.RestoreAsync(copy, path, options), exclusive: true, mayForce: false).ConfigureAwait(false);
    }

    /// <summary>Runs the work with a temporary file in the database's folder, the only place known to have the same free space and permissions.</summary>
    private async Task WithTempFile(Func<string, Task> work)
    {
        var copy = $"{path}.{Path.GetRandomFileName()}";
        try
        {
            await work(copy).ConfigureAwait(false);
        }
        finally
        {
            File.Delete(copy);
        }
    }

    protected override async Task<T> AdministerAsync<T>(
        Func<StoreSession, ValueTask<T>> work, bool? force, CancellationToken cancellation, Func<T, bool>? commits = null)
    {
        RequireFile();
        cancellation.ThrowIfCancellationRequested();
        var exclusive = force != true;
        return await AdministerAsync(async () =>
        {
            using var session = SqliteSession.Open(path, options, readOnly: false, exclusive, creates: false);
            return await session.WriteAsync(work, commits).ConfigureAwait(false);
        }, exclusive, mayForce: force is not null).ConfigureAwait(false);
    }

    private Task<T> AdministerAsync<T>(Func<Task<T>> work, bool exclusive, bool mayForce) => Task.Run(async () =>
    {
        try
        {
            return await work().ConfigureAwait(false);
        }
        catch (SqliteException failure) when (failure.SqliteErrorCode == raw.SQLITE_BUSY && exclusive)
        {
            throw StoreChecks.NodesConnected(path, mayForce);
        }
        catch (SqliteException failure)
        {
            throw Unavailable(failure);
        }
    }, CancellationToken.None);

    public override void ReleaseCaches()
    {
        if (!writer.Gate.Wait(ReleaseWait)) return;
        try
        {
            writer.Session?.ReleaseCache();
        }
        finally
        {
            writer.Gate.Release();
        }
    }

    public override async ValueTask DisposeAsync()
    {
        await ordinaryWrites.WaitAsync().ConfigureAwait(false);
        await writer.Gate.WaitAsync().ConfigureAwait(false);
        try
        {
            if (disposed) return;
            disposed = true;
            for (var i = 0; i < options.ReadConnections; i++) await reading.WaitAsync().ConfigureAwait(false);
            while (idleReaders.TryTake(out var reader)) reader.Dispose();
            reading.Release(options.ReadConnections);
            // Close the writer last. The last connection to close checkpoints the WAL into the file, which a read-only connection cannot do.
            anchor?.Dispose();
            anchor = null;
            writer.Close();
        }
        finally
        {
            writer.Gate.Release();
            ordinaryWrites.Release();
        }
    }

    /// <summary>Gives access to the settings and hooks of the write connection, for tests that inject failures.</summary>
    internal Task<T> WithWriter<T>(Func<SqliteSession, T> work) =>
        QueueWriteAsync(session => ValueTask.FromResult(work(session)), CancellationToken.None);

    protected override Task<T> WriteAsync<T>(WriteKind kind, Func<StoreSession, ValueTask<T>> work,
        CancellationToken cancellation, Func<T, bool>? commits = null) =>
        kind == WriteKind.Nodes
            ? WriteAsync(session => session.WriteAsync(work, commits), options.StallTimeout, cancellation)
            : QueueWriteAsync(session => session.WriteAsync(work, commits), cancellation);

    private async Task<T> QueueWriteAsync<T>(Func<SqliteSession, ValueTask<T>> work, CancellationToken cancellation)
    {
        await ordinaryWrites.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            return await WriteAsync(work, Timeout.InfiniteTimeSpan, cancellation).ConfigureAwait(false);
        }
        finally
        {
            ordinaryWrites.Release();
        }
    }

    private async Task<T> WriteAsync<T>(Func<SqliteSession, ValueTask<T>> work, TimeSpan timeout, CancellationToken cancellation)
    {
        if (!await writer.Gate.WaitAsync(timeout, cancellation).ConfigureAwait(false))
            throw new StoreUnavailableException($"{path}: A write of this node has not finished within {timeout.TotalSeconds:0} s. Check the disk.");
        try
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            return await Task.Run(async () =>
            {
                try
                {
                    RequireInPlace();
                    if (writer.Session is null)
                    {
                        writer.Session = OpenWriter();
                        RequireInPlace();
                        writer.Session.Run("PRAGMA journal_mode = WAL");
                    }

                    var result = await work(writer.Session).ConfigureAwait(false);
                    anchor ??= OpenAnchor();
                    if (DetectMovedFile() is { } elsewhere)
                        throw new CommitOutcomeUnknownException($"{elsewhere} The transaction may not be durable.");
                    return result;
                }
                catch (Exception failure)
                {
                    writer.Close();
                    if (failure is SqliteException sqlite) throw Unavailable(sqlite);
                    throw;
                }
            }, CancellationToken.None).ConfigureAwait(false);
        }
        finally
        {
            writer.Gate.Release();
        }
    }

    protected override async Task<T> ReadAsync<T>(Func<StoreSession, ValueTask<T>> work, CancellationToken cancellation, bool isSnapshot = false)
    {
        // Only operator commands read before the store is open.
        if (anchor is null) RequireFile();
        await reading.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            return await Task.Run(async () =>
            {
                SqliteSession? session = null;
                try
                {
                    RequireInPlace();
                    if (!idleReaders.TryTake(out session))
                    {
                        session = SqliteSession.Open(path, options, readOnly: true, creates: false);
                        RequireInPlace();
                    }

                    var result = await session.SnapshotAsync(work).ConfigureAwait(false);
                    idleReaders.Add(session);
                    return result;
                }
                catch (Exception failure)
                {
                    session?.Dispose();
                    if (failure is SqliteException sqlite) throw Unavailable(sqlite);
                    throw;
                }
            }, CancellationToken.None).ConfigureAwait(false);
        }
        finally
        {
            reading.Release();
        }
    }

    private SqliteSession OpenWriter()
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new StoreUnavailableException($"Cannot create the directory for {path}: {failure.Message}", failure);
        }
        // A file that disappears later is not re-created, because it would be empty.
        return SqliteSession.Open(path, options, readOnly: false, creates: anchor is null);
    }

    private SqliteSession OpenAnchor()
    {
        var session = OpenWriter();
        // A connection attaches to the WAL only after it has read the file. The WAL then outlives the other connections.
        session.Query("SELECT id FROM store", row => row.Integer(0));
        return session;
    }

    private void RequireInPlace()
    {
        if (DetectMovedFile() is { } elsewhere) throw new StoreUnavailableException(elsewhere);
    }

    /// <summary>Describes how the file was moved or deleted while the store was open. Returns null if the file is still in place.</summary>
    private string? DetectMovedFile()
    {
        if (anchor is not { } opened) return null;
        const string Remedy = "Reads and writes are suspended until the file is put back. A restart would use whatever is at that path.";
        if (opened.HasMoved) return $"{path} was moved, deleted or replaced by another file while it was in use. {Remedy}";
        return File.Exists(path + "-wal") ? null : $"{path}-wal, which contains the latest transactions, was moved or deleted while it was in use. {Remedy}";
    }

    private Exception Unavailable(SqliteException failure) => failure.SqliteErrorCode == raw.SQLITE_NOTADB
        ? new StoreRefusedException($"{path} is not a SQLite database. Specify the path of a new file or of an existing store.")
        : new StoreUnavailableException($"{path}: {failure.Message}", failure);

    private void RequireFile()
    {
        if (!File.Exists(path)) throw StoreChecks.NoStore(path);
    }

    /// <summary>A write connection and the semaphore that serialises its use. The connection is null before its first use and after a failure.</summary>
    private sealed class Writer
    {
        public SemaphoreSlim Gate { get; } = new(1);
        public SqliteSession? Session { get; set; }

        public void Close()
        {
            Session?.Dispose();
            Session = null;
        }
    }
}
