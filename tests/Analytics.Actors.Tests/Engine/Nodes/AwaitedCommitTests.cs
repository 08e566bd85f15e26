using Analytics.Actors.Core.Modules;
using static Analytics.Actors.Tests.Engine.Nodes.TimedExecutors;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Nodes;

/// <summary>Tests that slow calls cause a commit only when somebody waits for it, and that it then starts promptly.</summary>
public class AwaitedCommitTests
{
    // The outcomes and the upload need one commit each, and another commit may be in progress.
    private const long PromptMs = 3 * (CommitMs + PauseMs);

    private static readonly CallOutcome Result = CoreNode.Result("{}");

    [Theory]
    [InlineData(1, 20, false)]
    [InlineData(1, 200, false)]
    [InlineData(1, 200, true)]
    [InlineData(4, 20, false)]
    [InlineData(4, 200, true)]
    public void Commits_grow_with_batches_and_time_but_not_with_calls(int executors, int stations, bool hasFailures)
    {
        const int Records = 5;
        HashSet<Google.Protobuf.ByteString> sent = [];
        var node = new TimedExecutors(OneModule("\"retries\": 0"), executors)
        {
            Module = call => (25, hasFailures && call.Input.Station[^1] < '3' ? new CallOutcome(CallOutcomeKind.Error, default, "no model") : Result),
            OnEntry = entry => sent.Add(entry.Value).ShouldBeTrue("a late acknowledgement must not cause a resend"),
        };
        for (var record = 0; record < Records; record++) node.Produce(record * 5, stations, first: record * stations);
        node.Run(30_000);

        var endMs = node.Returns.Max(call => call.AtMs);
        node.Uploads.Select(upload => upload.Results).ShouldBe(Enumerable.Repeat(hasFailures ? stations * 7 / 10 : stations, Records));
        node.Uploads[^1].AtMs.ShouldBeLessThanOrEqualTo(endMs + PromptMs);
        node.Commits.Count.ShouldBeLessThanOrEqualTo((Records * (executors + 1)) + (executors * ((int)(endMs / 1_000) + 3)));
    }

    [Fact]
    public void A_slow_module_does_not_delay_the_batch_of_a_fast_one()
    {
        var node = new TimedExecutors(With(""" "slow": { "topics": ["METERS"] }, "fast": { "topics": ["METERS"] } """), executors: 2)
        {
            Module = call => (call.Module.Name == "slow" ? 100 : 1, Result),
        };
        node.Produce(0, stations: 40);
        node.Run(5_000);

        node.Uploads.Select(upload => upload.Module).ShouldBe(["fast", "slow"]);
        foreach (var (atMs, module, _) in node.Uploads)
            atMs.ShouldBeLessThanOrEqualTo(node.Returns.Where(call => call.Module == module).Max(call => call.AtMs) + PromptMs);
    }

