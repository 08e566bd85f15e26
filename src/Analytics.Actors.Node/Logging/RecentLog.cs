using System.Globalization;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Logging;

/// <summary>One line of a node's log.</summary>
/// <param name="Number">A number that increases with each line of a node. It approximates the Unix time in microseconds, so it also increases across
/// restarts.</param>
/// <param name="Level">The level as the log prints it: DEBUG, INFO, WARNING, ERROR or CRITICAL.</param>
/// <param name="Event">The stable event name, or empty if there is none.</param>
/// <param name="Station">The affected station, or empty if there is none.</param>
internal sealed record LogLine(long Number, DateTimeOffset Time, LogLevel Severity, string Level, string Name, string Message, string Event, string Station);

/// <summary>
/// A logger provider that keeps a node's latest log lines in memory, so that the API can serve them. It receives the same entries as the console and
/// the log file.
/// </summary>
internal sealed class RecentLog(TimeProvider time) : ILoggerProvider
{
    public const int Kept = 2_000, WarningsKept = 500;

    // Long stack traces are truncated here. The console and the log file receive the full text.
    private const int MessageMax = 2_000;

    private readonly Lock gate = new();
    private readonly Queue<LogLine> lines = new();

    // A verbose log fills the main queue in seconds, so evicted warnings and errors are retained here.
    private readonly Queue<LogLine> warnings = new();
    private long number;

    // As on the console, only the warnings and errors of the web server are kept.
    public ILogger CreateLogger(string categoryName) =>
        new Writer(this, categoryName, categoryName.StartsWith("Microsoft.", StringComparison.Ordinal) ? LogLevel.Warning : LogLevel.Trace);

    /// <summary>
    /// Returns the matching lines after a line number, or the newest matching lines if the number is null. The result is sorted oldest first.
    /// </summary>
    public IReadOnlyList<LogLine> Take(long? after, int limit, LogLevel lowest, string? station)
    {
        lock (gate)
        {
            var wanted = warnings.Concat(lines)
                .Where(line => line.Severity >= lowest && line.Number > (after ?? long.MinValue) && (station is null || line.Station == station)).ToList();
            return after is null ? wanted[Math.Max(0, wanted.Count - limit)..] : wanted[..Math.Min(limit, wanted.Count)];
        }
    }

    public void Dispose()
    {
    }

    private void Add(LogLevel severity, string name, string message, string eventName, string station)
    {
        var now = time.GetUtcNow();
        lock (gate)
        {
            number = Math.Max(number + 1, (now.UtcTicks - DateTimeOffset.UnixEpoch.UtcTicks) / TimeSpan.TicksPerMicrosecond);
            if (lines.Count == Kept && lines.Dequeue() is { Severity: >= LogLevel.Warning } old)
            {
                if (warnings.Count == WarningsKept) warnings.Dequeue();
                warnings.Enqueue(old);
            }

            lines.Enqueue(
                new LogLine(number, now, severity, NameOf(severity), name, message.Length > MessageMax ? message[..MessageMax] + "..." : message, eventName,
                    station));
        }
    }

    private static string NameOf(LogLevel level) => level switch
    {
        LogLevel.Trace or LogLevel.Debug => "DEBUG",
        LogLevel.Information => "INFO",
        LogLevel.Warning => "WARNING",
        LogLevel.Error => "ERROR",
        _ => "CRITICAL",
    };

    private sealed class Writer(RecentLog log, string name, LogLevel lowest) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= lowest && logLevel != LogLevel.None;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel)) return;
            var station = state is IEnumerable<KeyValuePair<string, object?>> values
                ? Convert.ToString(values.FirstOrDefault(pair => pair.Key == "StationId").Value, CultureInfo.InvariantCulture)
                : null;
            var message = formatter(state, exception);
            log.Add(logLevel, name, exception is null ? message : $"{message}\n{exception}", eventId.Name ?? "", station ?? "");
        }
    }
}
