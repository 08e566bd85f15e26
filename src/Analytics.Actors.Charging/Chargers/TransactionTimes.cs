using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>Compares the start and the stop of a transaction with a time. Each result is false while that message is missing.</summary>
internal static class TransactionTimes
{
    public static bool StartsBefore(this TransactionState transaction, long timeMs) => transaction.HasStartMs && transaction.StartMs < timeMs;

    public static bool StartsAt(this TransactionState transaction, long timeMs) => transaction.HasStartMs && transaction.StartMs == timeMs;

    public static bool StartsAfter(this TransactionState transaction, long timeMs) => transaction.HasStartMs && transaction.StartMs > timeMs;

    public static bool StopsBefore(this TransactionState transaction, long timeMs) => transaction.HasStopMs && transaction.StopMs < timeMs;
}
