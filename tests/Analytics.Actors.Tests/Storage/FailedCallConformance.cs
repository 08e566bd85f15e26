using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Tests.Storage;

// Conformance tests for the dead letters of module calls.
public abstract partial class CheckpointStoreConformance
{
    private static readonly DeadLetterFilter OpenOnes = new(State: DeadLetterState.Open);

    [Fact]
    public async Task The_budget_of_a_module_counts_the_open_calls_that_it_drops_and_evicts_nothing_else()
    {
        var epoch = (await TakeOver(Zero)).Epoch.Value;
        var limits = new DeadLetterExpiry(2, long.MinValue, 100, CallBytes: 3 * CallDetails.CostOf(NewCall(Zero, 1)));
        await Commit(Checkpoint(Zero, epoch, 1) with { DeadLettersAdded = [NewDeadLetter(Zero, 1, 1), NewCall(Zero, 2, "other"), NewCall(Zero, 3)] });
        await Commit(Checkpoint(Zero, epoch, 2) with { DeadLettersChanged = [new(3, DeadLetterState.Replayed, "anna", 1)] });
        for (var number = 3; number < 7; number++)
        {
            var calls = Enumerable.Range(10 * number, number - 2).Select(id => NewCall(Zero, id));
            await Commit(Checkpoint(Zero, epoch, number) with { DeadLettersAdded = [.. calls], DeadLettersExpired = limits });
        }

        // A replay of call 60 was running when its row became the counter.
        await Commit(Checkpoint(Zero, epoch, 7) with
        {
            DeadLettersAdded = [NewDeadLetter(Zero, 99, 1)], DeadLettersChanged = [new(60, DeadLetterState.Replayed, "anna", 1)], DeadLettersExpired = limits,
        });
        (await Ids(Zero, DeadLetterFilter.All, 0, 99)).ShouldBe(["0-1", "0-2", "0-60", "0-61", "0-62", "0-63", "0-99"]);
        (await Groups(byError: false)).ShouldBe(["0-60 calls-dropped 7 0 30-60", "0-63 call-failed 3 3 61-63", "0-2 call-failed 1 1 2-2"]);
        await Commit(Checkpoint(Zero, epoch, 8) with { DeadLettersExpired = new DeadLetterExpiry(2, 63, 0) });
        (await Ids(Zero, DeadLetterFilter.All, 0, 99)).ShouldBe(["0-1", "0-63", "0-99"]);
    }

    [Fact]
    public async Task A_shard_closes_updates_supersedes_and_forgets_the_calls_of_other_shards()
    {
        var (zero, one) = (await TakeOver(Zero), await TakeOver(One));
        await Commit(Checkpoint(One, one.Epoch.Value, 1) with { DeadLettersAdded = [.. Enumerable.Range(1, 5).Select(number => NewCall(One, number))] });
        await Commit(Checkpoint(Zero, zero.Epoch.Value, 1) with
        {
            DeadLettersChanged = [new(1, DeadLetterState.Replayed, "anna", 1) { FormerShard = One, Output = [7] }],
            FailedCallsChanged =
            [
                new CallFailedAgain(new(One, 2), "S2", "other\0error", "v2"), new CallsForgotten("S3"),
                new CallsSuperseded("S4", "m", new("A:1", 1), 10, new(Zero, 0), 4), new CallsSuperseded("S5", "m", new("A:1", 1), 10, new(One, 4), 99),
            ],
        });

        await RestartAsync();
        var found = await Store.FindDeadLettersAsync([.. Enumerable.Range(1, 5).Reverse().Select(number => new DeadLetterId(One, number))], true, default);
        found.Select(row => $"{row.Id} {row.State} {row.DeadLetter.Call!.Version} {row.DeadLetter.Call.Windows.Count} {row.DeadLetter.Call.Output.Length}")
            .ShouldBe(["1-5 Open v1 3 0", "1-4 Open v1 2 0", "1-2 Open v2 3 0", "1-1 Replayed v1 3 1"]);
        found[1].DeadLetter.Call!.Windows.ShouldBe(["AA:1", "A:10"]);
        found[0].DeadLetter.Call!.Causes.ShouldBe([new(Zero, 8), new(One, 9)]);
        (await Groups(byError: true)).ShouldBe(["1-5 call-failed 2 2 4-5", "1-2 call-failed 1 1 2-2"]);
        var first = (await Store.ListFailedCallsAsync("m", null, 1, default)).Single();
        (await Store.ListFailedCallsAsync("m", first.DeadLetter, 9, default)).Prepend(first).Select(row => row.Id.Number).ShouldBe([2, 4, 5]);
        (await List(OpenOnes with { OmitsCalls = true }, null, 9)).ShouldBeEmpty();
    }

    internal static DeadLetter NewCall(ShardId shard, long number, string module = "m") =>
        DeadLetter.Of(new("METERS", 0, 0), 1, 0, $"S{number}", new Rejection(DeadLetter.CallFailed, $"row {number:00}"), new byte[100], number) with
        {
            Id = new DeadLetterId(shard, number), RecordTimestampMs = number,
            Call = new CallDetails(module, "B\0", "v1", number) { Causes = [new(Zero, 8), new(One, 9)], Windows = ["AA:1", "A:1", "A:10"], WindowMs = 10 },
        };

    private async Task<IEnumerable<string>> Groups(bool byError) => (await Store.GroupFailedCallsAsync(OpenOnes, byError, 9, default))
        .Select(group => $"{group.Example.Id} {group.Example.Reason.Code} {group.Calls} {group.Stations} {group.FromMs}-{group.ToMs}");
}
