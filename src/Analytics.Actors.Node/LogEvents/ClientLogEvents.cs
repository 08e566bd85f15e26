using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.LogEvents;

/// <summary>Log events of the client of an embedded node.</summary>
internal static partial class ClientLogEvents
{
    [LoggerMessage(1000, LogLevel.Warning, "ClientWarning: {Problem}.", EventName = "ClientWarning")]
    public static partial void ClientWarning(this ILogger logger, string problem);
}
