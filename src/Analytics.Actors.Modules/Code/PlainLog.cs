using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Modules.Code;

/// <summary>A logger that writes only the message, without time or level, for interactive CLI commands.</summary>
internal sealed class PlainLog(TextWriter output) : ILoggerProvider, ILogger
{
    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (!IsEnabled(logLevel)) return;
        try
        {
            lock (output) output.WriteLine(exception is null ? formatter(state, null) : $"{formatter(state, exception)}\n{exception}");
        }
        catch (ObjectDisposedException)
        {
            // The reader of the output has gone, so the message is dropped.
        }
    }

    public void Dispose()
    {
    }
}
