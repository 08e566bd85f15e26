using System.Diagnostics;
using System.Reflection;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Tool.Terminal;

/// <summary>
/// Starts this program as a child process. The child's standard input is a pipe from the parent, so the child can exit when the parent does.
/// </summary>
internal static class SelfLauncher
{
    /// <summary>The option that makes a node exit with its parent process.</summary>
    public const string UntilInputEnds = "--until-input-ends";

    /// <summary>The prefix of each output line with which a node reports work that it left unfinished.</summary>
    public const string NotFinished = "Not finished at shutdown: ";

    /// <summary>Returns the start information for this program with these arguments.</summary>
    public static ProcessStartInfo With(params IEnumerable<string> arguments) => Of(typeof(SelfLauncher).Assembly, arguments);

    /// <summary>Returns the start information for a program that embeds this one.</summary>
    public static ProcessStartInfo Of(Assembly program, IEnumerable<string> arguments)
    {
        // An executable starts itself. Under another host, such as a test host, the assembly is passed to dotnet.
        var host = Environment.ProcessPath ?? throw new InvalidOperationException("The path of this program is not known.");
        var name = Path.GetFileNameWithoutExtension(host);
        var isExecutable = name == program.GetName().Name;
        return At(isExecutable || name == "dotnet" ? host : "dotnet", isExecutable ? arguments : arguments.Prepend(program.Location));
    }

    /// <summary>Returns the start information for an executable file.</summary>
    public static ProcessStartInfo At(string file, IEnumerable<string> arguments) =>
        NodeVariables.WithoutNodeVariables(WorkerProcess.StartInfo(file, arguments));
}