    [Theory]
    [InlineData(300)]
    [InlineData(1_005)]
    [InlineData(2_700)]
    [InlineData(5_701)]
    public void A_deadline_includes_the_results_that_were_ready(int deadlineMs)
    {
        var node = RunBatch($$"""{ "deadline": "{{deadlineMs}}ms" }""");

        node.Uploads[0].Results.ShouldBeGreaterThanOrEqualTo(node.Returns.Count(call => call.AtMs < deadlineMs));
        node.Uploads[0].AtMs.ShouldBeLessThanOrEqualTo(deadlineMs + PromptMs);
        node.Uploads.Sum(upload => upload.Results).ShouldBe(400);
        node.Commits.Count.ShouldBeLessThan(40);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_deadline_includes_the_ready_results_of_a_shard_that_has_read_the_record_at_another_time(int lateExecutor)
    {
        var node = new TimedExecutors(OneModule(""" "batch": { "deadline": "2700ms" } """), executors: 2)
        {
            Module = _ => (25, Result), FetchMs = executor => executor == lateExecutor ? 1_900 : 0,
        };
        node.Produce(0, stations: 600);
        node.Run(6_000);

        node.Uploads[0].Results.ShouldBeGreaterThanOrEqualTo(node.Returns.Count(call => call.AtMs < node.Uploads[0].AtMs - PromptMs));
    }

    [Fact]
    public void A_deadline_includes_more_ready_results_than_a_channel_carries_at_once()
    {
        var large = CoreNode.Result($$"""{"text":"{{new string('x', 4_000)}}"}""");
        var node = new TimedExecutors(OneModule(""" "batch": { "deadline": "900ms" } """), executors: 2, shards: 2) { Module = _ => (8, large) };
        node.Produce(0, stations: 400);
        node.Run(1_200);

        node.Uploads.Sum(upload => upload.Results).ShouldBeGreaterThanOrEqualTo(node.Returns.Count(call => call.AtMs < 900));
    }

    [Fact]
    public void A_window_that_has_closed_by_idleness_gets_its_last_outcome_promptly()
    {
        var node = new TimedExecutors(OneModule(""" "batch": { "kind": "window", "length": "1h" } """)) { Module = _ => (310, Result) };
        node.Produce(0, stations: 20);
        node.Run(8_000);

        node.Uploads.ShouldHaveSingleItem().AtMs.ShouldBeInRange(6_200, 6_200 + PromptMs);
    }

    [Fact]
    public void A_batch_that_needs_a_share_of_its_stations_ends_at_most_a_quarter_later()
    {
        var node = RunBatch("""{ "completeAt": 0.05 }""");

        node.Uploads[0].AtMs.ShouldBeInRange(500, 625 + PromptMs);
        node.Commits.Count.ShouldBeLessThan(60);
    }

    [Fact]
    public void The_outcomes_of_an_open_window_wait_until_it_can_close()
    {
        var node = new TimedExecutors(OneModule(""" "batch": { "kind": "window", "length": "5s", "lateness": "0s" } """)) { Module = _ => (30, Result) };
        for (var record = 0; record < 240; record++) node.Produce(record * 50, stations: 1, first: record);
        node.Run(12_000);

        node.Uploads.Count.ShouldBe(2);
        node.Uploads.ShouldAllBe(upload => (CoreNode.StartMs + upload.AtMs) % 5_000 <= PromptMs);
        node.Commits.Count.ShouldBeLessThan(25);
    }

    [Theory]
    [InlineData(40_000, 16 << 20)]
    [InlineData(300_000, 16 << 20)]
    [InlineData(1_000, 10_000)]
    public void A_sender_that_is_short_of_space_gets_prompt_acknowledgements(int resultBytes, int outboxBytes)
    {
        var (calls, large) = (0, CoreNode.Result($$"""{"text":"{{new string('x', resultBytes)}}"}"""));
        var node = new TimedExecutors(OneModule(), executors: 2, shards: 2, settings => settings with { OutboxBytesMax = outboxBytes })
        {
            Module = _ => (5, calls++ % 3 == 0 ? Result : large),
        };
        node.Produce(0, stations: 30);
        node.Run(1_000);

        node.Uploads.ShouldHaveSingleItem().AtMs.ShouldBeLessThan(400);
    }

    [Fact]
    public void A_sender_of_an_earlier_release_gets_prompt_acknowledgements()
    {
        static int CommitsWith(bool isEarlier)
        {
            var node = new TimedExecutors(OneModule(), executors: 8) { Module = _ => (50, Result), OnEntry = entry => entry.AckMayLinger &= !isEarlier };
            node.Produce(0, stations: 40);
            node.Run(900);
            return node.Commits.Count;
        }

        CommitsWith(isEarlier: true).ShouldBeGreaterThan(CommitsWith(isEarlier: false));
    }

    private static TimedExecutors RunBatch(string batch)
    {
        var node = new TimedExecutors(OneModule($"\"batch\": {batch}")) { Module = _ => (25, Result) };
        node.Produce(0, stations: 400);
        node.Run(12_000);
        return node;
    }
}
