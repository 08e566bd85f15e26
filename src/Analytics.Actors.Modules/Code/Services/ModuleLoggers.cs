using Analytics.Actors.Modules.Workers.Output;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Modules.Code.Services;

/// <summary>The logger factory of a C# module. Each entry names the module, and the station of the running call.</summary>
internal sealed class ModuleLoggers(string module, ILoggerFactory node) : ILoggerFactory
{
    private const string TemplateKey = "{OriginalFormat}", ModuleKey = "Module", StationKey = "StationId";

    public ILogger CreateLogger(string categoryName) => new Writer(module, node.CreateLogger(categoryName));

    public void AddProvider(ILoggerProvider provider) =>
        throw new NotSupportedException("A module cannot add a provider to the node's log. Create your own factory with LoggerFactory.Create.");

    public void Dispose()
    {
        // The node owns its factory.
    }

    private sealed class Writer(string module, ILogger logger) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => logger.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logger.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel)) return;
            var station = ModuleScope.Current?.Station;
            var text = SettingSecrets.Mask(formatter(state, exception));
            var entry = new Entry(station is null ? $"Module {module}: {text}" : $"Module {module} (station {station}): {text}") { new(ModuleKey, module) };
            if (station is not null) entry.Add(new(StationKey, station));
            entry.Add(new("Text", text));
            var values = state as IEnumerable<KeyValuePair<string, object?>> ?? [];
            foreach (var (key, value) in values.ExceptBy([TemplateKey, .. entry.Select(own => own.Key)], pair => pair.Key))
                entry.Add(new(key, Loggable(value)));
            entry.Add(new(TemplateKey, station is null ? "Module {Module}: {Text}" : "Module {Module} (station {StationId}): {Text}"));
            ModuleScope.RunOutside(() => logger.Log(logLevel, eventId, entry, SettingSecrets.Mask(exception), (whole, _) => whole.ToString()));
        }

        // A log provider that caches the type of a value would keep replaced code in memory.
        private static object? Loggable(object? value)
        {
            if (value?.ToString() is not { } text) return value;
            var masked = SettingSecrets.Mask(text);
            return masked != text || value.GetType().IsCollectible ? masked : value;
        }
    }

    private sealed class Entry(string message) : List<KeyValuePair<string, object?>>
    {
        public override string ToString() => message;
    }
}
