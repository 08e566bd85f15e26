namespace Analytics.Actors.Simulation;

/// <summary>The ways in which a <see cref="TransactionHost"/> can break the protocol.</summary>
internal enum TransactionBug
{
    None, NoFence, NoTail, TailBeforeFence, ClaimBeforeFence, NoClaim, TailBesideTransaction, NoNewClaim, ErrorIsAbort, ErrorIsCommit,
    UncommittedTail, AcknowledgeOnDelivery, StopAtEndOfPartition, CommitPastRefusal, IgnoreStore, EarlyTimestamp, ClaimWithReplacedWriter,
}

/// <summary>Planted bugs that repeat or lose an output although the nodes use transactions.</summary>
internal static class TransactionBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        Of("no-fence", "a new owner fences the previous writer", TransactionBug.NoFence),
        Of("claim-with-replaced-writer", "a claim names the id that replaces a stuck one", TransactionBug.ClaimWithReplacedWriter),
        Of("no-tail", "entries in doubt are searched before they are sent", TransactionBug.NoTail),
        Of("tail-before-fence", "the search follows the fence", TransactionBug.TailBeforeFence),
        Of("claim-before-fence", "the checkpoint names the previous writer until it is fenced", TransactionBug.ClaimBeforeFence),
        Of("no-claim", "a checkpoint names the writer before it sends", TransactionBug.NoClaim),
        Of("beside-transaction", "the search waits for the process's own transaction", TransactionBug.TailBesideTransaction),
        Of("no-new-claim", "a new producer claims every shard again", TransactionBug.NoNewClaim),
        Of("error-is-abort", "a failed commit may have committed", TransactionBug.ErrorIsAbort),
        Of("error-is-commit", "a failed commit may have aborted", TransactionBug.ErrorIsCommit),
        Of("uncommitted-tail", "the search reads only committed records", TransactionBug.UncommittedTail),
        Of("ack-on-delivery", "only the commit acknowledges an entry", TransactionBug.AcknowledgeOnDelivery),
        Of("stop-at-eof", "the search waits for the open transactions of other producers", TransactionBug.StopAtEndOfPartition),
        Of("commit-past-refusal", "a transaction with a rejected record does not commit", TransactionBug.CommitPastRefusal),
        Of("ignore-store", "the search compares the store id too", TransactionBug.IgnoreStore),
        Of("early-timestamp", "no record is older than its entry", TransactionBug.EarlyTimestamp),
        () => Of("pass-refused", "later entries wait for the dead letter of a rejected one",
            TransactionBug.None)() with { SendsAfterRefused = true },
    ];

    private static Func<PlantedBug> Of(string name, string rule, TransactionBug bug) =>
        () => new PlantedBug(name, $"one-writer: {rule}") { Transactions = bug, Workload = WorkloadKind.Transactions };
}
