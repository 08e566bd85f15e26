using Analytics.Actors.Integration.Backlog;
using Analytics.Actors.Integration.ExactlyOnce;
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
        nameof(ExactlyOnceTests), nameof(BrokerCrashTests), RealKafkaTests.Name, nameof(NetworkPartitionTests), nameof(CrashPointTests), nameof(BenchTests), nameof(DemoTests),
        "ManualCommandTests", nameof(FaultTests), nameof(DowntimeTests), nameof(DemoOnKafkaTests), nameof(RebalanceTests), nameof(SendAndResultsTests),
        nameof(TransformHeapTests), nameof(FatalCallTests), nameof(BrokerAndNodeTests), nameof(MelbourneTests), nameof(LeaderlessPartitionTests),
    ];

    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) => testCollections.OrderBy(Place);

    private static int Place(ITestCollection collection) =>
        Array.FindIndex(Long, name => collection.DisplayName.Contains(name, StringComparison.Ordinal)) is >= 0 and var place ? place : Long.Length;
}
