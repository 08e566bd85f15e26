using System.Diagnostics;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>A running client program of PostgreSQL. It receives the database's address in its environment, and is killed on disposal.</summary>
internal sealed class ClientProcess : IDisposable
{
    private readonly Process process;
    private readonly Task<string> errors;
    private readonly string name;
    private readonly PostgreSqlAddress address;

    public ClientProcess(string path, IReadOnlyList<string> arguments, PostgreSqlAddress address)
    {
        name = Path.GetFileName(path);
        this.address = address;
        var start = new ProcessStartInfo(path, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true };
        foreach (var (variable, value) in address.Variables()) start.Environment[variable] = value;
        process = Process.Start(start)!;
        errors = process.StandardError.ReadToEndAsync();
    }

    public Stream Input => process.StandardInput.BaseStream;

    public Stream Output => process.StandardOutput.BaseStream;

    /// <exception cref="StoreRefusedException">The program failed. The message includes its error output.</exception>
    public async Task RequireSuccessAsync(CancellationToken cancellation)
    {
        await process.WaitForExitAsync(cancellation).ConfigureAwait(false);
        if (process.ExitCode == 0) return;
        var output = await errors.WaitAsync(cancellation).ConfigureAwait(false);
        throw new StoreRefusedException($"{name} exited with code {process.ExitCode} for {address}: {output.Trim()}");
    }

    public void Dispose()
    {
        if (!process.HasExited) process.Kill();
        process.Dispose();
    }
}
