using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The format of console log output. A log file always contains JSON Lines.</summary>
internal enum LogFormat
{
    /// <summary>Plain text in a terminal, and JSON Lines otherwise.</summary>
    Auto,
    Json,
    Text,
}

/// <summary>The logging settings of a node: level, format and log file.</summary>
internal sealed record LogOptions
{
    [Description("`TRACE`, `DEBUG`, `INFO`, `WARNING`, `ERROR`, `CRITICAL` or `NONE`, in any letter case. `Information`, `WARN` and `FATAL` are accepted too.")]
    [Written(typeof(string), Examples = ["DEBUG", "INFO", "WARNING", "ERROR"]), DefaultValue("INFO")]
    public LogLevel Level { get; init; } = LogLevel.Information;

    [Description("The console format. `auto` is text in a terminal and JSON Lines otherwise.")]
    public LogFormat Format { get; init; }

    [Description("A log file in addition to the console. Its format is always JSON Lines.")]
    [Text("the path of a log file", TextAttribute.PathLengthMax)]
    public string? File { get; init; }

    [Description("The size in bytes at which the log file is rotated.")]
    [Range(1_024, 1L << 40)]
    public long FileBytesMax { get; init; } = 10L * 1024 * 1024;

    [Description("The number of log files to keep, including the current one.")]
    [Range(1, 10_000)]
    public int FilesKept { get; init; } = 5;

    // The level names of Python and .NET. They are case-insensitive.
    private static readonly (string Name, LogLevel Level)[] Levels =
    [
        ("TRACE", LogLevel.Trace), ("DEBUG", LogLevel.Debug), ("INFO", LogLevel.Information), ("INFORMATION", LogLevel.Information),
        ("WARNING", LogLevel.Warning), ("WARN", LogLevel.Warning), ("ERROR", LogLevel.Error),
        ("CRITICAL", LogLevel.Critical), ("FATAL", LogLevel.Critical), ("NONE", LogLevel.None),
    ];

    public static bool TryParseLevel(string text, out LogLevel level)
    {
        var index = Array.FindIndex(Levels, known => known.Name.Equals(text, StringComparison.OrdinalIgnoreCase));
        level = index < 0 ? LogLevel.Information : Levels[index].Level;
        return index >= 0;
    }

    internal static LogOptions Read(ConfigurationObject section)
    {
        var options = section.Bind<LogOptions>() with { Level = ReadLevel(section.ValueOf(nameof(Level))) };
        section.Close();
        return options;
    }

    private static LogLevel ReadLevel(ConfigurationValue? value)
    {
        if (value is null) return LogLevel.Information;
        value.TryString(out var text);
        if (text is not null && TryParseLevel(text, out var level)) return level;
        value.Reject("must be DEBUG, INFO, WARNING, ERROR or CRITICAL, or Trace, Debug, Information, Warning, Error, Critical or None");
        return LogLevel.Information;
    }
}
