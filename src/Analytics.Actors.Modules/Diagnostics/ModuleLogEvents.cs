using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Modules.Diagnostics;

// The message templates of one event share its id and name.
#pragma warning disable SYSLIB1006, SYSLIB1025

/// <summary>Log events of modules and their Python worker processes.</summary>
internal static partial class ModuleLogEvents
{
    [LoggerMessage(7, LogLevel.Warning, "CallFailed: A call of module {Module} for station {StationId} failed: {Reason}{Again}", EventName = "CallFailed")]
    public static partial void CallFailed(this ILogger logger, string module, string stationId, string reason, string again);

    [LoggerMessage(27, LogLevel.Warning,
        "HandlerFailed: A call of {Module} for batch {BatchId}, revision {Revision}, failed: {Reason}{Again}", EventName = "HandlerFailed")]
    public static partial void HandlerFailed(this ILogger logger, string module, string batchId, int revision, string reason, string again);

    [LoggerMessage(28, LogLevel.Debug,
        "HandlerFinished: The call of {Module} for batch {BatchId}, revision {Revision}, ended with {Outcome}.", EventName = "HandlerFinished")]
    public static partial void HandlerFinished(this ILogger logger, string module, string batchId, int revision, string outcome);

    [LoggerMessage(40, LogLevel.Information,
        "ModuleLoaded: Module {Module} {Version} was loaded by Python {Python} in worker process {Process}.",
        EventName = "ModuleLoaded")]
    public static partial void ModuleLoaded(this ILogger logger, string module, string version, string? python, int process);

    [LoggerMessage(40, LogLevel.Information, "ModuleLoaded: Module {Module} {Version} was loaded from its assembly.", EventName = "ModuleLoaded")]
    public static partial void ModuleAssemblyLoaded(this ILogger logger, string module, string version);

    [LoggerMessage(41, LogLevel.Information, "ModuleOutput: Module {Module} (process {Process}) printed: {Line}", EventName = "ModuleOutput")]
    public static partial void ModuleOutput(this ILogger logger, string module, int process, string line);

    [LoggerMessage(41, LogLevel.Information, "ModuleOutput: Module {Module} (station {StationId}) printed: {Line}", EventName = "ModuleOutput")]
    public static partial void ModuleOutputOfStation(this ILogger logger, string module, string stationId, string line);

    [LoggerMessage(41, LogLevel.Information,
        "ModuleOutput: Module {Module} printed {Count} more lines, which the rate limit suppressed.",
        EventName = "ModuleOutput")]
    public static partial void ModuleOutputSuppressed(this ILogger logger, string module, int count);

    [LoggerMessage(42, LogLevel.Warning, "ModuleRaised: {Module}: {Text}", EventName = "ModuleRaised")]
    public static partial void ModuleRaised(this ILogger logger, string module, string text);

    [LoggerMessage(300, LogLevel.Warning,
        "ModuleWithoutCode: Module {Module} is enabled but has no code, so it produces no results ({Reason}).",
        EventName = "ModuleWithoutCode")]
    public static partial void ModuleWithoutCode(this ILogger logger, string module, string reason);

    [LoggerMessage(301, LogLevel.Information, "ModuleReloaded: A reload of module {Module} was requested by {By}.{Problem}", EventName = "ModuleReloaded")]
    public static partial void ModuleReloaded(this ILogger logger, string module, string by, string problem);

    [LoggerMessage(302, LogLevel.Warning,
        "ModuleNotDeclared: Module {Module} is registered but not declared in the pipeline, so it is never called.",
        EventName = "ModuleNotDeclared")]
    public static partial void ModuleNotDeclared(this ILogger logger, string module);

    [LoggerMessage(303, LogLevel.Error,
        "ModuleSuspended: Module {Module} is suspended, and its calls wait. Last error: {Error}", EventName = "ModuleSuspended")]
    public static partial void ModuleSuspended(this ILogger logger, string module, string error);

    [LoggerMessage(304, LogLevel.Information, "ModuleResumed: Module {Module} is resumed after {Seconds} s. {Cause}", EventName = "ModuleResumed")]
    public static partial void ModuleResumed(this ILogger logger, string module, long seconds, string cause);

    [LoggerMessage(305, LogLevel.Error, "CallsLost: Module {Module}: {Text}", EventName = "CallsLost")]
    public static partial void CallsLost(this ILogger logger, string module, string text);

    [LoggerMessage(306, LogLevel.Error, "ModuleRolledBack: {Text}", EventName = "ModuleRolledBack")]
    public static partial void ModuleRolledBack(this ILogger logger, string text);
}
