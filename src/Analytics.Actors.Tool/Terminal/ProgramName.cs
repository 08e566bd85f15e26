namespace Analytics.Actors.Tool.Terminal;

/// <summary>Determines the command name that the user types to run this program, for use in messages.</summary>
internal static class ProgramName
{
    /// <summary>The name that messages, logs and the documentation use.</summary>
    public const string Default = "analytics";

    // The launcher script of a clone sets this variable to the name by which it was called.
    private const string Variable = "ANALYTICS_PROGRAM";

    /// <summary>True if dotnet tool install has installed the program, which puts a settings file beside it.</summary>
    public static bool IsInstalled { get; } = File.Exists(Path.Combine(AppContext.BaseDirectory, "DotnetToolSettings.xml"));

    /// <summary>The name that the user types, such as ./analytics in a clone.</summary>
    public static string Typed { get; } = Of(
        Environment.GetEnvironmentVariable(Variable), IsInstalled ? AppContext.BaseDirectory : null, Environment.GetEnvironmentVariable("PATH"));

    /// <param name="script">The name by which the launcher script of a clone was called, or null if it was not used.</param>
    /// <param name="tool">The folder in which dotnet tool install has put the program, or null if it is not installed. A local tool is run through
    /// dotnet.</param>
    /// <param name="path">The value of PATH.</param>
    internal static string Of(string? script, string? tool, string? path) =>
        string.IsNullOrEmpty(script) ? tool is null || tool.Split(Path.DirectorySeparatorChar).Contains(".store") ? Default : $"dotnet {Default}"
        : (path ?? "").Split(Path.PathSeparator).Contains(Path.GetDirectoryName(script)) ? Path.GetFileName(script)
        : script;
}
