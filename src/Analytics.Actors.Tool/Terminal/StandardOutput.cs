using System.Runtime.InteropServices;

namespace Analytics.Actors.Tool.Terminal;

/// <summary>Keeps standard output for the results of a command that runs modules. A module's native libraries write to descriptor 1 directly.</summary>
internal static partial class StandardOutput
{
    private const int Output = 1, Error = 2, BufferChars = 16 * 1024;
    private static readonly string[] Paths = ["/dev/stdout", "/dev/fd/1"];
    private static string? reservedPath;

    /// <summary>Returns true for a dash, and for a path of standard output. Opening that path would truncate a redirected file.</summary>
    public static bool IsNamedBy(string path) => path == "-" || path == reservedPath;

    /// <summary>Points descriptor 1 to standard error. Only <see cref="Console.Out"/> still leads to standard output.</summary>
    /// <returns>The arguments, in which a path of standard output still leads there.</returns>
    public static string[] Reserve(string[] args)
    {
        // The console asks only once.
        _ = Console.IsOutputRedirected;
        var copy = dup(Output);
        _ = dup2(Error, Output);
        Console.SetOut(new StreamWriter(new DescriptorStream(copy), Console.OutputEncoding, BufferChars) { AutoFlush = true });
        reservedPath = FormattableString.Invariant($"/dev/fd/{copy}");
        return Array.ConvertAll(args, argument =>
        {
            var value = argument.StartsWith("--", StringComparison.Ordinal) ? argument[(argument.IndexOf('=') + 1)..] : argument;
            return Paths.Contains(value) ? argument[..^value.Length] + reservedPath : argument;
        });
    }

    [LibraryImport("libc")]
    private static partial int dup(int descriptor);

    [LibraryImport("libc")]
    private static partial int dup2(int descriptor, int replaced);
}
