using System.Collections.Concurrent;
using Analytics.Actors.Tests;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Integration.Support;

/// <summary>Captures a node's log entries at warning level and above, for the message of a failed test. The file has more levels.</summary>
internal sealed class CapturedLog : ILoggerFactory, ILoggerProvider, ILogger
{
    private readonly ConcurrentQueue<string> lines = new();
    private readonly TestLog file = new("node");

    public IReadOnlyCollection<string> Lines => lines;

    public ILogger CreateLogger(string categoryName) => this;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (!IsEnabled(logLevel)) return;
        var line = $"{formatter(state, exception)} {exception}";
        file.Write(logLevel, line);
        if (logLevel < LogLevel.Warning) return;
        lines.Enqueue($"{logLevel}: {line}");
        if (lines.Count > 100) lines.TryDequeue(out _);
    }

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public void AddProvider(ILoggerProvider provider)
    {
    }

    public void Dispose()
    {
    }
}
