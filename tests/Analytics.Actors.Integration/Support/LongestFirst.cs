using Analytics.Actors.Integration.Faults;
using Analytics.Actors.Integration.Kafka;
using Analytics.Actors.Integration.Reliability;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Support;

/// <summary>Starts the longest test classes first when several run in parallel.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] Long =
    [
        ReplicatedKafkaTests.Name, RealKafkaTests.Name, nameof(DeploymentOnKafkaTests), nameof(BrokerCrashTests), nameof(BenchTests), nameof(CrashPointTests),
        nameof(UpgradeTests), nameof(OcppDemoTests), nameof(NetworkPartitionTests), nameof(DemoTests), nameof(RebalanceTests),
        nameof(SendAndResultsTests), nameof(DowntimeTests),
    ];

    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) => testCollections.OrderBy(Place);

    private static int Place(ITestCollection collection) =>
        Array.FindIndex(Long, name => collection.DisplayName.Contains(name, StringComparison.Ordinal)) is >= 0 and var place ? place : Long.Length;
}
