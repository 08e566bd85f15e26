using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Storage.Sqlite;

namespace Analytics.Actors.Node.Tuning;

/// <summary>
/// Loads and JIT-compiles libraries on a second core while the first core reads the configuration and opens the listeners. Loading each library on
/// first use would take most of the startup time. Preloading opens none of the node's ports or files.
/// </summary>
internal sealed class LibraryPreload : IAsyncDisposable
{
    private static readonly Lazy<Task> Once = new(() => Environment.ProcessorCount > 1 ? Task.Run(LoadAsync) : Task.CompletedTask);

    private readonly Task loading = Once.Value;

    /// <summary>
    /// Waits for the preload, because a process must not exit while it loads a native library. Errors are ignored here: they recur and are reported on
    /// first use.
    /// </summary>
    public async ValueTask DisposeAsync() => await loading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static Task LoadAsync()
    {
        SqliteNative.EnsureLoaded();
        NodeCertificate.Create("none").Dispose();
        var actors = ClusterSystem.PreloadAsync();
        KafkaNative.Initialize();
        return actors;
    }
}
