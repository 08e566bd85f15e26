using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.LogEvents;

/// <summary>Log events of notifications.</summary>
internal static partial class NotificationLogEvents
{
    [LoggerMessage(900, LogLevel.Information, "NotificationSent: The target {Target} has accepted the message \"{Title}\".",
        EventName = "NotificationSent")]
    public static partial void NotificationSent(this ILogger logger, string target, string title);

    [LoggerMessage(901, LogLevel.Warning, "NotificationFailed: {Problem}", EventName = "NotificationFailed")]
    public static partial void NotificationFailed(this ILogger logger, string problem);
}
