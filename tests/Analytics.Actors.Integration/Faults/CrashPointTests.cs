using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Storage.Sqlite;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Kills a node process at a named crash point while records flow, and its successor at the next point. Afterwards the database and the
/// outputs must contain every record exactly once. All points are tested on PostgreSQL, and those inside the store also on SQLite.
/// ANALYTICS_CRASHES=10 uses all points ten times, each time at a later moment.
/// </summary>
public class CrashPointTests(ITestOutputHelper output)
{
    /// <summary>The number of crash points per run. Each node takes over the state that its predecessor left.</summary>
    private const int PointsPerRun = 5;

    private static readonly TimeSpan CrashLimit = TimeSpan.FromSeconds(180);

    private static readonly string[] StorePoints = [CrashPoint.CheckpointAfterFence, CrashPoint.CheckpointBeforeCommit, CrashPoint.TakeoverAfterEpoch];

    /// <summary>The crash points of a run, separated by spaces, its round, and whether it uses SQLite.</summary>
    public static IEnumerable<object[]> Runs => Enumerable.Range(0, TestOptions.Number("ANALYTICS_CRASHES", 1)).SelectMany(round =>
        CrashPoint.Names.OrderBy(IsStartupPoint).Chunk(PointsPerRun).Select(points => new object[] { string.Join(' ', points), round, false })
            .Append([string.Join(' ', StorePoints), round, true]));

    [Theory]
    [MemberData(nameof(Runs))]
    [Trait(Tier.Trait, Tier.Gate)]
    public async Task A_node_that_dies_at_any_crash_point_loses_and_duplicates_nothing(string points, int round, bool isSqlite)
    {
        var verdict = await CrashAtAsync(points.Split(' '), round, isSqlite);
        output.WriteLine($"{verdict}");
        verdict.Wrong.ShouldBe("");
    }

    [Theory]
    [InlineData("checkpoint")]
    [InlineData("checkpoint.after-fence:0")]
    [InlineData("checkpoint.after-fence:1:2")]
    [Trait(Tier.Trait, Tier.Gate)]
    public async Task An_invalid_crash_point_is_rejected_with_the_list_of_valid_names(string value)
    {
        using var folder = new TestFolder();
        using var node = AnalyticsProcess.Start(folder.Path, [(CrashPoint.Variable, value)], ["node"]);
        (await node.ExitAsync(CrashLimit)).ShouldBe(2, node.State());
        node.Errors.ShouldContain(value);
        foreach (var name in CrashPoint.Names) node.Errors.ShouldContain(name);
    }

    private async Task<Verdict> CrashAtAsync(IReadOnlyList<string> points, int round, bool isSqlite)
    {
        var address = isSqlite ? "" : await SharedPostgreSql.CreateDatabaseAsync();
        string? file = null;
        await using var cluster = await Cluster.StartAsync((folder, _) => isSqlite ? $"store.path={file = folder.File("node.db")}" : $"store.url={address}");
        Verdict verdict;
        await using (var feed = new NumberedFeed(cluster, round, waitingMax: 300))
        {
            foreach (var point in points)
            {
                var dying = cluster.StartNode("node-1", $"{point}:{Occurrence(point, round)}");
                if (IsShutdownPoint(point))
                {
                    await cluster.StartedAsync(dying);
                    await cluster.UploadedAsync(cluster.Reader.CountOf(Cluster.Guidance) + 30, CrashLimit);
                    dying.Process.Send(Signal.Terminate);
                }

                (await dying.Process.ExitAsync(CrashLimit)).ShouldBe(128 + (int)Signal.Kill, $"{point}: {dying.Process.State()}");
                output.WriteLine($"died at {point} after {feed.Count} records");
            }

            var node = cluster.StartNode("node-1");
            await cluster.SettledAsync(CrashLimit, node);
            await feed.MoreAsync(10);
            await feed.EndAsync();
            verdict = await Verdict.OfUploadsAsync(cluster, feed.Count);
            (await node.EndAsync(Signal.Terminate)).ShouldBe(0, node.Process.State());
        }

        await using ICheckpointStore store = isSqlite ? new SqliteCheckpointStore(file!) : new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address));
        await verdict.VerifyStoreAsync(cluster, store);
        return verdict;
    }

    // Crashes in the middle of the work where possible. Later rounds crash later, so that the points are reached in different states.
    private static int Occurrence(string point, int round) => point switch
    {
        CrashPoint.HandoverBeforeLastCheckpoint => 1,
        CrashPoint.HandoverBeforeRelease or CrashPoint.TakeoverAfterEpoch or CrashPoint.TakeoverAfterReading => 1 + round % Cluster.Shards,
        CrashPoint.RecoverySearching or CrashPoint.StationsLoading => 1 + round % 4,
        _ => 5 + round * 3,
    };

    private static bool IsShutdownPoint(string point) => point is CrashPoint.HandoverBeforeLastCheckpoint or CrashPoint.HandoverBeforeRelease;

    // These points are reached when a node takes over shards with state. They therefore come after the other points, which create that state.
    private static bool IsStartupPoint(string point) =>
        point is CrashPoint.TakeoverAfterEpoch or CrashPoint.TakeoverAfterReading or CrashPoint.RecoverySearching or CrashPoint.StationsLoading;
}
