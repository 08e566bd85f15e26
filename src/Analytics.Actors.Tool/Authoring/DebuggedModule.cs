using System.ComponentModel;
using System.Runtime.InteropServices;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Terminal;
using Microsoft.Win32.SafeHandles;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>
/// A Python module whose worker uses this command's terminal. It runs only the call that <c>modules try --debug</c> prints. Earlier calls
/// run in an ordinary worker, so that they do not stop at breakpoints.
/// </summary>
internal sealed partial class DebuggedModule : IAsyncDisposable
{
    private const int StandardInput = 0, StandardError = 2, ImmediateChange = 0;

    private readonly SafeFileHandle input, output;
    private readonly LocalModules loaded;

    // A struct termios, whose layout depends on the system. A worker that is killed at its prompt leaves the terminal without echo.
    private readonly byte[] terminalModes = new byte[256];
    private readonly bool isTerminal;

    private DebuggedModule(
        PipelineConfiguration pipeline, ModuleConfiguration module, NodeOptions options, bool readsStandardInput, TextWriter error, Action<string> warn)
    {
        input = readsStandardInput ? OpenTerminal() : Duplicate(StandardInput);
        output = Duplicate(StandardError);
        isTerminal = tcgetattr((int)input.DangerousGetHandle(), terminalModes) == 0;
        var terminal = new WorkerTerminal((int)input.DangerousGetHandle(), (int)output.DangerousGetHandle());
        var limits = options.WorkersOf(module.Pool) with { Processes = 1, Terminal = terminal };
        var alone = new Dictionary<string, ModuleConfiguration> { [module.Name] = module with { Handler = null } };
        loaded = LocalModules.Load(pipeline with { Modules = alone }, options.Code, error, _ => limits, ConversionLoss.Only(warn));
    }

    public PythonModule Module => loaded.ByName.Values.OfType<PythonModule>().Single();

    /// <summary>Loads the module. The debugger may already stop in its imports or in its function <c>load</c>.</summary>
    /// <param name="readsStandardInput">True if the records come from standard input, so that the debugger must open the terminal.</param>
    /// <exception cref="BadArgumentsException">The module cannot be debugged or loaded.</exception>
    public static async Task<DebuggedModule> LoadAsync(
        PipelineConfiguration pipeline, string name, NodeOptions options, bool readsStandardInput, TextWriter error, Action<string> warn,
        CancellationToken cancellation)
    {
        if (pipeline.Modules[name] is not { Code.Language: ModuleLanguage.Python } module)
        {
            throw new BadArgumentsException(
                $"--debug applies only to Python modules, and {name} is not one. To debug a C# module, run its test in your IDE.");
        }

        if (OperatingSystem.IsWindows()) throw new BadArgumentsException($"Cannot load module {name}: {ModuleLoader.WindowsAdvice}");
        var debugged = new DebuggedModule(pipeline, module, options, readsStandardInput, error, warn);
        try
        {
            using var interrupts = StopSignals.LeaveInterruptsToChild();
            return await LocalModules.LoadFailureAsync(debugged.loaded.ByName[name], cancellation).ConfigureAwait(false) is not { } reason
                ? debugged
                : throw new BadArgumentsException($"Cannot load module {name}: {reason}");
        }
        catch
        {
            await debugged.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await loaded.DisposeAsync().ConfigureAwait(false);
        if (isTerminal) _ = tcsetattr((int)input.DangerousGetHandle(), ImmediateChange, terminalModes);
        input.Dispose();
        output.Dispose();
    }

    private static SafeFileHandle OpenTerminal()
    {
        try
        {
            using var terminal = File.OpenHandle("/dev/tty", share: FileShare.ReadWrite);
            return Duplicate((int)terminal.DangerousGetHandle());
        }
        catch (Exception absent) when (absent is IOException or UnauthorizedAccessException)
        {
            throw new BadArgumentsException(
                "--debug has no input, because the records come from standard input and there is no terminal. Pass the records as a file.");
        }
    }

    // Unlike a descriptor that .NET opens, a duplicate stays open in a child process.
    private static SafeFileHandle Duplicate(int descriptor) =>
        dup(descriptor) is >= 0 and var copy ? new SafeFileHandle(copy, ownsHandle: true) : throw new Win32Exception();

    [LibraryImport("libc", SetLastError = true)]
    private static partial int dup(int descriptor);

    [LibraryImport("libc")]
    private static partial int tcgetattr(int descriptor, [Out] byte[] modes);

    [LibraryImport("libc")]
    private static partial int tcsetattr(int descriptor, int when, [In] byte[] modes);
}
