using Analytics.Actors.Core;
using Analytics.Actors.Node.Hosting.Loop;

namespace Analytics.Actors.Tests.Node.Hosting.Loop;

/// <summary>Tests which executor receives a shard and its late messages.</summary>
public class ShardPlacementTests
{
    private readonly ShardPlacement placement = new(16, 4);

    [Fact]
    public void Any_subset_of_the_shards_is_spread_evenly()
    {
        Run(0, 4, 8, 12);
        placement.Loads().ShouldBe([1, 1, 1, 1]);
    }

    [Fact]
    public void A_shard_that_is_assigned_again_during_its_release_stays_on_its_executor()
    {
        Run(0, 1, 2);
        Leave(0);
        var shard = new ShardId(2);
        placement.Unassign(shard).ShouldBe(2);
        placement.Assign(shard).ShouldBe(2);

        // The release ends while the new assignment is still in the mailbox.
        placement.Vacate(shard, 2).ShouldBeFalse();
        placement.Assign(shard).ShouldBe(2);
    }

    [Fact]
    public void Late_messages_go_to_the_last_executor_until_the_shard_is_placed_again()
    {
        Run(0, 1, 2);
        Leave(0, 2);
        placement.ExecutorOf(new ShardId(2)).ShouldBe(2);
        Run(2);
        placement.ExecutorOf(new ShardId(2)).ShouldBe(0);

        placement.Vacate(new ShardId(2), 2).ShouldBeFalse();
        Run(3, 4);
        placement.Assign(new ShardId(2)).ShouldBe(0, "a late report of the previous executor does not free the shard");
    }

    [Fact]
    public void A_shard_that_does_not_exist_is_not_running()
    {
        placement.Runs(new ShardId(16)).ShouldBeFalse();
        placement.ExecutorOf(new ShardId(-1)).ShouldBe(0);
    }

    [Fact]
    public void A_move_ends_if_the_cluster_revokes_the_shard()
    {
        Run(0, 1, 2, 3, 4);
        Leave(1);
        var moving = placement.PlanMoves().ShouldHaveSingleItem();
        placement.PlanMoves().ShouldBeEmpty();
        placement.Unassign(moving);
        placement.Vacate(moving, 0).ShouldBeFalse();
    }

    [Fact]
    public void No_shard_moves_while_every_executor_has_one()
    {
        Run([.. Enumerable.Range(0, 16)]);
        Leave([.. Enumerable.Range(0, 16).Where(shard => placement.ExecutorOf(new ShardId(shard)) == 1).Skip(1)]);
        placement.PlanMoves().ShouldBeEmpty();
    }

    [Fact]
    public void The_planned_moves_leave_no_executor_idle_after_any_shards_have_left()
    {
        var random = new Random(7);
        for (var round = 0; round < 200; round++)
        {
            var all = Enumerable.Range(0, 16).ToArray();
            random.Shuffle(all);
            Run(all);
            var leaving = random.Next(16);
            random.Shuffle(all);
            Leave(all[..leaving]);
            var wasUneven = placement.IsUneven;
            var moves = placement.PlanMoves();
            (moves.Count > 0).ShouldBe(wasUneven);
            foreach (var shard in moves)
            {
                placement.Vacate(shard, placement.ExecutorOf(shard)).ShouldBeTrue();
                Run(shard.Value);
            }

            placement.IsUneven.ShouldBeFalse();
            placement.Loads().Sum().ShouldBe(16 - leaving);
            Leave(all[leaving..]);
        }
    }

    private void Run(params int[] shards)
    {
        foreach (var shard in shards.Select(number => new ShardId(number)))
        {
            placement.Assign(shard);
            placement.AssignmentHandled(shard);
            placement.SetRunning(shard, true);
        }
    }

    private void Leave(params int[] shards)
    {
        foreach (var shard in shards.Select(number => new ShardId(number)))
        {
            placement.SetRunning(shard, false);
            placement.Vacate(shard, placement.Unassign(shard)).ShouldBeFalse();
        }
    }
}
