using System.Diagnostics;
using System.Reflection;
using Analytics.Actors.Node.Workers;

namespace Analytics.Actors.Tool.Terminal;

/// <summary>
/// Starts this program as a child process. The child's standard input is a pipe from the parent, so the child can exit when the parent does.
/// </summary>
internal static class SelfLauncher
{
    /// <summary>The argument of a node that ends with the program that started it.</summary>
    public const string UntilInputEnds = "--until-input-ends";

    /// <summary>The prefix of each output line with which a node reports work that it left unfinished.</summary>
    public const string NotFinished = "Not finished at shutdown: ";

    /// <summary>How it is started with these arguments.</summary>
    public static ProcessStartInfo With(params IEnumerable<string> arguments) => Of(typeof(SelfLauncher).Assembly, arguments);

    /// <summary>The same for a program that holds this one.</summary>
    public static ProcessStartInfo Of(Assembly program, IEnumerable<string> arguments)
    {
        // Run as an executable the program is itself; run by the runtime's host (a test's is one) it is a library to that.
        var host = Environment.ProcessPath ?? throw new InvalidOperationException("The path of this program is not known.");
        var name = Path.GetFileNameWithoutExtension(host);
        var isExecutable = name == program.GetName().Name;
        return At(isExecutable || name == "dotnet" ? host : "dotnet", isExecutable ? arguments : arguments.Prepend(program.Location));
    }

    /// <summary>The same for an executable file.</summary>
    public static ProcessStartInfo At(string file, IEnumerable<string> arguments) => NodeVariables.WithoutNodeVariables(new ProcessStartInfo(file, arguments)
    {
        RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true, UseShellExecute = false,
    });
}
