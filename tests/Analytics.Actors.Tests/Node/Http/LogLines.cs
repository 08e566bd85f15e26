using Analytics.Actors.Tests.Kafka;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Captures log entries in order. Each entry is the message text followed by the exception.</summary>
internal sealed class LogLines(string node = "node") : ILoggerProvider, ILogger
{
    private readonly EventLog<string> lines = new();
    private readonly TestLog file = new(node);

    public IReadOnlyCollection<string> All => lines.All;

    public IReadOnlyList<string> Of(string name) => [.. lines.All.Where(line => line.StartsWith($"{name}: ", StringComparison.Ordinal))];

    public Task<string> WaitFor(string beginning) => lines.WaitFor(line => line.StartsWith(beginning, StringComparison.Ordinal));

    public ILogger CreateLogger(string categoryName) => this;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        var line = $"{formatter(state, exception)}{exception}";
        file.Write(logLevel, line);
        lines.Add(line);
    }

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public void Dispose()
    {
    }
}
