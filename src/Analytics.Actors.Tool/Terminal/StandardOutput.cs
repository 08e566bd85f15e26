using System.Runtime.InteropServices;

namespace Analytics.Actors.Tool.Terminal;

/// <summary>Keeps standard output for the results of a command that runs modules. A module's native libraries write to descriptor 1 directly.</summary>
internal static partial class StandardOutput
{
    private const int Output = 1, Error = 2;
    private static readonly string[] Paths = ["/dev/stdout", "/dev/fd/1"];

    /// <summary>Points descriptor 1 to standard error. The console's writer has its own descriptor, so it must already exist.</summary>
    /// <returns>The arguments, in which a path of standard output still leads there.</returns>
    public static string[] Reserve(string[] args)
    {
        // The console asks only once.
        _ = Console.IsOutputRedirected;
        var original = FormattableString.Invariant($"/dev/fd/{dup(Output)}");
        _ = dup2(Error, Output);
        return Array.ConvertAll(args, argument =>
        {
            var value = argument.StartsWith("--", StringComparison.Ordinal) ? argument[(argument.IndexOf('=') + 1)..] : argument;
            return Paths.Contains(value) ? argument[..^value.Length] + original : argument;
        });
    }

    [LibraryImport("libc")]
    private static partial int dup(int descriptor);

    [LibraryImport("libc")]
    private static partial int dup2(int descriptor, int replaced);
}
