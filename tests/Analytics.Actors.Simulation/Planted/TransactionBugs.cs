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
        Of("tail-before-fence", "the search follows the fence", TransactionBug.TailBeforeFence)
            .Favoring(faults => LateCommits(faults) with { SendLate = 0.1 }, scenario => scenario with { Nodes = 3, Records = 150 }),
        Of("claim-before-fence", "the checkpoint names the previous writer until it is fenced", TransactionBug.ClaimBeforeFence).Favoring(LateCommits),
        Of("no-claim", "a checkpoint names the writer before it sends", TransactionBug.NoClaim),
        Of("beside-transaction", "the search waits for the process's own transaction", TransactionBug.TailBesideTransaction)
            .Favoring(_ => Faults.None with { CommitResponseLost = 0.2, SendLate = 0.3 }),
        Of("no-new-claim", "a new producer claims every shard again", TransactionBug.NoNewClaim),
        Of("error-is-abort", "a failed commit may have committed", TransactionBug.ErrorIsAbort),
        Of("error-is-commit", "a failed commit may have aborted", TransactionBug.ErrorIsCommit),
        Of("uncommitted-tail", "the search reads only committed records", TransactionBug.UncommittedTail),
        Of("ack-on-delivery", "only the commit acknowledges an entry", TransactionBug.AcknowledgeOnDelivery),
        Of("stop-at-eof", "the search waits for the open transactions of other producers", TransactionBug.StopAtEndOfPartition),
        Of("commit-past-refusal", "a transaction with a rejected record does not commit", TransactionBug.CommitPastRefusal),
        Of("ignore-store", "the search compares the store id too", TransactionBug.IgnoreStore)
            .Favoring(_ => Faults.None with { RestoresBackup = true, SendLost = 0.5, RebalanceEveryMs = 500, LoseSilently = 1 },
                scenario => scenario with { Nodes = 3, Records = 150 }),
        Of("early-timestamp", "no record is older than its entry", TransactionBug.EarlyTimestamp),
        () => Of("pass-refused", "later entries wait for the dead letter of a rejected one",
            TransactionBug.None)() with { SendsAfterRefused = true, FavorFaults = _ => Faults.None with { OutputsRefused = 0.2, CrashAtEffect = 0.002 } },
    ];

    // A previous owner often commits after its shard has moved.
    private static Faults LateCommits(Faults drawn) => Faults.None with { RebalanceEveryMs = 500, LoseSilently = 1, SendLate = 0.3 };

    private static Func<PlantedBug> Of(string name, string rule, TransactionBug bug) =>
        () => new PlantedBug(name, $"one-writer: {rule}") { Transactions = bug, Workload = WorkloadKind.Transactions };
}
