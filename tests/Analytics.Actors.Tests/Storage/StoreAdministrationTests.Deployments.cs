using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Tests.Storage;

// Deployed code in both databases.
public abstract partial class StoreAdministrationTests
{
    [Fact]
    public async Task Deployed_code_is_inherited_by_later_versions_and_survives_a_restore()
    {
        var store = (CheckpointStore)(await OpenAsync()).Store;
        var bytes = new byte[(2 << 20) + 5];
        new Random(89).NextBytes(bytes);
        await store.WriteArchiveAsync("a", new MemoryStream(bytes), default);
        var trial = new CodeTrial("m", 1, 0, null);
        var code = new Deployment("a", 1) { Restored = new Dictionary<string, RestoredCode> { ["n"] = new(null, "notice") } };
        await DeployAsync(store, 0, code, trial);
        (await DeployAsync(store, 0, Deployment.None)).ShouldBe(new ConfigurationOutcome(false, 1));
        await store.ApplyConfigurationAsync(new ConfigurationChange(1, "{}", "anna", 0, "", false), default);
        await store.MarkWorkedAsync(trial, default);

        using var backup = new MemoryStream();
        await Administration().BackUpAsync(backup, default);
        await DeployAsync(store, 2, Deployment.None);
        await CloseAsync();
        backup.Position = 0;
        await Administration().RestoreAsync(backup, default);
        await CloseAsync();
        await Administration().RenewAsync(false, default);

        store = (CheckpointStore)(await OpenAsync()).Store;
        (await store.ReadConfigurationAsync(null, default))!.Deployment.HasSameCode(code).ShouldBeTrue();
        (await store.ListConfigurationsAsync(default)).Select(version => version.CodeChange).ShouldBe(["", "summary"]);
        (await store.ReadTrialsAsync(default)).ShouldBe([trial with { HasWorked = true }]);
        using var copy = new MemoryStream();
        await store.ReadArchiveAsync("a", copy, default);
        copy.ToArray().AsSpan().SequenceEqual(bytes).ShouldBeTrue();
    }

    [Fact]
    public async Task Only_the_archives_of_recent_deployments_trials_and_waiting_uploads_are_kept()
    {
        var store = (CheckpointStore)(await OpenAsync()).Store;
        foreach (var name in (string[])["waiting", "refused"]) await store.WriteArchiveAsync(name, new MemoryStream([1]), default);
        for (var version = 1; version <= 13; version++)
        {
            await store.WriteArchiveAsync($"{version}", new MemoryStream([1]), default);
            await DeployAsync(store, version - 1, new Deployment($"{version}", version), version == 2 ? [new CodeTrial("m", 2, 1, "1")] : []);
        }

        await store.RemoveUnusedArchivesAsync("refused", default);
        foreach (var (name, isKept) in new[] { ("waiting", true), ("refused", false), ("1", true), ("2", false), ("3", false), ("4", true) })
            (await store.HasArchiveAsync(name, default)).ShouldBe(isKept, name);
        await Should.ThrowAsync<StoreRefusedException>(() => DeployAsync(store, 13, new Deployment("3", 3)));
        (await store.ReadConfigurationNumberAsync(default)).ShouldBe(13);
    }

    private static async Task<ConfigurationOutcome> DeployAsync(CheckpointStore store, long current, Deployment code, params CodeTrial[] trials) =>
        await store.DeployAsync(
            new ConfigurationChange(current, "{}", "anna", 0, "", false),
            new DeploymentChange(code, new ClusterEvent("deployed", "node", null, null, "anna", "summary")) { Trials = trials }, default);
}
