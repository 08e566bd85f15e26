using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Storage;
using static Analytics.Actors.Tests.Storage.ReleasedStore;

namespace Analytics.Actors.Tests.Storage;

// Checks the rows of schemas 15 to 17. Version 3 deployed working code. The last two versions broke the module "service" and rolled it back.
// When the node was killed, an outage had suspended that module, and the requests 4 to 6 of three stations were waiting.
public sealed partial class ReleasedStoreTests
{
    private const string Service = "service";

    private static readonly string[] ServiceStations = ["CP1", "CP2", "M1"];

    public static TheoryData<string> WithDeployments =>
        [EighthStopped, EighthKilled, EighthStoppedOnServer, EighthKilledOnServer, .. (IEnumerable<string>)WithFailedCalls];

    [Theory, Trait("Tier", "Gate")]
    [MemberData(nameof(WithDeployments))]
    public async Task Deployed_code_is_unpacked_and_keeps_its_rollback_and_its_trials(string name)
    {
        using var released = new ReleasedStore(name, server);
        var (group, shards) = released.Pins;
        await using var store = (CheckpointStore)released.Connect();
        await store.OpenAsync(group, shards, default);
        await store.RemoveUnusedArchivesAsync(null, default);

        var deployment = await store.ReadDeploymentAsync(default);
        deployment.Notices.ShouldHaveSingleItem().Text.ShouldStartWith($"Module service was rolled back to the code of version {(IsEighth(name) ? 3 : 4)}");
        using var cache = new CodeCache(isAllowed: true, new StoredArchives(store), TimeProvider.System);
        await cache.FetchAsync(deployment, default);
        ServiceCodeIn(deployment.Archive!).ShouldContain("module_input[\"missing\"]");
        ServiceCodeIn(deployment.ArchiveOf(Service)!).ShouldContain("module_input[\"number\"]");

        // The release did not call this module after the deployment, so its trial does not expire.
        (await store.ReadTrialsAsync(default)).ShouldContain(new CodeTrial("sessions", Version: 3, PreviousVersion: 2, PreviousArchive: null));

        string ServiceCodeIn(string archive) => File.ReadAllText(Path.Combine(cache.FolderOf(archive), "service.py"));
    }

    [Theory, Trait("Tier", "Gate")]
    [MemberData(nameof(WithDeployments))]
    public async Task The_activity_counters_of_a_released_node_are_readable(string name)
    {
        using var released = new ReleasedStore(name, server);
        var (group, shards) = released.Pins;
        var stored = released.Rows("SELECT session, counters FROM node_activity");
        stored.ShouldNotBeEmpty();
        await using var store = (CheckpointStore)released.Connect();
        await store.OpenAsync(group, shards, default);
        (await store.ReadActivityAsync(0, default)).Select(step => Line(step.Session, step.Counters)).ShouldBe(stored.Select(Line), ignoreOrder: true);
    }

    [Theory, Trait("Tier", "Gate")]
    [InlineData(EighthKilled)]
    [InlineData(EighthKilledOnServer)]
    [InlineData(NinthKilled)]
    [InlineData(NinthKilledOnServer)]
    [InlineData(TenthKilled)]
    [InlineData(TenthKilledOnServer)]
    public void The_calls_of_a_suspended_module_run_with_their_stored_inputs_and_complete_their_batches(string name)
    {
        using var released = new ReleasedStore(name, server);
        var contents = released.Contents();
        // The input of request 6 is still in the window, so only the requests 4 and 5 have call rows.
        CallModules(contents["entity"]).Count(module => module == Service).ShouldBe(2 * ServiceStations.Length);
        foreach (var shard in contents["shard"])
        {
            // Release 0.8 also stored the entries of the other shards.
            int[] delayed = IsEighth(name) ? [0, 1, 2, 3] : [(int)Number(shard[0])];
            ShardState.Parser.ParseFrom((byte[])shard[5]).Delayed.Where(hold => hold.Modules.Contains(Service)).Select(hold => hold.Shard).Order()
                .ShouldBe(delayed);
        }

        var node = Start(released, PipelineOf(released));
        node.Advance(60_000);

        foreach (var station in ServiceStations)
            node.Calls.Where(call => call.Module == Service && call.Station == station).Select(call => (int)call.Input["number"]!).ShouldBe([4, 5, 6]);
        // The batches have waited for more than a minute, but no batch is split into revisions.
        node.Uploads(Service).Select(upload => upload["stations"]!.AsArray().Count).ShouldBe([3, 3, 3]);
        node.Close();
        CallModules(released.Contents()["entity"]).ShouldBeEmpty();

        static IEnumerable<string> CallModules(List<object[]> entities) =>
            entities.Where(row => (EntityKind)Number(row[1]) == EntityKind.Call).Select(row => TriggerState.Parser.ParseFrom((byte[])row[3]).Module);
    }

    private static bool IsEighth(string name) => name is EighthStopped or EighthKilled or EighthStoppedOnServer or EighthKilledOnServer;

    private static async Task ReadDeploymentsAsync(CheckpointStore store, Dictionary<string, List<string>> tables)
    {
        tables["deployment"] = [];
        tables["restored_code"] = [];
        tables["code_chunk"] = [];
        var archives = new HashSet<string>(StringComparer.Ordinal);
        foreach (var version in (await store.ListConfigurationsAsync(default)).Where(listed => listed.CodeChange.Length > 0))
        {
            var code = (await store.ReadConfigurationAsync(version.Number, default))!.Deployment;
            tables["deployment"].Add(Line(version.Number, code.Archive, code.Origin, code.Previous, version.CodeChange));
            tables["restored_code"].AddRange(code.Restored.Select(module => Line(version.Number, module.Key, module.Value.Archive, module.Value.Notice)));
            archives.UnionWith(code.Archives);
        }

        foreach (var hash in archives)
        {
            // Each recorded archive fits into one chunk.
            using var archive = new MemoryStream();
            await store.ReadArchiveAsync(hash, archive, default);
            tables["code_chunk"].Add(Line(hash, 0, archive.ToArray()));
        }
    }
}
