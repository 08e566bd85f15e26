using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// Runs pg_dump and pg_restore. Each program rejects a newer server, and the output of a newer program may not load into an older server. The class
/// therefore picks the oldest installed version that is at least as new as the server.
/// </summary>
internal static partial class PostgreSqlPrograms
{
    /// <summary>The folder in which Debian installs the programs, with one subfolder per version.</summary>
    private const string Versions = "/usr/lib/postgresql";

    /// <param name="server">The server's major version.</param>
    /// <exception cref="StoreRefusedException">No program matches the server, or the program failed. The message includes its error output.</exception>
    public static async Task RunAsync(
        string name, IReadOnlyList<string> arguments, PostgreSqlAddress address, int server, Stream input, Stream output, CancellationToken cancellation)
    {
        var start = new ProcessStartInfo(await FindAsync(name, address, server, cancellation).ConfigureAwait(false), arguments)
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        foreach (var (variable, value) in address.Variables()) start.Environment[variable] = value;
        using var process = Process.Start(start)!;
        try
        {
            var errors = process.StandardError.ReadToEndAsync(cancellation);
            var copied = process.StandardOutput.BaseStream.CopyToAsync(output, cancellation);
            try
            {
                await input.CopyToAsync(process.StandardInput.BaseStream, cancellation).ConfigureAwait(false);
            }
            catch (IOException)
            {
                // The program has exited, or will fail because of the missing input. Its error output explains why.
            }

            process.StandardInput.Close();
            await copied.ConfigureAwait(false);
            await process.WaitForExitAsync(cancellation).ConfigureAwait(false);
            if (process.ExitCode != 0)
                throw new StoreRefusedException(
                    $"{name} exited with code {process.ExitCode} for {address}: {(await errors.ConfigureAwait(false)).Trim()}");
        }
        finally
        {
            if (!process.HasExited) process.Kill();
        }
    }

    private static async Task<string> FindAsync(string name, PostgreSqlAddress address, int server, CancellationToken cancellation)
    {
        var folders = Directory.Exists(Versions) ? Directory.GetDirectories(Versions).Select(version => Path.Combine(version, "bin")) : [];
        List<(string Path, int Version)> found = [];
        foreach (var path in folders.Concat((Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')).Select(folder => Path.Combine(folder, name))
            .Where(File.Exists))
            found.Add((path, await VersionOfAsync(path, cancellation).ConfigureAwait(false)));
        return found.Where(program => program.Version >= server).OrderBy(program => program.Version).Select(program => program.Path).FirstOrDefault()
            ?? throw new StoreRefusedException(
            $"{name} {server} or later is required, because {address} runs PostgreSQL {server} "
                + $"(latest installed version: {(found.Count == 0 ? "none" : $"{found.Max(program => program.Version)}")}). "
            + $"On Debian, run \"apt-get install postgresql-client-{server}\". If Debian does not have this package, add the repository apt.postgresql.org.");
    }

    private static async Task<int> VersionOfAsync(string path, CancellationToken cancellation)
    {
        using var process = Process.Start(new ProcessStartInfo(path, ["--version"]) { RedirectStandardOutput = true })!;
        var output = await process.StandardOutput.ReadToEndAsync(cancellation).ConfigureAwait(false);
        await process.WaitForExitAsync(cancellation).ConfigureAwait(false);
        return Version().Match(output) is { Success: true } version ? int.Parse(version.Groups[1].Value, CultureInfo.InvariantCulture) : 0;
    }

    [GeneratedRegex(@"\(PostgreSQL\) (\d+)")]
    private static partial Regex Version();
}
