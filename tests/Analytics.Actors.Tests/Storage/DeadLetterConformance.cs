using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Tests.Storage;

// Conformance tests for dead letters.
public abstract partial class CheckpointStoreConformance
{
    [Fact]
    public async Task A_dead_letter_is_read_back_unchanged_and_a_list_omits_its_bytes()
    {
        var owner = await TakeOver(One);
        var deadLetter = NewDeadLetter(One, 3, timeMs: 1700000000123) with
        {
            Station = "站\u0000\U0001F50C", Reason = new Rejection("wrong-type", "a \"text\"\u0000, \u0001 no number"), Bytes = new byte[] { 0, 1, 255 },
            Length = 70_000,
            Checksum = uint.MaxValue, Offset = long.MaxValue, Index = int.MaxValue, Form = RejectedForm.Element, RecordTimestampMs = -5,
            ReplayOf = new DeadLetterId(Zero, 9),
        };
        var empty = NewDeadLetter(One, 4, timeMs: 5) with { Bytes = default, Length = 0, Station = "" };
        await Commit(Checkpoint(One, owner.Epoch.Value, 1) with { DeadLettersAdded = [deadLetter, empty] });

        await RestartAsync();
        var read = await Store.ReadDeadLettersAsync(One, DeadLetterFilter.All, 0, 10, default);
        read.Select(Print)
            .ShouldBe([Print(new StoredDeadLetter(deadLetter, DeadLetterState.Open, "", 0)), Print(new StoredDeadLetter(empty, DeadLetterState.Open, "", 0))]);
        Print((await Store.FindDeadLetterAsync(new DeadLetterId(One, 3), default))!).ShouldBe(Print(read[0]));
        (await Store.FindDeadLetterAsync(new DeadLetterId(One, 2), default)).ShouldBeNull();
        (await Store.FindDeadLetterAsync(new DeadLetterId(Zero, 3), default)).ShouldBeNull();
        var listed = await Store.ListDeadLettersAsync(DeadLetterFilter.All, null, 10, default);
        listed.Select(Print)
            .ShouldBe([Print(new StoredDeadLetter(deadLetter with { Bytes = default }, DeadLetterState.Open, "", 0)),
                Print(new StoredDeadLetter(empty, DeadLetterState.Open, "", 0))]);
    }

    [Fact]
    public async Task Dead_letters_are_paged_newest_first_and_read_by_number()
    {
        var epochs = new[] { await TakeOver(Zero), await TakeOver(One) };
        // The data covers two shards, equal timestamps and a timestamp that goes backwards.
        await Commit(
            Checkpoint(Zero, epochs[0].Epoch.Value,
                1) with { DeadLettersAdded = [NewDeadLetter(Zero, 1, 10), NewDeadLetter(Zero, 2, 30), NewDeadLetter(Zero, 10, 20)] },
            Checkpoint(One, epochs[1].Epoch.Value, 1) with { DeadLettersAdded = [NewDeadLetter(One, 1, 20), NewDeadLetter(One, 2, 40)] });
        string[] all = ["1-2", "0-2", "1-1", "0-10", "0-1"];
        (await List(DeadLetterFilter.All, null, 10)).ShouldBe(all);
        List<string> paged = [];
        for (DeadLetterId? after = null; await List(DeadLetterFilter.All, after, 2) is { Count: > 0 } page;)
        {
            paged.AddRange(page);
            DeadLetterId.TryParse(page[^1], out var last).ShouldBeTrue();
            after = last;
        }

        paged.ShouldBe(all);
        (await List(DeadLetterFilter.All, new DeadLetterId(Zero, 99), 10)).ShouldBeEmpty("nobody knows where that one stood");
        (await Ids(Zero, DeadLetterFilter.All, 0, 10)).ShouldBe(["0-1", "0-2", "0-10"]);
        (await Ids(Zero, DeadLetterFilter.All, 1, 1)).ShouldBe(["0-2"]);
    }

