using System.Text;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History.Feed;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Node.Http;
using static Analytics.Actors.Tests.Node.History.HistoryRig;

namespace Analytics.Actors.Tests.Node.History;

/// <summary>Tests the path from the output topic to the history on a complete node with SQLite.</summary>
[Trait("Tier", "Component")]
public sealed class HistoryNodeTests
{
    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Each_result_appears_once_after_a_restart_and_a_new_journal_is_filled_from_the_topic()
    {
        await using var rig = new HistoryRig();
        await using (var first = await rig.StartAsync())
        {
            await rig.SendAsync([1, 2], "a", "b/c d");
            await ExpectAsync(first, "a", 1, 2);
            await rig.SendAsync(Enumerable.Range(3, 20), "a", "b/c d");
            await rig.Platform.ReadAsync(Output, 5);
            (await first.Host.StopAsync()).ShouldBeEmpty();
        }

        await rig.SendAsync([23], "a", "b/c d");
        int[] all = [.. Enumerable.Range(1, 23)];
        await using (var second = await rig.StartAsync())
        {
            await ExpectAsync(second, "a", all);
            await ExpectAsync(second, "b/c d", all);
            await second.WaitUntilAsync("no lag", async () => (await second.ReadAsync("/health"))["history"]?["lag_records"]!.GetValue<long>() == 0);
            (await second.ScrapeAsync()).Value("data_analysis_history_lag_seconds", "topic", Output).ShouldBe(0);
            second.Log.Of("HistoryFailed").ShouldBeEmpty();
        }

        await using var third = await rig.StartAsync(rig.Options with { History = new StoreOptions { Path = Path.Combine(rig.Folder, "other.db") } });
        await ExpectAsync(third, "a", all);
    }

    [Fact]
    public async Task Other_records_are_skipped_and_a_repeated_upload_is_stored_once()
    {
        await using var rig = new HistoryRig();
        await using var node = await rig.StartAsync();
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        string Single(int value) => $$"""{"station_id":"a","module":"m","output":{"value":{{value}}},"timestamp":{{now}}}""";
        RecordHeader Origin(int sequence) => new("aa-origin", Encoding.UTF8.GetBytes($"other.0.0.{sequence}"));
        await rig.Platform.SendAsync(Output, Single(-1));
        await rig.Platform.SendAsync(Output, """{"limit":5}""", headers: Origin(1));
        await rig.Platform.SendAsync(Output, Single(1), headers: Origin(2));
        await rig.Platform.SendAsync(Output, Single(1), headers: Origin(2));
        await rig.Platform.SendAsync(Output, Single(2), headers: Origin(3));
        await ExpectAsync(node, "a", 1, 2);
        (await node.ScrapeAsync()).Value("data_analysis_history_skipped_records_total", "topic", Output).ShouldBe(2);
        node.Log.Of("HistoryRecordSkipped").ShouldHaveSingleItem();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_configuration_version_adds_and_removes_the_history_without_a_restart()
    {
        await using var rig = new HistoryRig();
        await using var node = await rig.StartAsync(history: null);
        await rig.SendAsync([1], "a");
        await rig.Platform.ReadAsync(Output, 1);
        HistoryOf(node).ShouldBeNull();
        Directory.GetFiles(rig.Folder, "*history*").ShouldBeEmpty();

        await ApplyAsync(node, "90d");
        await ExpectAsync(node, "a", 1);
        await ApplyAsync(node, null);
        await node.WaitUntilAsync("the feed stops", async () => (await node.ReadAsync("/health"))["history"] is null);
        HistoryOf(node).ShouldBeNull();
        await rig.SendAsync([2], "a");
        await ApplyAsync(node, "30d");
        await ExpectAsync(node, "a", 1, 2);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_forgotten_station_keeps_only_its_later_results()
    {
        await using var rig = new HistoryRig();
        await using var node = await rig.StartAsync();
        await rig.SendAsync([1], "a", "b");
        await ExpectAsync(node, "a", 1);
        await rig.SendAsync([2], "a", "b");
        await rig.Platform.ReadAsync(Output, 2);
        await HistoryOf(node)!.ForgetAsync("a", CancellationToken.None);
        await rig.SendAsync([3], "a", "b");
        await ExpectAsync(node, "b", 1, 2, 3);
        await ExpectAsync(node, "a", 3);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Offsets_that_are_ahead_of_an_emptied_journal_are_not_trusted()
    {
        await using var rig = new HistoryRig();
        using var database = JournalDatabase.BesideStore(rig.Options.Store, Waiting.Timeout);
        await using (var first = await rig.StartAsync())
        {
            await rig.SendAsync([1], "a");
            await ExpectAsync(first, "a", 1);
            await first.WaitUntilAsync("a commit", async () => (await new FeedOffsets(database).LoadAsync(CancellationToken.None)).Count > 0);
        }

        (await database.DeleteAsync("1 = 1", [], CancellationToken.None)).ShouldBe(1);
        await using var second = await rig.StartAsync();
        await ExpectAsync(second, "a", 1);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task The_feeder_deletes_expired_results_of_silent_stations()
    {
        await using var rig = new HistoryRig();
        using var database = JournalDatabase.BesideStore(rig.Options.Store, Waiting.Timeout);
        await using var node = await rig.StartAsync();
        await rig.SendAsync([1], "a");
        await ExpectAsync(node, "a", 1);
        await ApplyAsync(node, "1s");
        await node.WaitUntilAsync("an empty journal", async () =>
            (await database.QueryAsync($"SELECT 1 FROM {JournalDatabase.Table}", [], _ => 0, CancellationToken.None)).Count == 0);
    }

    private static async Task ApplyAsync(LiveNode node, string? history)
    {
        var text = PipelineFiles.Valid(Text(history)).WithTestTimeouts().Text;
        (await node.Host.Running!.Admin.Configurations.ApplyAsync(text, null, "a test", "", CancellationToken.None)).Version.ShouldNotBeNull();
    }
}
