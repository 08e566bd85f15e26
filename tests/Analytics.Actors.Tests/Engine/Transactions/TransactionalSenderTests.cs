using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Transactions;

namespace Analytics.Actors.Tests.Engine.Transactions;

/// <summary>Tests the steps and reports of exactly-once output. The simulator tests its safety under faults.</summary>
public class TransactionalSenderTests
{
    private static readonly TopicPartition First = new("FIRST", 0), Second = new("SECOND", 3);
    private static readonly ShardId Shard = new(0);
    private static readonly Epoch Epoch = new(1);

    private readonly TransactionalSender sender = new("g.outputs.new");
    private readonly List<NodeMessage> messages = [];
    private long nowMs;

    [Fact]
    public void A_takeover_fences_claims_and_searches_before_it_sends_what_the_partition_lacks()
    {
        sender.Handle(new OpenOutputs(Shard, Epoch, "g.outputs.old", [Entry(First, 0), Entry(First, 1)]));
        Run<InitializeProducer>();
        Run<FenceWriter>().Writer.ShouldBe("g.outputs.old");
        messages.ShouldBeEmpty();
        sender.Next(nowMs, messages).ShouldBeNull("the claim has not committed");

        Run<ReadTails>(StepOutcome.Success with { Tails = [new TailResult(new HashSet<string> { "s.0.0.0" }, null)] });
        messages.ShouldBe([new OutputsSent(Shard, Epoch, First, 0)]);
        Run<RunTransaction>().Entries.ShouldHaveSingleItem().Sequence.ShouldBe(1);
    }

    [Fact]
    public void A_shard_without_pending_outputs_needs_no_fence_and_no_search()
    {
        Open(Entry(First, 0), Entry(Second, 0));
        Run<RunTransaction>().Entries.Count.ShouldBe(2);
        sender.NextDueMs.ShouldBeNull();
    }

    [Fact]
    public void A_transaction_that_cannot_end_holds_only_its_failing_partition()
    {
        Open(Entry(First, 0), Entry(Second, 0));
        Run<RunTransaction>(new StepOutcome("failed") { Deliveries = [(SendStatus.Interrupted, "replicas"), (SendStatus.Acknowledged, null)] });
        Run<InitializeProducer>(new StepOutcome("cannot end") { IsWriterStuck = true }).Writer.ShouldBe("g.outputs.new");
        Run<InitializeProducer>().Writer.ShouldBe("g.outputs.new_1");
        Run<ReadTails>(StepOutcome.Success with { Tails = [new(new HashSet<string>(), "replicas"), new(new HashSet<string>(), null)] });

        Run<RunTransaction>().Entries.ShouldHaveSingleItem().Destination.ShouldBe(Second);
        sender.Blocked.Keys.ShouldBe([First]);
    }

    [Fact]
    public void Only_a_repeated_failure_to_initialize_is_reported()
    {
        Run<InitializeProducer>(new StepOutcome("denied"));
        sender.Failure.ShouldBeNull();
        Run<InitializeProducer>(new StepOutcome("denied"));
        sender.Failure.ShouldBe(("denied", 0));
        sender.Next(nowMs, messages).ShouldBeNull("the next attempt waits");

        nowMs = sender.NextDueMs!.Value;
        Run<InitializeProducer>();
        sender.Failure.ShouldBeNull();
    }

    [Fact]
    public void A_partition_that_keeps_failing_is_reported_and_holds_only_its_own_entries()
    {
        Open(Entry(First, 0));
        for (var attempt = 0; attempt < 2; attempt++)
        {
            if (attempt > 0) Run<ReadTails>(StepOutcome.Success with { Tails = [new TailResult(new HashSet<string>(), null)] });
            Run<RunTransaction>(new StepOutcome("failed") { Deliveries = [(SendStatus.Interrupted, "denied")] });
            Run<InitializeProducer>();
        }

        sender.Blocked.ShouldBe(new Dictionary<TopicPartition, string> { [First] = "denied" });
        sender.Handle(new SendOutputs(Shard, Epoch, [Entry(Second, 0)]));
        Run<RunTransaction>().Entries.ShouldHaveSingleItem().Destination.ShouldBe(Second);
    }

    [Fact]
    public void A_failing_partition_is_a_failure_of_the_node_until_something_commits()
    {
        sender.Handle(new OpenOutputs(Shard, Epoch, "", [Entry(First, 0)]));
        Run<InitializeProducer>();
        for (var attempt = 0; attempt < 2; attempt++) Run<ReadTails>(new StepOutcome("no leader"));
        sender.Failure.ShouldBe(("FIRST[0]: no leader", 0));

        sender.Handle(new SendOutputs(Shard, Epoch, [Entry(Second, 0)]));
        Run<RunTransaction>();
        sender.Failure.ShouldBeNull();
    }

    [Theory]
    [InlineData(10, 0)]
    [InlineData(300, 20)]
    [InlineData(9_000, 150)]
    public void A_large_transaction_is_followed_by_a_pause(int entries, long pauseMs)
    {
        Open([.. Enumerable.Range(0, entries).Select(sequence => Entry(First, sequence))]);
        Run<RunTransaction>();
        sender.Handle(new SendOutputs(Shard, Epoch, [Entry(Second, 0)]));
        sender.NextDueMs.ShouldBe(pauseMs);
        (sender.Next(nowMs, messages) is null).ShouldBe(pauseMs > 0);
    }

    private static OutboxEntry Entry(TopicPartition destination, long sequence) =>
        new(destination, sequence, null, [1], [KeyValuePair.Create(Header.Origin, $"s.0.{destination.Partition}.{sequence}")], 1_000);

    private void Open(params OutboxEntry[] entries)
    {
        sender.Handle(new OpenOutputs(Shard, Epoch, "g.outputs.old", []));
        sender.Handle(new SendOutputs(Shard, Epoch, entries));
        Run<InitializeProducer>();
    }

    // Confirms the requested claims if no step is due without them.
    private T Run<T>(StepOutcome? outcome = null)
    {
        var step = sender.Next(nowMs, messages);
        if (step is null)
        {
            foreach (var claim in messages.OfType<ClaimRequested>())
                sender.Handle(new ConfirmClaim(claim.Shard, claim.Epoch, claim.Generation));
            messages.Clear();
            step = sender.Next(nowMs, messages);
        }

        var typed = step.ShouldBeOfType<T>();
        sender.Complete(outcome ?? StepOutcome.Success, nowMs, messages);
        return typed;
    }
}
