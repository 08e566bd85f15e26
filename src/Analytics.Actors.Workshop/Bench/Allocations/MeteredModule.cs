using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Workshop.Bench.Allocations;

/// <summary>
/// Counts the bytes that a synchronous module allocates during its calls. They include the module's result, and the values that the input creates
/// on request, such as parsed JSON elements.
/// </summary>
internal sealed class MeteredModule(IModule module) : IModule
{
    private static long bytes;

    /// <summary>The total of all metered modules in this process.</summary>
    public static long Bytes => Interlocked.Read(ref bytes);

    public string Name => module.Name;

    /// <summary>Returns metered replacements for the C# modules of the default pipeline.</summary>
    public static IEnumerable<IModule> BuiltIns()
    {
        var catalog = ModuleCatalog.WithBuiltIns();
        return catalog.Names.Select(name => new MeteredModule(catalog.Find(name)!));
    }

    public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        var result = module.CallAsync(input, cancellation);
        Interlocked.Add(ref bytes, GC.GetAllocatedBytesForCurrentThread() - before);
        return result;
    }
}
