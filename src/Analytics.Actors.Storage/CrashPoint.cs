using System.Diagnostics;
using System.Globalization;

namespace Analytics.Actors.Storage;

/// <summary>
/// Named fault-injection points at which a node kills itself, as with SIGKILL, to test that no crash loses or duplicates data. The points do nothing
/// unless <see cref="Arm"/> was called with the value of <see cref="Variable"/>. The process then ends when it reaches the named point for the given
/// number of times. The class lives in this project because both the stores and the node host contain crash points.
/// </summary>
internal static class CrashPoint
{
    /// <summary>The environment variable. Its value is NAME or NAME:COUNT, to crash when the point is reached for the COUNT-th time.</summary>
    public const string Variable = "ANALYTICS_CRASH_AT";

    /// <summary>A group commit is planned, but its transaction has not started.</summary>
    public const string CheckpointBeforeTransaction = "checkpoint.before-transaction";
    /// <summary>The transaction has passed the fences, but has written no other row.</summary>
    public const string CheckpointAfterFence = "checkpoint.after-fence";
    /// <summary>All rows are written or queued, but COMMIT has not been sent.</summary>
    public const string CheckpointBeforeCommit = "checkpoint.before-commit";
    /// <summary>The transaction has committed, but the node does not know it yet.</summary>
    public const string CheckpointAfterCommit = "checkpoint.after-commit";

    /// <summary>An outbox entry's checkpoint has committed, but the entry has not been sent.</summary>
    public const string OutboxBeforeSend = "outbox.before-send";
    /// <summary>The broker has received an entry, but its acknowledgement has not been handled.</summary>
    public const string OutboxSent = "outbox.sent";
    /// <summary>Acknowledgements have arrived, but the checkpoint that removes their entries has not started.</summary>
    public const string OutboxBeforeRemoval = "outbox.before-removal";

    /// <summary>With exactly-once output, the previous writer is fenced, but the checkpoint still names it.</summary>
    public const string TransactionAfterFence = "transaction.after-fence";
    /// <summary>A checkpoint names this process as the writer, but the entries in doubt have not been searched.</summary>
    public const string TransactionAfterClaim = "transaction.after-claim";
    /// <summary>The entries in doubt have been searched, but none has been acknowledged or sent.</summary>
    public const string TransactionAfterTail = "transaction.after-tail";
    /// <summary>A Kafka transaction has committed, but its entries have not been acknowledged.</summary>
    public const string TransactionAfterCommit = "transaction.after-commit";

    /// <summary>Shards were revoked, but their last checkpoint has not started.</summary>
    public const string HandoverBeforeLastCheckpoint = "handover.before-last-checkpoint";
    /// <summary>The last checkpoint has committed, but the group does not know that the shard is released.</summary>
    public const string HandoverBeforeRelease = "handover.before-release";

    /// <summary>A takeover has raised the epoch, but has read nothing.</summary>
    public const string TakeoverAfterEpoch = "takeover.after-epoch";
    /// <summary>A takeover has read the shard, but none of its records has been processed.</summary>
    public const string TakeoverAfterReading = "takeover.after-reading";
    /// <summary>The rows of stations with waiting records are read, but the shard has not received them.</summary>
    public const string StationsLoading = "stations.loading";
    /// <summary>A page of the scan for pending calls and timers is read, but the shard has not received it.</summary>
    public const string RecoverySearching = "recovery.searching";

    /// <summary>Source records are decoded, but no shard has received them.</summary>
    public const string SourceRead = "source.read";

    /// <summary>A module's code has received its input.</summary>
    public const string ModuleRunning = "module.running";

    private static bool isArmed;
    private static string armedAt = "";
    private static int left;

    /// <summary>The crash points of every node, in the order of a record's path.</summary>
    public static IReadOnlyList<string> Names { get; } =
    [
        SourceRead, StationsLoading, ModuleRunning,
        CheckpointBeforeTransaction, CheckpointAfterFence, CheckpointBeforeCommit, CheckpointAfterCommit,
        OutboxBeforeSend, OutboxSent, OutboxBeforeRemoval, HandoverBeforeLastCheckpoint, HandoverBeforeRelease,
        TakeoverAfterEpoch, TakeoverAfterReading, RecoverySearching,
    ];

    /// <summary>The further crash points of a node with exactly-once output.</summary>
    public static IReadOnlyList<string> OfTransactions { get; } =
        [TransactionAfterFence, TransactionAfterClaim, TransactionAfterTail, TransactionAfterCommit];

    /// <summary>
    /// Arms the crash point that the value names, or none if the value is null or empty. Call this once, before the node starts. Returns an error message
    /// if the value is invalid, and otherwise null.
    /// </summary>
    public static string? Arm(string? value)
    {
        if (string.IsNullOrEmpty(value)) return null;
        var parts = value.Split(':');
        var count = 1;
        var isNumber = parts.Length == 1
            || (parts.Length == 2 && int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out count) && count > 0);
        string[] names = [.. Names, .. OfTransactions];
        if (!isNumber || !names.Contains(parts[0]))
            return $"{Variable}={value}: must be NAME or NAME:COUNT, where COUNT is at least 1 and NAME is one of {string.Join(", ", names)}";
        armedAt = parts[0];
        left = count;
        isArmed = true;
        return null;
    }

    /// <summary>Reports that a point was reached. Does not return if the point is armed and has been reached the configured number of times.</summary>
    public static void Reached(string point)
    {
        if (isArmed) Count(point);
    }

    private static void Count(string point)
    {
        if (point != armedAt || Interlocked.Decrement(ref left) != 0) return;
        using var self = Process.GetCurrentProcess();
        self.Kill();
        // The signal ends every thread. This thread must not continue in the meantime.
        Thread.Sleep(Timeout.Infinite);
    }
}
