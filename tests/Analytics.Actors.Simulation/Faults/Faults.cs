namespace Analytics.Actors.Simulation;

/// <summary>The fault settings of a run, drawn from the seed. Probabilities apply per operation, and periods are mean times between faults.</summary>
internal sealed record Faults
{
    // Process faults.
    public double CrashAtEffect { get; init; }

    /// <summary>The probability that a step of a shard throws an exception.</summary>
    public double ShardFails { get; init; }
    public int FreezeEveryMs { get; init; }

    /// <summary>The period at which one executor stalls while the other executors of its process continue.</summary>
    public int StallEveryMs { get; init; }
    public int ClockJumpEveryMs { get; init; }
    public int ClockSkewMs { get; init; }

    // Faults of the log and of the connection to it.
    public int CutLogEveryMs { get; init; }

    /// <summary>The period of outages in which no broker responds for longer than a station may be silent.</summary>
    public int LogDownEveryMs { get; init; }
    public double SendTwice { get; init; }
    public double SendResponseLost { get; init; }
    public double SendLate { get; init; }
    public double SendLost { get; init; }
    public int ProducerRestartEveryMs { get; init; }

    /// <summary>The probability that a partition temporarily rejects a batch although it accepted the previous one.</summary>
    public double BrokerBusy { get; init; }

    /// <summary>The period at which another producer keeps a transaction open on an output partition.</summary>
    public int ForeignTransactionEveryMs { get; init; }

    /// <summary>The share of outputs that their topic rejects permanently.</summary>
    public double OutputsRefused { get; init; }

    /// <summary>The period of retention deletions, which can also remove unread records.</summary>
    public int TrimEveryMs { get; init; }

    /// <summary>The period at which a source topic is deleted and re-created.</summary>
    public int RecreateEveryMs { get; init; }

    // Faults of the store and of the connection to it.
    public int CutStoreEveryMs { get; init; }
    public int StoreDownEveryMs { get; init; }
    public bool RestoresBackup { get; init; }
    public double CommitFails { get; init; }
    public double CommitResponseLost { get; init; }
    public double CommitLandsLate { get; init; }
    public double CommitSlow { get; init; }
    public double TakeOverFails { get; init; }

    /// <summary>The probability that fetched records arrive late, after records that were fetched later.</summary>
    public double RunLate { get; init; }

    // Faults of messages between shards.
    public double MessageLost { get; init; }
    public double MessageTwice { get; init; }
    public double MessageLate { get; init; }

    /// <summary>The period at which a node can no longer fetch, but stays in the cluster.</summary>
    public int CutFetchEveryMs { get; init; }

    /// <summary>The period at which a new configuration version is applied.</summary>
    public int ApplyEveryMs { get; init; }
    public double LoadSlow { get; init; }

    // Module faults.
    public double CallFails { get; init; }
    public double CallLate { get; init; }
    public double CallHangs { get; init; }
    public double CallSlow { get; init; }
    public double CallReturnsNothing { get; init; }

    // Operator commands that pause, resume and forget stations.
    public int CommandEveryMs { get; init; }

    // Shard ownership changes.
    public int RebalanceEveryMs { get; init; }
    public double LoseSilently { get; init; }

    public static readonly Faults None = new();

    public static Faults Draw(Random random)
    {
        double Rate(double most) => random.Next(3) == 0 ? 0 : random.NextDouble() * most;
        int Every(int one, int fromMs, int toMs) => random.Next(one) == 0 ? random.Next(fromMs, toMs) : 0;
        var drawn = new Faults
        {
            CrashAtEffect = Rate(0.002),
            FreezeEveryMs = Every(3, 2_000, 10_000),
            ClockJumpEveryMs = Every(4, 2_000, 10_000),
            ClockSkewMs = random.Next(3) == 0 ? random.Next(1, 3_000) : 0,
            CutLogEveryMs = Every(3, 2_000, 10_000),
            SendTwice = Rate(0.1),
            SendResponseLost = Rate(0.1),
            SendLate = Rate(0.05),
            SendLost = Rate(0.05),
            ProducerRestartEveryMs = Every(4, 1_000, 8_000),
            TrimEveryMs = Every(6, 3_000, 10_000),
            RecreateEveryMs = Every(5, 4_000, 12_000),
            CutStoreEveryMs = Every(3, 2_000, 10_000),
            StoreDownEveryMs = Every(4, 3_000, 12_000),
            RestoresBackup = random.Next(8) == 0,
            CommitFails = Rate(0.05),
            CommitResponseLost = Rate(0.05),
            CommitLandsLate = Rate(0.03),
            CommitSlow = Rate(0.03),
            TakeOverFails = Rate(0.2),
            LoadSlow = Rate(0.05),
            CallFails = Rate(0.05),
            CallLate = Rate(0.02),
            CallHangs = Rate(0.01),
            CallSlow = Rate(0.05),
            CallReturnsNothing = Rate(0.05),
            CommandEveryMs = Every(2, 300, 3_000),
            RebalanceEveryMs = random.Next(2) == 0 ? 0 : random.Next(500, 4_000),
            LoseSilently = random.NextDouble(),
            RunLate = Rate(0.05),
            ApplyEveryMs = Every(2, 1_000, 10_000),
            BrokerBusy = Rate(0.1),
            OutputsRefused = Rate(0.05),
            MessageLost = Rate(0.1),
            MessageTwice = Rate(0.1),
            MessageLate = Rate(0.1),
            LogDownEveryMs = Every(8, 2_000, 6_000),
            StallEveryMs = Every(3, 1_000, 8_000),
            CutFetchEveryMs = Every(6, 2_000, 8_000),
        };
        if (drawn.CrashAtEffect > 0.001) drawn = drawn with { ShardFails = 10 * drawn.CrashAtEffect };
        // Also test broker outages without other faults. If nodes crash during an outage, no node takes over their shards, which hides the outage's
        // effect on a healthy cluster.
        if (drawn.LogDownEveryMs > 0 && random.Next(2) == 0) return None with { LogDownEveryMs = drawn.LogDownEveryMs };
        // Two known design limits rule out these faults between a backup and its restore. A re-created topic can get an incarnation that the lost
        // history has already used. A configuration version applied in between has records in the logs but is missing from the store.
        return drawn.RestoresBackup ? drawn with { RecreateEveryMs = 0, ApplyEveryMs = 0 } : drawn;
    }
}
