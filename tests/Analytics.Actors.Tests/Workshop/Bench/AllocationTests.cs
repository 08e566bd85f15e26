using System.Runtime;
using Analytics.Actors.Benchmarks;
using Xunit.Abstractions;

namespace Analytics.Actors.Tests.Workshop.Bench;

/// <summary>
/// No hot path allocates more than its limit in tests/Analytics.Actors.Benchmarks/HotPaths.cs. A garbage collection anywhere in the process clears
/// weakly held caches, and refilling them allocates. Therefore no other test runs at the same time, and each run happens in a no-GC region.
/// Background threads can still end that region early. That only adds bytes, so one of a few samples must be within the limit.
/// </summary>
[Collection(IsolatedTests.Name), Trait(IsolatedTests.Trait, IsolatedTests.Name)]
[Trait("Tier", "Gate")]
public sealed class AllocationTests(ITestOutputHelper output)
{
    private const int WarmUps = 12, Runs = 6, Samples = 3;
    private const long NoGcBytes = 64 * 1024 * 1024;

    public static TheoryData<string> Paths => [.. HotPath.All.Keys];

    [Theory]
    [MemberData(nameof(Paths))]
    public void A_hot_path_allocates_no_more_than_its_limit(string name)
    {
        var path = HotPath.All[name]();
        // The warm-up fills pools, grows collections and compiles the code.
        for (var run = 0; run < WarmUps; run++)
        {
            path.Prepare();
            path.Run();
        }

        var each = BytesOfOne(path);
        for (var sample = 1; sample < Samples && each > path.BytesMax; sample++) each = Math.Min(each, BytesOfOne(path));
        output.WriteLine($"{path.Name}: {each:0.0} bytes, at most {path.BytesMax}");
        each.ShouldBeLessThanOrEqualTo(path.BytesMax,
            $"{path.Name} allocates more than it did. Find out what it is, for example with dotnet-trace's gc-verbose profile, rather than raising the limit");
    }

    private static double BytesOfOne(HotPath path)
    {
        var bytes = 0L;
        for (var run = 0; run < Runs; run++)
        {
            path.Prepare();
            var isUndisturbed = GC.TryStartNoGCRegion(NoGcBytes);
            var before = GC.GetAllocatedBytesForCurrentThread();
            path.Run();
            bytes += GC.GetAllocatedBytesForCurrentThread() - before;
            if (isUndisturbed && GCSettings.LatencyMode == GCLatencyMode.NoGCRegion) GC.EndNoGCRegion();
        }

        return bytes / (double)(Runs * path.Operations);
    }
}

/// <summary>The collection of tests that other tests in the process would disturb. These tests run one at a time.</summary>
/// <remarks>test.sh runs the tests with this <see cref="Trait"/> in a process of their own, so that the others need not wait for them.</remarks>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class IsolatedTests
{
    public const string Name = "alone", Trait = "Collection";
}
