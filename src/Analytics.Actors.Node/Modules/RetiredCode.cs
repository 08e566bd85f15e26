using System.Diagnostics;
using System.Reflection;
using System.Reflection.Metadata;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Runtime.Loader;
using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Modules;

/// <summary>Disposes and unloads C# modules. Their cleanup may block or throw, so it runs on its own thread, and a failure is only reported.</summary>
internal static class RetiredCode
{
    // A context reports only its first unhandled exception, because a timer may throw forever.
    private static readonly ConditionalWeakTable<AssemblyLoadContext, StrongBox<Action<Exception>?>> Contexts = [];
    private static int hasHandler;

    public static Task DisposeAsync(IModule module, Action<Exception>? report) => ((module as HandlerModule)?.Handler ?? (object)module) switch
    {
        IAsyncDisposable instance => RunAsync(() => instance.DisposeAsync().AsTask().GetAwaiter().GetResult(), report),
        IDisposable instance => RunAsync(instance.Dispose, report),
        _ => Task.CompletedTask,
    };

    /// <summary>Disposes the remaining instances of a type, of which there is at least one, and unloads its assemblies.</summary>
    public static Task UnloadAsync(IReadOnlyList<IModule> instances, Action<Exception>? report = null) =>
        UnloadAsync(AssemblyLoadContext.GetLoadContext(HandlerModule.TypeOf(instances[0]).Assembly)!, instances, report);

    public static async Task UnloadAsync(AssemblyLoadContext context, IReadOnlyList<IModule> instances, Action<Exception>? report = null)
    {
        Contexts.AddOrUpdate(context, new(report));
        InstallHandler();
        await Task.WhenAll(instances.Select(instance => DisposeAsync(instance, report))).ConfigureAwait(false);
        await RunAsync(context.Unload, report).ConfigureAwait(false);
        // The serializer caches every type that it has seen, such as settings and states. Only its handler for hot reload clears that cache.
        foreach (var handler in typeof(JsonSerializer).Assembly.GetCustomAttributes<MetadataUpdateHandlerAttribute>())
            handler.HandlerType.GetMethod("ClearCache", BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic)?.Invoke(null, [null]);
    }

    private static async Task RunAsync(Action cleanup, Action<Exception>? report)
    {
        try
        {
            await Task.Factory.StartNew(cleanup, default, TaskCreationOptions.LongRunning, TaskScheduler.Default).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            report?.Invoke(failure);
        }
    }

    // A timer or a thread of a module can still run, and find its objects disposed. Its exception would end the process.
    private static void InstallHandler()
    {
        try
        {
            if (Interlocked.Exchange(ref hasHandler, 1) == 0) ExceptionHandling.SetUnhandledExceptionHandler(Handle);
        }
        catch (InvalidOperationException)
        {
            // A process has only one handler, and the application that embeds the node has set its own.
        }
    }

    private static bool Handle(Exception failure)
    {
        foreach (var assembly in new StackTrace(failure).GetFrames().Select(frame => frame.GetMethod()?.Module.Assembly).OfType<Assembly>())
        {
            if (AssemblyLoadContext.GetLoadContext(assembly) is not { } context || !Contexts.TryGetValue(context, out var report)) continue;
            Interlocked.Exchange(ref report.Value, null)?.Invoke(failure);
            return true;
        }

        return false;
    }
}