    [Fact]
    public async Task Dead_letter_filters_can_be_combined()
    {
        var owner = await TakeOver(Zero);
        await Commit(Checkpoint(Zero, owner.Epoch.Value, 1) with
        {
            DeadLettersAdded =
            [
                NewDeadLetter(Zero, 1, 10), NewDeadLetter(Zero, 2, 20) with { Station = "S2" },
                NewDeadLetter(Zero, 3, 30) with { Reason = new Rejection("no-id", "") },
                NewDeadLetter(Zero, 4, 40) with { Source = new SourcePartition("OTHER", 0, 0) }, NewDeadLetter(Zero, 5, 50),
            ],
            DeadLettersChanged = [new DeadLetterChange(5, DeadLetterState.Discarded, "anna", 60)],
        });
        async Task AssertMatches(DeadLetterFilter filter, params string[] ids)
        {
            (await List(filter, null, 10)).ShouldBe(ids);
            (await Ids(Zero, filter, 0, 10)).ShouldBe(ids.Reverse());
        }

        await AssertMatches(new DeadLetterFilter(Topic: "METERS"), "0-5", "0-3", "0-2", "0-1");
        await AssertMatches(new DeadLetterFilter(Reason: "no-id"), "0-3");
        await AssertMatches(new DeadLetterFilter(Station: "S2"), "0-2");
        await AssertMatches(new DeadLetterFilter(SinceMs: 20, UntilMs: 40), "0-3", "0-2");
        await AssertMatches(new DeadLetterFilter(State: DeadLetterState.Discarded), "0-5");
        await AssertMatches(new DeadLetterFilter(Topic: "METERS", Station: "S1", State: DeadLetterState.Open, SinceMs: 11), "0-3");
        await AssertMatches(new DeadLetterFilter(Topic: "METERS' OR 1=1 --"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_station_is_found_in_the_lists_of_several_stations(bool hasElements)
    {
        var owner = await TakeOver(Zero);
        await Commit(Checkpoint(Zero, owner.Epoch.Value, 1) with
        {
            DeadLettersAdded = [ListOf(1, "站\"1", "S2"), ListOf(2, "站\"10", "S2"), NewDeadLetter(Zero, 3, 30) with { Station = "站\"1" }],
        });

        (await List(new DeadLetterFilter(Station: "站\"1") { SearchesLists = true }, null, 10)).ShouldBe(["0-3", "0-1"]);
        (await List(new DeadLetterFilter(Station: "站\"1"), null, 10)).ShouldBe(["0-3"]);

        DeadLetter ListOf(long number, params string[] stations)
        {
            var list = NewDeadLetter(Zero, number, 10 * number) with { Station = "", Form = hasElements ? RejectedForm.Element : RejectedForm.Items };
            var entries = stations.Select(station => Encoding.UTF8.GetString(RejectedItems.EntryOf(list with { Station = station })));
            return list with { Bytes = Encoding.UTF8.GetBytes($"[{string.Join(',', entries)}]") };
        }
    }

    [Fact]
    public async Task A_dead_letter_change_records_user_and_time_and_skips_missing_dead_letters()
    {
        var owner = await TakeOver(Zero);
        await Commit(Checkpoint(Zero, owner.Epoch.Value, 1) with { DeadLettersAdded = [NewDeadLetter(Zero, 1, 10), NewDeadLetter(Zero, 2, 20)] });
        await Commit(Checkpoint(Zero, owner.Epoch.Value, 2) with
        {
            DeadLettersChanged = [new DeadLetterChange(1, DeadLetterState.Replayed, "bert", 99), new DeadLetterChange(77, DeadLetterState.Discarded, "bert", 99)],
        });
        var read = await Store.ReadDeadLettersAsync(Zero, DeadLetterFilter.All, 0, 10, default);
        read.Select(deadLetter => (deadLetter.Id.Number, deadLetter.State, deadLetter.ChangedBy, deadLetter.ChangedMs))
            .ShouldBe([(1, DeadLetterState.Replayed, "bert", 99), (2, DeadLetterState.Open, "", 0)]);
    }

    [Fact]
    public async Task A_fenced_checkpoint_neither_adds_nor_changes_dead_letters()
    {
        var old = await TakeOver(Zero);
        await Commit(Checkpoint(Zero, old.Epoch.Value, 1) with { DeadLettersAdded = [NewDeadLetter(Zero, 1, 10)] });
        await TakeOver(Zero);
        (await Commit(Checkpoint(Zero, old.Epoch.Value, 2) with
        {
            DeadLettersAdded = [NewDeadLetter(Zero, 2, 20)], DeadLettersChanged = [new DeadLetterChange(1, DeadLetterState.Replayed, "bert", 99)],
            DeadLettersExpired = new DeadLetterExpiry(0, 99, 9),
        })).ShouldBe([CheckpointOutcome.Fenced]);
        var only = (await Store.ReadDeadLettersAsync(Zero, DeadLetterFilter.All, 0, 10, default)).ShouldHaveSingleItem();
        only.State.ShouldBe(DeadLetterState.Open);
    }

    [Fact]
    public async Task A_duplicate_dead_letter_number_throws_and_rolls_back_the_whole_group()
    {
        var (zero, one) = (await TakeOver(Zero), await TakeOver(One));
        await Commit(Checkpoint(Zero, zero.Epoch.Value, 1) with { DeadLettersAdded = [NewDeadLetter(Zero, 1, 10)] });
        var failure = await Should.ThrowAsync<InvalidOperationException>(() => Commit(
            Checkpoint(One, one.Epoch.Value, 1) with { DeadLettersAdded = [NewDeadLetter(One, 1, 10)] },
            Checkpoint(Zero, zero.Epoch.Value, 2) with { DeadLettersAdded = [NewDeadLetter(Zero, 1, 20)] }));
        failure.Message.ShouldContain("0-1");
        (await List(DeadLetterFilter.All, null, 10)).ShouldBe(["0-1"]);
    }

    [Fact]
    public async Task Dead_letters_expire_per_shard_by_number_and_time_in_bounded_steps()
    {
        var (zero, one) = (await TakeOver(Zero), await TakeOver(One));
        await Commit(
            Checkpoint(Zero, zero.Epoch.Value,
                1) with { DeadLettersAdded = [.. Enumerable.Range(1, 9).Select(number => NewDeadLetter(Zero, number, number * 10))] },
            Checkpoint(One, one.Epoch.Value, 1) with { DeadLettersAdded = [NewDeadLetter(One, 1, 1)] });
        await Commit(Checkpoint(Zero, zero.Epoch.Value, 2) with { DeadLettersExpired = new DeadLetterExpiry(6, long.MinValue, 2) });
        (await Ids(Zero, DeadLetterFilter.All, 0, 10)).ShouldBe(["0-3", "0-4", "0-5", "0-6", "0-7", "0-8", "0-9"]);
        await Commit(Checkpoint(Zero, zero.Epoch.Value, 3) with { DeadLettersExpired = new DeadLetterExpiry(6, 70, 2) });
        (await Ids(Zero, DeadLetterFilter.All, 0, 10)).ShouldBe(["0-6", "0-7", "0-8", "0-9"]);
        // A dead letter that is already too old expires in the checkpoint that adds it.
        await Commit(Checkpoint(Zero, zero.Epoch.Value, 4) with { DeadLettersAdded = [NewDeadLetter(Zero, 10, 1)], DeadLettersExpired = new DeadLetterExpiry(10, 70, 9) });
        (await Ids(Zero, DeadLetterFilter.All, 0, 10)).ShouldBe(["0-7", "0-8", "0-9"]);
        (await Ids(One, DeadLetterFilter.All, 0, 10)).ShouldBe(["1-1"]);
    }

    [Fact]
    public async Task The_owner_is_the_last_node_that_took_over_the_shard()
    {
        (await Store.OwnerAsync(One, default)).ShouldBe(new ShardOwner("", new Epoch(0)));
        await Store.TakeOverAsync(One, "node-1", default);
        var second = await Store.TakeOverAsync(One, "node-2", default);
        (await Store.OwnerAsync(One, default)).ShouldBe(new ShardOwner("node-2", second.Epoch));
        (await Store.OwnerAsync(Zero, default)).Name.ShouldBeEmpty();
    }

    private static DeadLetter NewDeadLetter(ShardId shard, long number, long timeMs) =>
        DeadLetter.Of(new SourcePartition("METERS", 1, 2), 7, 3, "S1", new Rejection("wrong-type", "why"), Encoding.UTF8.GetBytes($"{number}"), timeMs) with
        {
            Id = new DeadLetterId(shard, number), Form = RejectedForm.Item, RecordTimestampMs = 6,
        };

    private async Task<IReadOnlyList<string>> List(DeadLetterFilter filter, DeadLetterId? after, int limit) =>
        [.. (await Store.ListDeadLettersAsync(filter, after, limit, default)).Select(deadLetter => deadLetter.Id.ToString())];

    private async Task<IReadOnlyList<string>> Ids(ShardId shard, DeadLetterFilter filter, long above, int limit) =>
        [.. (await Store.ReadDeadLettersAsync(shard, filter, above, limit, default)).Select(deadLetter => deadLetter.Id.ToString())];

    // A record compares memory by reference, so the bytes are printed separately.
    private static string Print(StoredDeadLetter stored) =>
        $"{stored with { DeadLetter = stored.DeadLetter with { Bytes = default } }} {Convert.ToHexString(stored.DeadLetter.Bytes.Span)}";
}
