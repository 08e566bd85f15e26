using Analytics.Actors.Tests;

// These tests start brokers, nodes and processes that mostly wait for each other, so three test classes run at a time.
// The longest classes start first, so that no long class runs alone at the end.
[assembly: CollectionBehavior(CollectionBehavior.CollectionPerClass, MaxParallelThreads = 3)]
[assembly: TestCollectionOrderer("Analytics.Actors.Integration.Support.LongestFirst", "Analytics.Actors.Integration")]
[assembly: TestFramework("Analytics.Actors.Tests.SkippingFramework", "Analytics.Actors.Integration")]
[assembly: TestLog.PerTest]
