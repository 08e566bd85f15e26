using System.ComponentModel;
using System.Reflection;
using System.Reflection.Metadata;
using System.Runtime.Loader;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Modules.Workers.Output;

namespace Analytics.Actors.Modules.Code;

/// <summary>Disposes and unloads C# modules. Their cleanup may block or throw, so it runs on its own thread, and a failure is only reported.</summary>
internal static class RetiredCode
{
    private const int CollectionsMax = 8;

    private static readonly TimeSpan CollectionPause = TimeSpan.FromMilliseconds(250);
    private static long collections;

    public static Task DisposeAsync(IModule module, Action<Exception>? report, WorkerLog? log = null)
    {
        return ModuleInstances.InstanceOf(module) is IAsyncDisposable or IDisposable ? RunAsync(Dispose, report, log) : Task.CompletedTask;

        void Dispose()
        {
            using var reflection = ModuleScope.EnterReflection(ModuleInstances.TypeOf(module));
            ModuleInstances.DisposeAsync(module).AsTask().GetAwaiter().GetResult();
        }
    }

    /// <summary>Disposes the remaining instances of a type, of which there is at least one, and unloads its assemblies.</summary>
    public static Task UnloadAsync(IReadOnlyList<IModule> instances, Action<Exception>? report = null, WorkerLog? log = null) =>
        UnloadAsync(ModuleAssembly.ContextOf(instances[0]), instances, report, log);

    public static async Task UnloadAsync(AssemblyLoadContext context, IReadOnlyList<IModule> instances, Action<Exception>? report = null, WorkerLog? log = null)
    {
        BackgroundExceptions.Catch(context, report);
        await Task.WhenAll(instances.Select(instance => DisposeAsync(instance, report, log))).ConfigureAwait(false);
        await RunAsync(context.Unload, report, log).ConfigureAwait(false);
        // These libraries cache every type that they have seen, such as settings and states. Only their handlers for hot reload clear the caches.
        Assembly[] caching = [typeof(JsonSerializer).Assembly, typeof(TypeDescriptor).Assembly];
        foreach (var handler in caching.SelectMany(library => library.GetCustomAttributes<MetadataUpdateHandlerAttribute>()))
            handler.HandlerType.GetMethod("ClearCache", BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic)?.Invoke(null, [null]);
        _ = CollectAsync(new WeakReference(context, trackResurrection: true));
    }

    private static async Task RunAsync(Action cleanup, Action<Exception>? report, WorkerLog? log)
    {
        try
        {
            using var output = ModuleScope.Enter(log, station: null);
            await Task.Factory.StartNew(cleanup, default, TaskCreationOptions.LongRunning, TaskScheduler.Default).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            report?.Invoke(failure);
        }
    }

    // The runtime frees static fields only after several full collections, and would rather throw OutOfMemoryException than run them.
    private static async Task CollectAsync(WeakReference context)
    {
        for (var count = 0; count < CollectionsMax && context.IsAlive; count++)
        {
            var last = Volatile.Read(ref collections);
            await Task.Delay(CollectionPause).ConfigureAwait(false);
            // The modules of one deployment share their collections.
            if (Interlocked.CompareExchange(ref collections, last + 1, last) == last) GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        }
    }
}
