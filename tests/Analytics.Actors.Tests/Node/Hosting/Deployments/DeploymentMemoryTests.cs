using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Tests.Workshop.Bench;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Analytics.Actors.Tests.Node.Hosting.Deployments;

/// <summary>Tests that a node forgets replaced pipelines and code.</summary>
[Trait("Tier", "Gate")]
[Collection(IsolatedTests.Name), Trait(IsolatedTests.Trait, IsolatedTests.Name)]
public sealed class DeploymentMemoryTests : IAsyncLifetime
{
    private readonly DeploymentCluster cluster = new();
    private readonly List<WeakReference> contexts = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await cluster.DisposeAsync();

    [Fact]
    public async Task Applied_versions_are_released()
    {
        await cluster.BeginAsync();
        List<WeakReference> versions = [];
        for (var retries = 3; retries < 13; retries++)
        {
            await cluster.ApplyAsync(DeploymentCluster.Text(otherRetries: $"{retries}"));
            versions.Add(TrackText());
        }

        await CollectedAsync("the texts of old versions", () => versions.Count(version => version.IsAlive) <= 3);
    }

    [Fact]
    public async Task An_idle_node_does_not_read_the_pipeline_again()
    {
        await cluster.BeginAsync();
        cluster.Sql("ALTER TABLE configuration RENAME COLUMN text TO unreadable");
        var copies = Path.GetDirectoryName(cluster.Node.Host.Context.Archives.FolderOf("any"))!;
        // Only a poll that gets past the version restores the deleted copy.
        Directory.Delete(Directory.GetDirectories(copies).Single(), recursive: true);
        await cluster.Node.WaitUntilAsync("a poll", () => Task.FromResult(Directory.GetDirectories(copies).Any(copy => Path.GetFileName(copy).Length == 64)));
    }

    [Fact]
    public async Task A_comparison_with_the_previous_code_does_not_keep_its_files_beyond_the_next_deployment()
    {
        var inCall = $"assert not os.path.exists('{cluster.PathOf("down")}')";
        await cluster.BeginAsync();
        var host = cluster.Node.Host;
        var archives = host.Context.Archives;
        var rollback = host.Running!.Admin.Deployments.Rollback;
        await DeployWorkingAsync("second", inCall);
        var compared = archives.FolderOf(host.Pipeline.Deployment.Archive!);
        await DeployWorkingAsync("third", inCall);
        await File.WriteAllTextAsync(cluster.PathOf("down"), "");
        await cluster.SendAsync();
        await cluster.Node.WaitUntilAsync("a comparison", () => Task.FromResult(rollback.Comparisons > 0));

        await cluster.DeployAsync("fourth");
        await cluster.Node.WaitUntilAsync("the end of the comparison", () => Task.FromResult(!rollback.IsComparing));
        await archives.MaintainAsync(default);

        Directory.Exists(compared).ShouldBeFalse();
    }

    [Fact]
    public async Task Replaced_CSharp_code_is_unloaded()
    {
        await cluster.BeginAsync();
        const string Name = "DeployedCounter";
        File.Copy(typeof(DeployedCounter).Assembly.Location, cluster.PathOf($"modules/{Name}.dll"));
        for (var count = 0; count < 8; count++)
        {
            var type = count % 2 == 0 ? typeof(DeployedCounter) : typeof(PlainCounter);
            await cluster.DeployAsync("unused", pipeline: DeploymentCluster.Text($$""", "settings": { "tag": "C# {{count}}" }""")
                .Replace("python:meter:f", $"csharp:{Name}.dll#{type.FullName}"));
            await cluster.SendAsync($"C# {count}");
            contexts.AddRange(TrackContexts(Name));
        }

        await cluster.Node.WaitUntilAsync("the node frees the old code", () => Task.FromResult(contexts.Count(context => context.IsAlive) <= 2));
    }

    // A comparison skips code whose success is not yet in the store.
    private async Task DeployWorkingAsync(string tag, string inCall)
    {
        await cluster.DeployAsync(tag, inCall);
        await cluster.SendAsync(tag);
        var store = cluster.Node.Host.Context.Dependencies.Store;
        await cluster.Node.WaitUntilAsync("the stored success", async () => (await store.ReadTrialsAsync(default)).TrueForAll(trial => trial.HasWorked));
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private List<WeakReference> TrackContexts(string name) =>
    [
        .. AssemblyLoadContext.All.Where(context => context.Name == name && contexts.TrueForAll(known => known.Target != context))
            .Select(context => new WeakReference(context, trackResurrection: true)),
    ];

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference TrackText() => new(cluster.Node.Host.Pipeline.Text);

    private Task CollectedAsync(string what, Func<bool> isCollected) => cluster.Node.WaitUntilAsync($"{what} are collected", () =>
    {
        GC.Collect();
        GC.WaitForPendingFinalizers();
        return Task.FromResult(isCollected());
    });
}

/// <summary>A module with settings and a state, whose types the JSON serializer caches.</summary>
public sealed class DeployedCounter(DeployedCounter.Options settings) : SynchronousModule
{
    public override string Name => "m";

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
    {
        var state = new Count((input.DeserializeState<Count>()?.N ?? 0) + 1);
        return ModuleResult.Write(json =>
        {
            json.WriteNumber("n", state.N);
            json.WriteString("tag", settings.Tag);
        }).WithSerializedState(state);
    }

    public sealed record Options(string Tag);

    private sealed record Count([property: System.Text.Json.Serialization.JsonPropertyName("n")] int N);
}

/// <summary>Continues the states of <see cref="DeployedCounter"/>, and uses the services that could keep its types.</summary>
public sealed class PlainCounter(IOptions<PlainCounter.Settings> settings, ILogger<PlainCounter> log, HttpClient http) : IDisposable
{
    public async Task<Result> CallAsync(Input input, State state)
    {
        await Task.Yield();
        log.LogInformation("Counting {Input}", input);
        state.N++;
        // The converter is found by its name, which needs the module's load context.
        return new Result(state.N, TypeDescriptor.GetConverter(typeof(Settings)).ConvertToInvariantString(settings.Value)!);
    }

    public void Dispose() => http.Dispose();

    [TypeConverter(typeof(TagConverter))]
    public sealed record Settings([MinLength(2)] string Tag);

    public sealed class TagConverter : TypeConverter
    {
        public override object ConvertTo(ITypeDescriptorContext? context, CultureInfo? culture, object? value, Type destinationType) => ((Settings)value!).Tag;
    }

    public sealed record Input(double Kw);

    public sealed record Result(int N, string Tag);

    public sealed class State
    {
        [System.Text.Json.Serialization.JsonPropertyName("n")]
        public int N { get; set; }
    }
}
