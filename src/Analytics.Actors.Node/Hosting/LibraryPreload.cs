using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting;

/// <summary>
/// Most of a start is the loading and compiling of libraries, each where it is first needed. While one core reads the configuration and begins to listen,
/// another one has that done for those that come next. It opens no port and no file of the node.
/// </summary>
internal sealed class LibraryPreload : IAsyncDisposable
{
    private static readonly Lazy<Task> Once = new(() => Environment.ProcessorCount > 1 ? Task.Run(LoadAsync) : Task.CompletedTask);

    private readonly Task loading = Once.Value;

    /// <summary>A process must not end in the midst of loading a native library. What failed fails again where it is needed, and is told there.</summary>
    public async ValueTask DisposeAsync() => await loading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static Task LoadAsync()
    {
        SqliteNative.EnsureLoaded();
        NodeCertificate.Make("none").Dispose();
        var actors = ClusterSystem.PreloadAsync();
        KafkaNative.Initialize();
        return actors;
    }
}
