using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Embedding;

/// <summary>
/// The logger factory of an embedded node. It forwards everything to the application's factory, which controls the log levels. Providers that the
/// node adds (<see cref="AddProvider"/>) receive only the node's log entries.
/// </summary>
internal sealed class ApplicationLogging(ILoggerFactory application) : ILoggerFactory
{
    private readonly ConcurrentQueue<ILoggerProvider> providers = [];

    // The providers are enumerated for each entry, because a registered module gets its logger before the node exists.
    public ILogger CreateLogger(string categoryName) =>
        new Writer(application.CreateLogger(categoryName), providers.Select(provider => provider.CreateLogger(categoryName)), LowestOf(categoryName));

    public void AddProvider(ILoggerProvider provider) => providers.Enqueue(provider);

    public void Dispose()
    {
        // The application owns and disposes its factory.
    }

    // The node's web server would log every request, and its health checks would log every probe.
    private static LogLevel LowestOf(string category) =>
        category.StartsWith("Microsoft.Extensions.Diagnostics.HealthChecks", StringComparison.Ordinal) ? LogLevel.None
        : category.StartsWith("Microsoft.", StringComparison.Ordinal) ? LogLevel.Warning
        : LogLevel.Trace;

    private sealed class Writer(ILogger application, IEnumerable<ILogger> own, LogLevel lowest) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => application.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logLevel >= lowest && application.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel)) return;
            application.Log(logLevel, eventId, state, exception, formatter);
            foreach (var logger in own) logger.Log(logLevel, eventId, state, exception, formatter);
        }
    }
}
