using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Analytics.Actors.Core;

namespace Analytics.Actors.Tool.Cli;

/// <summary>
/// Finds the installed workshop tool and forwards <c>bench</c>, <c>replay</c>, <c>evaluate --data</c> and <c>demo --data</c> to it.
/// </summary>
internal static partial class WorkshopTool
{
    private const string Package = "Analytics.Actors.Workshop", Program = "analytics-workshop";

    /// <summary>The command that installs the workshop tool of this version beside this tool.</summary>
    public static string InstallCommand
    {
        get
        {
            var isGlobal = ToolFolder is null || ToolFolder.EndsWith(Path.Combine(".dotnet", "tools"), StringComparison.Ordinal);
            return $"dotnet tool install {(isGlobal ? "-g" : $"--tool-path \"{ToolFolder}\"")} {Package} --version {ProductVersion.Text}";
        }
    }

    // dotnet tool install puts the commands into a folder, and their packages into its subfolder .store.
    private static string? ToolFolder =>
        AppContext.BaseDirectory.IndexOf(
            $"{Path.DirectorySeparatorChar}.store{Path.DirectorySeparatorChar}", StringComparison.Ordinal) is >= 0 and var end
            ? AppContext.BaseDirectory[..end]
            : null;

    /// <summary>Runs the workshop tool if the arguments need it and it is installed.</summary>
    /// <returns>Its exit code; null if this program must handle the arguments.</returns>
    public static int? Forward(string[] arguments)
    {
        if (!IsNeeded(arguments) || Find() is not { } file) return null;
        // Replacing the process lets signals reach the tool directly.
        if (!OperatingSystem.IsWindows() && Execute(file, [file, .. arguments, null]) < 0)
            throw new Win32Exception(Marshal.GetLastPInvokeError(), $"Cannot start {file}: {Marshal.GetLastPInvokeErrorMessage()}");
        Console.CancelKeyPress += (_, signal) => signal.Cancel = true;
        using var process = Process.Start(file, arguments);
        process.WaitForExit();
        return process.ExitCode;
    }

    internal static bool IsNeeded(string[] arguments) => arguments is ["bench" or "replay", ..]
        || (arguments is ["demo" or "evaluate", ..] && arguments.Any(argument => argument.Split('=', ':')[0] == "--data"));

    private static string? Find()
    {
        string[] names = OperatingSystem.IsWindows() ? [Program + ".exe", Program + ".cmd"] : [Program];
        return (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Prepend(ToolFolder ?? "")
            .Where(Path.IsPathRooted)
            .SelectMany(folder => names.Select(name => Path.Combine(folder, name))).FirstOrDefault(File.Exists);
    }

    [LibraryImport("libc", EntryPoint = "execv", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int Execute(string file, string?[] arguments);
}
