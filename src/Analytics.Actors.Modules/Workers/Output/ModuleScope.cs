using System.Runtime.Loader;
using System.Text;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Modules.Workers.Output;

/// <summary>
/// The call or the constructor of a C# module that the current code belongs to. It flows to the tasks, timers and threads that the module starts, so
/// that their output names the module.
/// </summary>
internal sealed class ModuleScope : IDisposable
{
    private const int LineLengthMax = 4_000;

    private static readonly AsyncLocal<ModuleScope?> Ambient = new();

    private readonly WorkerLog log;
    private readonly ExecutionContext? outer = ExecutionContext.Capture();
    private StringBuilder? printed;

    private ModuleScope(WorkerLog log, string? station)
    {
        this.log = log;
        Station = station;
    }

    public static ModuleScope? Current => Ambient.Value;

    /// <summary>Null for a constructor, a batch or a group of stations, and after the call has ended.</summary>
    public string? Station { get; private set; }

    public static ModuleScope? Enter(WorkerLog? log, string? station)
    {
        if (log is null) return null;
        var scope = new ModuleScope(log, station);
        Ambient.Value = scope;
        return scope;
    }

    /// <summary>
    /// Lets the framework find a module's types by their names, as <c>TypeDescriptor</c> does. It would otherwise search only the node's assemblies.
    /// </summary>
    /// <returns>Null for a type of the node or of the embedding application.</returns>
    public static AssemblyLoadContext.ContextualReflectionScope? EnterReflection(Type type) =>
        type.IsCollectible ? AssemblyLoadContext.EnterContextualReflection(type.Assembly) : null;

    /// <summary>Runs code of the node that writes to the log. The console would otherwise take that for output of the module.</summary>
    public static void RunOutside(Action write)
    {
        var current = Current;
        Ambient.Value = null;
        // A timer of the logger would keep the module's code from unloading.
        using var reflection = AssemblyLoadContext.EnterContextualReflection(null);
        try
        {
            write();
        }
        finally
        {
            Ambient.Value = current;
        }
    }

    /// <inheritdoc cref="WorkerLog.Hint"/>
    public void Hint(string text) => RunOutside(() => log.Hint(text));

    /// <summary>Warns that a value does not reach its destination.</summary>
    /// <param name="place">The value, such as <c>state.Count</c>. The module warns once per place.</param>
    public void Lost(string place, string problem) => RunOutside(() => log.Lost(ConversionLoss.PayloadOf(place, $"{place} {problem}")));

    public void Returned(in ModuleResult result)
    {
        if (result.StateLoss is { } loss) Lost($"state{loss.Path}", loss.Problem);
    }

    /// <summary>Logs the whole exception, of which the outcome keeps only one line.</summary>
    public void Raised(Exception failure)
    {
        // The stack trace of a value that does not fit has none of the module's code.
        if (failure is ModuleCallException) RunOutside(() => log.Raised(failure.Message, () => failure.Message));
        else RunOutside(() => log.Raised(ModuleErrors.KindOf(failure), failure.ToString));
    }

    public void Print(ReadOnlySpan<char> text)
    {
        var line = LazyInitializer.EnsureInitialized(ref printed);
        lock (line)
        {
            foreach (var character in text)
            {
                if (character is not ('\r' or '\n')) line.Append(character);
                var isComplete = character == '\n' || line.Length == LineLengthMax;
                if (!isComplete || line.Length == 0) continue;
                ModuleConsole.Enqueue(log, Station, line.ToString());
                line.Clear();
            }
        }
    }

    public void Dispose()
    {
        if (outer is null) Ambient.Value = null;
        else ExecutionContext.Restore(outer);
        if (printed is not null)
        {
            Print("\n");
            ModuleConsole.LogQueuedLines();
        }

        Station = null;
    }
}
