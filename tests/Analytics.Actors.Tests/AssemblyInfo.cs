using Analytics.Actors.Tests;

// Tests of whole nodes, databases and Kafka clients mostly wait, so more test classes run at once than there are processors.
[assembly: CollectionBehavior(MaxParallelThreads = 6)]
[assembly: ContinueOnThreadPool]
[assembly: TestCollectionOrderer("Analytics.Actors.Tests.ComponentsFirst", "Analytics.Actors.Tests")]
[assembly: TestFramework("Analytics.Actors.Tests.SkippingFramework", "Analytics.Actors.Tests")]
[assembly: TestLog.PerTest]
