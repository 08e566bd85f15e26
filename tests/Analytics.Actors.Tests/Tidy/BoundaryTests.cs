using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;

namespace Analytics.Actors.Tests.Tidy;

/// <summary>States what each project may use of the others. The check reads the compiled assemblies, so it also finds inferred types.</summary>
public sealed class BoundaryTests
{
    private const string Product = "Analytics.Actors.";

    private const string StoreTypes = "Engine.Checkpoints Engine.Cluster Engine.Brokers Engine.Positions Engine.Routing";

    // Everything but the shards, stations and batches, which queries read through Engine.Views.
    private const string AroundShards = $"{StoreTypes} Engine.Sources Engine.Outputs Engine.Progress Engine.Forecasts Engine.Handlers Engine.Replays "
        + "Engine.Views Engine.Fetching Engine.Nodes Engine.Suspensions Engine.Transactions";

    private const string Effects = "Engine.Shards.NodeEffect Engine.Shards.ShardLoad Engine.Shards.LoadPage Engine.Shards.SendMessage "
        + "Engine.Shards.StationCommandEnded Engine.Shards.Outages.SupervisorEffect";

    // The node reads passivated stations from the store, and rehearses calls on copies of them.
    private const string StoredStations = "Engine.Shards.StationRows Engine.Shards.ModuleStateRows Engine.Shards.ForecastRows Engine.Shards.Resharding "
        + "Engine.Stations.ModuleState Engine.Stations.ModuleStates Engine.Stations.OpenCall Engine.Stations.StationForecast Engine.Stations.Inputs "
        + "Engine.Stations.CapturedInput Engine.Stations.CapturedTopic Engine.Stations.TopicStatus Engine.Stations.Timers.ModuleTimer "
        + "Engine.Stations.Snapshots.FailedCalls";

    /// <param name="allowed">Projects, folders and types.</param>
    [Theory]
    [InlineData($"{Product}Core", "")]
    [InlineData($"{Product}Engine", "Core")]
    [InlineData($"{Product}Modules", "Core")]
    [InlineData($"{Product}Samples", "Core Charging.Uptime")]
    [InlineData($"{Product}Charging", "Core Engine.Routing Engine.Sources Engine.Outputs Engine.Progress")]
    [InlineData($"{Product}Storage", $"Core {StoreTypes}")]
    [InlineData($"{Product}Kafka", $"Core {StoreTypes} Engine.Outputs Engine.Transactions")]
    [InlineData($"{Product}Node", $"Core Charging Kafka Storage Modules Node.Modules {AroundShards} {Effects} {StoredStations}")]
    [InlineData("analytics", $"Core Charging Kafka Storage Modules Node {AroundShards}")]
    public void A_project_uses_only_what_it_may(string assembly, string allowed)
    {
        var prefixes = allowed.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        using var file = new PEReader(File.OpenRead(Path.Combine(AppContext.BaseDirectory, $"{assembly}.dll")));
        var metadata = file.GetMetadataReader();
        var used = metadata.TypeReferences.Select(metadata.GetTypeReference)
            .Select(type => $"{metadata.GetString(type.Namespace)}.{metadata.GetString(type.Name)}")
            .Where(name => name.StartsWith(Product, StringComparison.Ordinal)).Select(name => name[Product.Length..]).ToList();

        used.Where(name => !prefixes.Any(prefix => IsWithin(name, prefix)))
            .ShouldBeEmpty("move what both projects need into Core, or add a member to a view in Engine/Views");
    }

    private static bool IsWithin(string type, string prefix) => $"{type}.".StartsWith($"{prefix}.", StringComparison.Ordinal);
}
