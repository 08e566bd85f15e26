using Analytics.Actors.Core;

namespace Analytics.Actors.Integration.Faults;

/// <summary>Tests how the fault tests derive a shard's moves from the audit. A commit records its release before its positions.</summary>
public class PausesTests
{
    private static readonly TopicPartition Feed = new("FEED", 0);

    [Fact]
    public void A_release_in_the_first_commit_of_an_owner_belongs_to_the_next_move()
    {
        var moves = MovesOf(Takeover("a"), Release(), Position(1), Takeover("b"), Position(2));

        moves.ShouldBe([("a", "b", true)]);
    }

    [Fact]
    public void A_release_does_not_hide_the_crash_of_the_previous_owner()
    {
        var moves = MovesOf(Takeover("a"), Position(1), Takeover("b"), Release(), Position(2), Takeover("c"), Position(3));

        moves.ShouldBe([("a", "b", false), ("b", "c", true)]);
    }

    [Fact]
    public void A_release_does_not_hide_the_crash_of_the_next_owner()
    {
        var moves = MovesOf(Takeover("a"), Position(1), Release(), Takeover("b"), Position(2), Takeover("c"), Position(3));

        moves.ShouldBe([("a", "b", true), ("b", "c", false)]);
    }

    private static List<(string From, string To, bool IsReleased)> MovesOf(params CommitAudit.ShardChange[] changes)
    {
        var pauses = new Pauses();
        pauses.Add(changes, [.. Enumerable.Range(0, 3).Select(offset => new Pauses.Waiting(Feed, offset, DateTime.UnixEpoch))]);
        return [.. pauses.Moves.Select(move => (move.From, move.To, move.IsReleased))];
    }

    private static CommitAudit.ShardChange Takeover(string owner) => new(0, DateTime.UnixEpoch, Feed, Next: null, owner, IsRelease: false);

    private static CommitAudit.ShardChange Release() => new(0, DateTime.UnixEpoch, Feed, Next: null, Owner: null, IsRelease: true);

    private static CommitAudit.ShardChange Position(long next) => new(0, DateTime.UnixEpoch, Feed, next, Owner: null, IsRelease: false);
}
