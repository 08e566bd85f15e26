using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.LogEvents;

/// <summary>Log events of the connections on which nodes stream source partitions to each other.</summary>
internal static partial class RelayLogEvents
{
    [LoggerMessage(520, LogLevel.Debug, "The relay connection to {Member} is open.", EventName = "RelayConnected")]
    public static partial void RelayConnected(this ILogger logger, string member);

    [LoggerMessage(521, LogLevel.Information,
        "RelayInterrupted: This node has no relay connection to {Member}. Both nodes fetch their records from Kafka until it reconnects. Cause: {Reason}",
        EventName = "RelayInterrupted")]
    public static partial void RelayInterrupted(this ILogger logger, string member, string reason);

    [LoggerMessage(522, LogLevel.Warning,
        "RelayMismatch: This node has \"{Own}\", but {Member} has \"{Other}\". The two nodes do not relay for each other, so each fetches from Kafka. "
            + "This is expected during a rolling update. Otherwise, give the nodes the same settings.",
        EventName = "RelayMismatch")]
    public static partial void RelayMismatch(this ILogger logger, string own, string member, string other);

    [LoggerMessage(523, LogLevel.Warning,
        "RelayDataInvalid: Closed a relay connection from {Member} because it sent invalid data. No record is lost. Cause: {Reason}",
        EventName = "RelayDataInvalid")]
    public static partial void RelayDataInvalid(this ILogger logger, string member, string reason);

    [LoggerMessage(524, LogLevel.Information,
        "RelayMessageTooLarge: A run for {Member} exceeds the relay's limit of {Bytes} bytes. That node fetches the records from Kafka instead.",
        EventName = "RelayMessageTooLarge")]
    public static partial void RelayMessageTooLarge(this ILogger logger, string member, int bytes);

    [LoggerMessage(525, LogLevel.Error, "A relay connection with {Member} failed with an unexpected error and was closed.", EventName = "RelayFailed")]
    public static partial void RelayFailed(this ILogger logger, string member, Exception exception);
}
