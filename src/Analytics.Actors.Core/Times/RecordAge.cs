namespace Analytics.Actors.Core.Times;

/// <summary>Classifies the time of a record or a clock by how far it lies behind another time.</summary>
internal static class RecordAge
{
    /// <summary>The delay that counts as none.</summary>
    public const long LiveMs = 5_000;

    /// <summary>The default delivery.timeout.ms of Kafka producers. A record that takes longer to arrive belongs to an import.</summary>
    public const long DeliveryMaxMs = 120_000;

    public static bool IsLive(long timeMs, long atMs) => atMs - timeMs <= LiveMs;

    /// <summary>True if no producer can still be delivering the records of this time.</summary>
    public static bool IsHistory(long timeMs, long atMs) => atMs - timeMs > DeliveryMaxMs;
}
