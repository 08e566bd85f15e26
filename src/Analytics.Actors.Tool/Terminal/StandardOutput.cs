using System.Runtime.InteropServices;

namespace Analytics.Actors.Tool.Terminal;

/// <summary>Keeps standard output for the results of a command that runs modules. A module's native libraries write to descriptor 1 directly.</summary>
internal static partial class StandardOutput
{
    private const int Output = 1, Error = 2, BufferChars = 16 * 1024;

    /// <summary>Returns true for a dash, and for the paths of descriptor 1, which must not be opened after <see cref="Reserve"/>.</summary>
    public static bool IsNamedBy(string path) => path is "-" or "/dev/stdout" or "/dev/fd/1" or "/proc/self/fd/1";

    /// <summary>Points descriptor 1 to standard error. Only <see cref="Console.Out"/> still leads to standard output.</summary>
    public static void Reserve()
    {
        // The console asks only once.
        _ = Console.IsOutputRedirected;
        var copy = dup(Output);
        _ = dup2(Error, Output);
        Console.SetOut(new StreamWriter(new DescriptorStream(copy), Console.OutputEncoding, BufferChars) { AutoFlush = true });
    }

    [LibraryImport("libc")]
    private static partial int dup(int descriptor);

    [LibraryImport("libc")]
    private static partial int dup2(int descriptor, int replaced);
}
