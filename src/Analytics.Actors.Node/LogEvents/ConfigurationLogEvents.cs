using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.LogEvents;

// The message templates of one event share its id and name.
#pragma warning disable SYSLIB1006, SYSLIB1025

/// <summary>Log events of node settings and pipeline versions.</summary>
internal static partial class ConfigurationLogEvents
{
    [LoggerMessage(30, LogLevel.Information,
        "ConfigurationTakenOver: This node activated configuration version {Version}, applied by {By}{Comment}",
        EventName = "ConfigurationTakenOver")]
    public static partial void ConfigurationTakenOver(this ILogger logger, long version, string by, string comment);

    [LoggerMessage(31, LogLevel.Information,
        "ConfigurationApplied: Configuration version {Version} was applied by {By}{Comment}",
        EventName = "ConfigurationApplied")]
    public static partial void ConfigurationApplied(this ILogger logger, long version, string by, string comment);

    [LoggerMessage(400, LogLevel.Information, "Effective configuration:\n{Configuration}", EventName = "EffectiveConfiguration")]
    public static partial void EffectiveConfiguration(this ILogger logger, string configuration);

    [LoggerMessage(401, LogLevel.Warning,
        "ConfigurationDiffers: {File} differs from the group's pipeline. This node runs version {Version} from the store, applied by {By}. Run 'analytics "
        + "config plan {File}' to see the differences, or 'analytics config apply' to make the file the next version.",
        EventName = "ConfigurationDiffers")]
    public static partial void ConfigurationDiffers(this ILogger logger, string file, long version, string by);

    [LoggerMessage(403, LogLevel.Warning,
        "LargeRecords: maxRecordBytes is {Bytes}. Records of that size can be produced only if the brokers' socket.request.max.bytes (default {Usual}) is "
        + "larger.",
        EventName = "LargeRecords")]
    public static partial void LargeRecords(this ILogger logger, int bytes, int usual);

    [LoggerMessage(404, LogLevel.Information,
        "PipelineReloaded: {File} was reloaded and applied as configuration version {Version}.",
        EventName = "PipelineReloaded")]
    public static partial void PipelineReloaded(this ILogger logger, string file, long version);

    [LoggerMessage(404, LogLevel.Information,
        "PipelineReloaded: {File} was reloaded and is identical to the running configuration.",
        EventName = "PipelineReloaded")]
    public static partial void PipelineReloadedUnchanged(this ILogger logger, string file);

    [LoggerMessage(405, LogLevel.Error,
        "PipelineNotReloaded: {File} was rejected, and the running configuration is unchanged: {Reasons}",
        EventName = "PipelineNotReloaded")]
    public static partial void PipelineNotReloaded(this ILogger logger, string file, string reasons);

    [LoggerMessage(405, LogLevel.Error, "PipelineNotReloaded: Cannot reload {File}: {Reason}", EventName = "PipelineNotReloaded")]
    public static partial void PipelineNotReloadedAfterError(this ILogger logger, string file, string reason);

    [LoggerMessage(405, LogLevel.Warning,
        "PipelineNotReloaded: The reload request was ignored because the node is still starting.",
        EventName = "PipelineNotReloaded")]
    public static partial void PipelineNotReloadedDuringStartup(this ILogger logger);
}
