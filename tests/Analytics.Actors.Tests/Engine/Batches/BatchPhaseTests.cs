using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Tests.Engine.Batches;

/// <summary>Tests the states of a batch, and that a violated invariant throws.</summary>
public class BatchPhaseTests
{
    private const long NowMs = CoreNode.StartMs;

    private readonly Batch batch = new(new PendingBatch("T:0:7", new SourcePartition("T", 0, 0), 7), "m");

    [Fact]
    public void The_manifest_drops_the_early_outcomes_of_other_stations()
    {
        Accept("A");
        Accept("other");
        (batch.Phase, batch.Members.Awaited, batch.Members.Unsettled).ShouldBe((BatchPhase.Held, 0, 2));

        batch.Open(["A", "B"], new BatchConfiguration(), NowMs);

        (batch.Phase, batch.Members.Awaited, batch.Members.Unsettled).ShouldBe((BatchPhase.Open, 1, 1));
    }

    [Fact]
    public void A_batch_opens_once_and_is_removed_once()
    {
        batch.Open(["A"], new BatchConfiguration(), NowMs);
        Should.Throw<InvalidOperationException>(() => batch.Open(["A"], new BatchConfiguration(), NowMs)).Message.ShouldContain("from Open to Open");

        batch.Remove();

        batch.DueMs.ShouldBeNull();
        Should.Throw<InvalidOperationException>(batch.Remove).Message.ShouldContain("from Removed to Removed");
    }

    [Fact]
    public void A_member_that_changes_behind_its_counters_is_detected()
    {
        batch.Open(["A"], new BatchConfiguration(), NowMs);
        Accept("A");
        batch.Members.All[0].Reported = 0;

        Should.Throw<InvalidOperationException>(() => Accept("A")).Message.ShouldContain("Awaited >= 0");
    }

    [Fact]
    public void A_delta_row_without_its_base_row_is_detected()
    {
        var delta = new EntityState(EntityKind.Batch, BatchRows.DeltaKey(batch.Key, 0), new BatchStateWriter().Write(batch, []));
        Should.Throw<InvalidOperationException>(() => BatchRows.Load([delta])).Message.ShouldContain("deltasWithoutBase");
    }

    private void Accept(string station) =>
        batch.Accept(new BatchOutcome { Outcome = Outcome.Nothing }, new StationOutcome(station, default, 0), NowMs).ShouldBeTrue();
}
