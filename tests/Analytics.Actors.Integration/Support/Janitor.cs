using System.Diagnostics;
using System.Globalization;

namespace Analytics.Actors.Integration.Support;

/// <summary>
/// Cleans up what a test leaves behind, even if the test process is killed. A shell reads the resources from its standard input and removes them when
/// that input closes, at the latest when the test process exits.
/// </summary>
internal sealed class Janitor : IDisposable
{
    // A process id may have been reused, so the script checks the command line before it kills a process.
    private const string Script = """
        while read -r kind name; do
          case $kind in
            process) processes="$processes $name" ;;
            namespace) namespaces="$namespaces $name" ;;
            folder) folders="$folders $name" ;;
          esac
        done
        for process in $processes; do
          grep -q analytics "/proc/$process/cmdline" 2>/dev/null && kill -9 "$process"
        done
        for namespace in $namespaces; do
          ip netns pids "$namespace" 2>/dev/null | xargs -r kill -9
          ip netns delete "$namespace"
          rm -rf "/etc/netns/$namespace"
        done
        for folder in $folders; do
          for process in $(grep -lsF "$folder/" /proc/[0-9]*/cmdline | cut -d / -f 3); do
            kill -9 "$process"
          done
          rm -rf "$folder"
        done
        """;

    private static readonly Lazy<Janitor> OfThisProcess = new(() => new Janitor());

    private readonly Lock gate = new();
    private readonly Process shell;

    public Janitor()
    {
        // The shell runs in its own session, so that an interrupt from the terminal does not reach it.
        var start = new ProcessStartInfo("setsid") { RedirectStandardInput = true, RedirectStandardError = true, UseShellExecute = false };
        foreach (var argument in (string[])["sh", "-c", Script]) start.ArgumentList.Add(argument);
        shell = Process.Start(start)!;
        shell.BeginErrorReadLine();
    }

    /// <summary>Registers an <c>analytics</c> process to be killed if it still runs when this process exits.</summary>
    public static void Watch(Process process) => OfThisProcess.Value.Send($"process {process.Id.ToString(CultureInfo.InvariantCulture)}");

    /// <summary>Registers a network namespace to be removed, together with all its processes.</summary>
    public void WatchNamespace(string name) => Send($"namespace {name}");

    /// <summary>
    /// Registers a test's folder to be removed when this process exits. Every process whose command line names a file in the folder is killed first.
    /// </summary>
    /// <param name="folder">A path that is unique to the test and contains no spaces.</param>
    public static void WatchFolder(string folder) => OfThisProcess.Value.Send($"folder {folder}");

    /// <summary>Cleans up all registered resources immediately.</summary>
    public void Dispose()
    {
        shell.StandardInput.Close();
        shell.WaitForExit();
        shell.Dispose();
    }

    private void Send(string line)
    {
        lock (gate)
        {
            shell.StandardInput.WriteLine(line);
            shell.StandardInput.Flush();
        }
    }
}
