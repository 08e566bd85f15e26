using System.Diagnostics;
using System.Runtime;
using System.Runtime.InteropServices;

namespace Analytics.Actors.Node.Tuning;

/// <summary>
/// Selects the garbage collector of a node by its number of processors. The workstation collector stops all shard executors and works on one core,
/// which limits what further cores can add. The server collector divides that work.
/// </summary>
/// <remarks>The runtime selects its collector before any managed code runs, and its configuration file cannot depend on the machine or the command.
/// The process therefore replaces itself. It keeps its process id and its standard streams, so service managers and containers see no change.</remarks>
internal static partial class CollectorMode
{
    /// <summary>The number of processors from which a node uses the server collector. A smaller node has one shard executor.</summary>
    public const int ServerProcessorsMin = 3;

    // Lists the variables that this class has set, for the process that replaces this one.
    private const string AddedVariable = "ANALYTICS_ADDED_VARIABLES";

    // Python workers use the same cores, so a collector thread must be able to move to a free one.
    private static readonly (string Name, string Value)[] ServerSettings = [("gcServer", "1"), ("GCNoAffinitize", "1")];

    /// <summary>The collector that this process uses.</summary>
    public static string Current => GCSettings.IsServerGC ? "server" : "workstation";

    /// <summary>Returns the environment variables to add. The result never includes a setting that the user has made.</summary>
    public static IReadOnlyList<(string Name, string Value)> VariablesFor(int processors, Func<string, string?> environment)
    {
        bool IsSet(string name) => !string.IsNullOrEmpty(environment($"DOTNET_{name}")) || !string.IsNullOrEmpty(environment($"COMPlus_{name}"));

        if (processors < ServerProcessorsMin || IsSet("gcServer")) return [];
        var choosesCores = IsSet("GCHeapAffinitizeMask") || IsSet("GCHeapAffinitizeRanges");
        return [.. ServerSettings.Where(setting => !IsSet(setting.Name) && !(choosesCores && setting.Name == "GCNoAffinitize"))
            .Select(setting => ($"DOTNET_{setting.Name}", setting.Value))];
    }

    /// <summary>
    /// Restarts this process with the server collector if it should use it. Call this first, because nothing else is carried over. If the process
    /// cannot be replaced, this method returns and the node runs with its current collector.
    /// </summary>
    public static void Select()
    {
        if (Environment.GetEnvironmentVariable(AddedVariable) is { } added)
        {
            // Programs that modules start must not inherit these settings.
            foreach (var name in added.Split(',', StringSplitOptions.RemoveEmptyEntries).Append(AddedVariable)) Environment.SetEnvironmentVariable(name, null);
            return;
        }

        if (Environment.ProcessorCount < ServerProcessorsMin || !OperatingSystem.IsLinux() || GCSettings.IsServerGC || Debugger.IsAttached) return;
        if (VariablesFor(Environment.ProcessorCount, Environment.GetEnvironmentVariable) is not { Count: > 0 } variables) return;
        try
        {
            Replace([.. variables, (AddedVariable, string.Join(',', variables.Select(variable => variable.Name)))]);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or EntryPointNotFoundException or DllNotFoundException)
        {
            // The system has no /proc or another C library.
        }
    }

    private static unsafe void Replace(IReadOnlyList<(string Name, string Value)> variables)
    {
        if (Environment.ProcessPath is not { } program) return;
        // Unlike the managed arguments, these include those of the dotnet host. Each one ends with a zero byte.
        var line = File.ReadAllBytes("/proc/self/cmdline");
        // The new runtime creates its diagnostics socket under the same name, and tools such as dotnet-counters need it.
        foreach (var socket in Directory.GetFiles(Path.GetTempPath(), $"dotnet-diagnostic-{Environment.ProcessId}-*-socket")) File.Delete(socket);
        foreach (var (name, value) in variables) _ = setenv(name, value, 1);
        fixed (byte* first = line)
        {
            List<nint> arguments = [];
            for (var at = 0; at < line.Length; at += line.AsSpan(at).IndexOf((byte)0) + 1) arguments.Add((nint)(first + at));
            _ = execv(program, [.. arguments, 0]);
        }

        foreach (var (name, _) in variables) _ = unsetenv(name);
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int setenv(string name, string value, int overwrite);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int unsetenv(string name);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int execv(string file, nint[] arguments);
}
