using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>Chooses among the installed versions of PostgreSQL's client programs.</summary>
internal sealed partial class PostgreSqlPrograms(IReadOnlyList<string> folders)
{
    /// <summary>The folder in which Debian installs the programs, with one subfolder per version.</summary>
    private const string Versions = "/usr/lib/postgresql";

    /// <summary>Returns the programs in Debian's folders and on the PATH.</summary>
    public static PostgreSqlPrograms Installed()
    {
        var versions = Directory.Exists(Versions) ? Directory.GetDirectories(Versions) : [];
        var path = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':');
        return new PostgreSqlPrograms([.. versions.Select(version => Path.Combine(version, "bin")), .. path]);
    }

    /// <summary>Returns the oldest pg_dump that the server accepts, because the greatest number of installations can read its file format.</summary>
    /// <param name="server">The server's major version.</param>
    /// <exception cref="StoreRefusedException">No such program is installed.</exception>
    public async Task<string> FindDumpAsync(PostgreSqlAddress address, int server, CancellationToken cancellation)
    {
        var found = await FindAsync("pg_dump", cancellation).ConfigureAwait(false);
        if (found.Find(program => program.Version >= server) is { } oldest) return oldest.Path;
        var latest = found.Count == 0 ? "none" : $"{found[^1].Version}";
        throw new StoreRefusedException(
            $"pg_dump {server} or later is required, because {address} runs PostgreSQL {server} (latest installed version: {latest}). {Remedy(server)}");
    }

    /// <summary>Returns the newest pg_restore, which reads all earlier file formats, and the psql that understands its scripts.</summary>
    /// <inheritdoc cref="FindDumpAsync"/>
    public async Task<(string PgRestore, string Psql)> FindRestoreAsync(int server, CancellationToken cancellation)
    {
        var found = await FindAsync("pg_restore", cancellation).ConfigureAwait(false);
        var newest = found.FindLast(program => File.Exists(PsqlBeside(program)))
            ?? throw new StoreRefusedException($"A restore needs pg_restore and psql in the same folder, but they are not installed. {Remedy(server)}");
        return (newest.Path, PsqlBeside(newest));
    }

    private static string PsqlBeside(Installation program) => Path.Combine(Path.GetDirectoryName(program.Path)!, "psql");

    private static string Remedy(int server) =>
        $"On Debian, run \"apt-get install postgresql-client-{server}\". If Debian does not have this package, add the repository apt.postgresql.org.";

    /// <summary>Returns the installations of a program, the oldest first.</summary>
    private async Task<List<Installation>> FindAsync(string name, CancellationToken cancellation)
    {
        List<Installation> found = [];
        foreach (var path in folders.Select(folder => Path.Combine(folder, name)).Where(File.Exists))
            found.Add(new Installation(path, await VersionOfAsync(path, cancellation).ConfigureAwait(false)));
        return [.. found.OrderBy(program => program.Version)];
    }

    private static async Task<int> VersionOfAsync(string path, CancellationToken cancellation)
    {
        var output = (await Process.RunAndCaptureTextAsync(path, ["--version"], cancellation).ConfigureAwait(false)).StandardOutput;
        return Version().Match(output) is { Success: true } version ? int.Parse(version.Groups[1].Value, CultureInfo.InvariantCulture) : 0;
    }

    [GeneratedRegex(@"\(PostgreSQL\) (\d+)")]
    private static partial Regex Version();

    private sealed record Installation(string Path, int Version);
}
