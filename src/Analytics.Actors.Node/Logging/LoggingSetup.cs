using System.Text;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Storage.Sqlite;
using Microsoft.Extensions.Logging;
using Serilog;
using Serilog.Core;
using Serilog.Events;
using Serilog.Extensions.Logging;
using Serilog.Formatting;
using Serilog.Sinks.File;

namespace Analytics.Actors.Node.Logging;

/// <summary>
/// Creates a node's logger factory. The console receives JSON Lines, or plain text in a terminal. An optional log file always receives JSON Lines. By
/// default it rolls over at 10 MB, and five files are kept.
/// </summary>
internal static class LoggingSetup
{
    /// <summary>Creates a logger factory that writes to standard output. Disposing the factory closes the log file.</summary>
    /// <exception cref="IOException">The log file is not writable. The message names the file.</exception>
    public static ILoggerFactory Create(LogOptions options) => Create(options, Console.Out, isTerminal: !Console.IsOutputRedirected);

    internal static ILoggerFactory Create(LogOptions options, TextWriter console, bool isTerminal)
    {
        var plain = options.Format == LogFormat.Text || options.Format == LogFormat.Auto && isTerminal;
        var serilog = new LoggerConfiguration()
            .MinimumLevel.Verbose()
            .WriteTo.Sink(new WriterSink(plain ? new TextLineFormatter() : new JsonLineFormatter(), console));
        if (options.File is { } file)
        {
            RequireWritable(file);
            var rolled = $"{Path.GetFileNameWithoutExtension(file)}_???{Path.GetExtension(file)}";
            foreach (var earlier in Directory.GetFiles(Path.GetDirectoryName(Path.GetFullPath(file))!, rolled).Append(file).Where(File.Exists))
                PrivateFile.Restrict(Path.GetFullPath(earlier));
            serilog.WriteTo.File(
                new JsonLineFormatter(), file,
                fileSizeLimitBytes: options.FileBytesMax, rollOnFileSizeLimit: true, retainedFileCountLimit: options.FilesKept, hooks: new PrivateLogFiles());
        }

        // Microsoft's filters prevent messages below the level from being built at all. AddSerilog would disable these filters.
        var root = serilog.CreateLogger();
        return LoggerFactory.Create(builder => builder
            .SetMinimumLevel(options.Level)
            .AddFilter("Microsoft.AspNetCore", options.Level > LogLevel.Warning ? options.Level : LogLevel.Warning)
            .AddFilter("Microsoft.Hosting", options.Level > LogLevel.Warning ? options.Level : LogLevel.Warning)
            // This category logs every health probe of a starting node.
            .AddFilter("Microsoft.Extensions.Diagnostics.HealthChecks", LogLevel.None)
            .AddProvider(new SerilogLoggerProvider(root, dispose: true)));
    }

    // The file sink fails silently if it cannot open the file, and every line would be lost.
    private static void RequireWritable(string file)
    {
        try
        {
            if (Path.GetDirectoryName(Path.GetFullPath(file)) is { } directory) Directory.CreateDirectory(directory);
            if (Directory.Exists(file)) throw new IOException("The path is a directory.");
            var existed = File.Exists(file);
            using (File.Open(file, FileMode.Append, FileAccess.Write, FileShare.ReadWrite)) { }
            if (!existed) File.Delete(file);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw new IOException($"log.file: value \"{file}\": must be a writable file: {exception.Message}", exception);
        }
    }

    private sealed class PrivateLogFiles : FileLifecycleHooks
    {
        public override Stream OnFileOpened(string path, Stream underlyingStream, Encoding encoding)
        {
            if (underlyingStream.CanSeek) PrivateFile.Restrict(path);
            return underlyingStream;
        }
    }

    /// <summary>A sink that writes one complete event at a time to a text writer.</summary>
    private sealed class WriterSink(ITextFormatter formatter, TextWriter writer) : ILogEventSink
    {
        private readonly Lock gate = new();

        public void Emit(LogEvent logEvent)
        {
            using var line = new StringWriter(System.Globalization.CultureInfo.InvariantCulture);
            formatter.Format(logEvent, line);
            lock (gate)
            {
                writer.Write(line.ToString());
                writer.Flush();
            }
        }
    }
}
