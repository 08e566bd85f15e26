using System.Text;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>What a backup and a restore must know about the server.</summary>
/// <param name="Version">The major version.</param>
/// <param name="Schemas">The schemas that exist.</param>
/// <param name="StoreSchemas">The schemas in which a node would find a restored store.</param>
/// <param name="Parameters">The names of the server's configuration parameters.</param>
internal sealed record BackupServer(int Version, IReadOnlyList<string> Schemas, IReadOnlyList<string> StoreSchemas, IReadOnlySet<string> Parameters)
{
    /// <summary>The roles whose objects the connected role may drop.</summary>
    public IReadOnlyList<string> Roles { get; init; } = [];

    /// <summary>The schema of the existing store, or else all schemas of the search path, because a restore may create one of them.</summary>
    public const string StoreSchemasSql = """
        SELECT nspname::text FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace WHERE pg_class.oid = to_regclass('store')
        UNION ALL
        SELECT replace(trim(entry, ' "'), '$user', current_user) FROM unnest(string_to_array(current_setting('search_path'), ',')) AS entry
        WHERE to_regclass('store') IS NULL
        """;
}

/// <summary>Writes and restores backups with PostgreSQL's client programs, which may be newer than the server.</summary>
internal sealed class PostgreSqlBackup(PostgreSqlAddress address, BackupServer server, PostgreSqlPrograms programs)
{
    private const int BlockBytes = 64 * 1024;

    /// <exception cref="StoreRefusedException">No program matches the server, or the program failed.</exception>
    public async Task WriteAsync(Stream to, CancellationToken cancellation)
    {
        var path = await programs.FindDumpAsync(address, server.Version, cancellation).ConfigureAwait(false);
        using var dump = new ClientProcess(path, ["--format=custom", $"--schema=\"{server.StoreSchemas[0]}\""], address);
        dump.Input.Close();
        await dump.Output.CopyToAsync(to, cancellation).ConfigureAwait(false);
        await dump.RequireSuccessAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Lets pg_restore convert the backup to a script, which psql runs. The script has its own BEGIN and COMMIT, so the database stays unchanged
    /// unless both programs reach its end.
    /// </summary>
    /// <exception cref="StoreRefusedException">A program is missing or has failed, or the backup lacks this store's tables.</exception>
    public async Task RestoreAsync(Stream from, CancellationToken cancellation)
    {
        var paths = await programs.FindRestoreAsync(server.Version, cancellation).ConfigureAwait(false);
        using var head = new MemoryStream();
        var entries = BackupContents.Select(await ListAsync(paths.PgRestore, from, head, cancellation).ConfigureAwait(false), server)
            ?? throw new StoreRefusedException(
                $"The backup contains no store in the schema {string.Join(" or ", server.StoreSchemas)}, so {address} is unchanged. "
                + "Check that the file is a backup of the store, and use the schema from which it was made.");
        await using var list = new FileStream(Path.GetTempFileName(), FileMode.Open, FileAccess.Write, FileShare.Read, 0, FileOptions.DeleteOnClose);
        await list.WriteAsync(Encoding.UTF8.GetBytes(string.Join('\n', entries)), cancellation).ConfigureAwait(false);

        using var restore = new ClientProcess(
            paths.PgRestore, ["--clean", "--if-exists", "--no-owner", "--single-transaction", "--file=-", $"--use-list={list.Name}"], address);
        _ = SendAsync(restore, async input =>
        {
            await input.WriteAsync(head.ToArray(), cancellation).ConfigureAwait(false);
            await from.CopyToAsync(input, cancellation).ConfigureAwait(false);
        });
        var beginning = await Task.Run(() => RestoreScript.ReadBeginning(restore.Output, server), cancellation)
            .WaitAsync(cancellation).ConfigureAwait(false);
        using var psql = new ClientProcess(paths.Psql, ["--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", "--output=/dev/null", "--file=-"], address);
        try
        {
            await psql.Input.WriteAsync(beginning, cancellation).ConfigureAwait(false);
            await restore.Output.CopyToAsync(psql.Input, cancellation).ConfigureAwait(false);
        }
        catch (IOException)
        {
            await psql.RequireSuccessAsync(cancellation).ConfigureAwait(false);
            throw;
        }

        await RequireReadableAsync(restore, cancellation).ConfigureAwait(false);
        psql.Input.Close();
        await psql.RequireSuccessAsync(cancellation).ConfigureAwait(false);
    }

    // The table of contents begins the backup, and pg_restore exits after it. The backup may be a pipe, so the bytes that were read are kept in "head".
    private async Task<string[]> ListAsync(string pgRestore, Stream backup, MemoryStream head, CancellationToken cancellation)
    {
        using var listing = new ClientProcess(pgRestore, ["--list"], address);
        using var output = new StreamReader(listing.Output);
        var text = output.ReadToEndAsync(cancellation);
        await SendAsync(listing, async input =>
        {
            var block = new byte[BlockBytes];
            while (await backup.ReadAsync(block, cancellation).ConfigureAwait(false) is > 0 and var count)
            {
                head.Write(block, 0, count);
                await input.WriteAsync(block.AsMemory(0, count), cancellation).ConfigureAwait(false);
            }
        }).WaitAsync(cancellation).ConfigureAwait(false);
        await RequireReadableAsync(listing, cancellation).ConfigureAwait(false);
        return (await text.ConfigureAwait(false)).Split('\n');
    }

    private static async Task SendAsync(ClientProcess restore, Func<Stream, Task> write)
    {
        try
        {
            await using var input = restore.Input;
            await write(input).ConfigureAwait(false);
        }
        catch (Exception ended) when (ended is IOException or ObjectDisposedException)
        {
            // The program has exited, or will fail because of the missing input. Its error output explains why.
        }
    }

    private static async Task RequireReadableAsync(ClientProcess restore, CancellationToken cancellation)
    {
        try
        {
            await restore.RequireSuccessAsync(cancellation).ConfigureAwait(false);
        }
        catch (StoreRefusedException failure) when (failure.Message.Contains("unsupported version", StringComparison.Ordinal))
        {
            throw new StoreRefusedException(
                $"{failure.Message}. A newer pg_dump wrote this backup. Install PostgreSQL's client programs in that version or a later one.");
        }
    }
}
