using System.CommandLine;
using System.CommandLine.Help;
using System.Globalization;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli;

/// <summary>
/// Renders the help of the program and of each command for an 80 x 24 terminal. Options and examples come last, because the top of a longer
/// text scrolls out of view. Rendering never queries a completion source.
/// </summary>
internal static class HelpText
{
    private const int NameWidthMax = 24, Gap = 2;

    // Lazy, because most runs never need the pattern, and it requires a command tree of its own.
    private static readonly Lazy<Regex> Commands = new(() =>
    {
        var names = CommandRoot.Root(CliContext.Default).Subcommands.Select(command => command.Name);
        return new Regex(
            $@"(?<![\w./-]){ProgramName.Default}(?= (?:--help|COMMAND|{string.Join('|', names)})\b)", RegexOptions.CultureInvariant);
    });

    /// <summary>Replaces the program name in commands with the name that the user typed, such as ./analytics in a clone.</summary>
    public static string AsTyped(string text) => AsTyped(text, ProgramName.Typed);

    internal static string AsTyped(string text, string name) =>
        name == ProgramName.Default || !text.Contains(ProgramName.Default, StringComparison.Ordinal)
            ? text : Commands.Value.Replace(text, _ => name);

    /// <summary>The top-level help, which lists every visible command.</summary>
    public static string OfRoot(CommandTree root, int width)
    {
        List<string> lines = ["analytics COMMAND [options]      Run \"analytics COMMAND --help\" for details.", ""];
        foreach (var (title, commands, summary) in root.Overview)
            lines.AddRange(Entry($"{title,-8}  {string.Join(", ", commands.Select(command => command.Name))}", summary, 29, width));
        return string.Join('\n', lines);
    }

    /// <param name="more">Indented examples and explanatory paragraphs.</param>
    public static string Of(Command command, string more, int width)
    {
        var isExample = more.ReplaceLineEndings("\n").Split("\n\n", StringSplitOptions.RemoveEmptyEntries)
            .ToLookup(part => part.Contains("\n  ", StringComparison.Ordinal));
        List<string> lines = [.. Screen.Wrap(Usage(command), width, 4), .. Screen.Wrap($"  {command.Description}", width, 2)];
        foreach (var paragraph in isExample[false]) lines.AddRange(["", .. Screen.Wrap(paragraph.Replace('\n', ' '), width)]);

        var entries = Entries(command);
        var indent = entries.Select(entry => entry.Name.Length + 2 + Gap).Where(length => length <= NameWidthMax)
            .DefaultIfEmpty(NameWidthMax).Max();
        if (entries.Count > 0) lines.Add("");
        foreach (var (name, description) in entries) lines.AddRange(Entry($"  {name}", description, indent, width));
        foreach (var example in isExample[true]) lines.AddRange(["", .. example.TrimEnd().Split('\n')]);
        return string.Join('\n', lines);
    }

    /// <summary>The visible arguments, subcommands and options of a command, with their descriptions and defaults.</summary>
    public static List<(string Name, string Description)> Entries(Command command) =>
    [
        .. command.Arguments.Where(argument => !argument.Hidden).Select(argument => (argument.Name, Describe(argument))),
        .. command.Subcommands.Where(below => !below.Hidden).Select(below => (below.Name, below.Description ?? "")),
        .. command.Options.Where(option => !option.Hidden && option is not HelpOption).OrderBy(NodeClient.IsAccess)
            .Select(option => (Name(option), Describe(option))),
    ];

    // Puts the description beside the name, or below it if the name is too long.
    private static IEnumerable<string> Entry(string name, string description, int indent, int width)
    {
        var isBeside = name.Length + Gap <= indent;
        if (!isBeside && name.Length + Gap + description.Length <= width) return [$"{name}  {description}"];
        var folded = Screen.Wrap(description, width - indent).Select(line => new string(' ', indent) + line).ToList();
        return isBeside ? folded.Select((line, index) => index == 0 ? name.PadRight(indent) + line[indent..] : line) : folded.Prepend(name);
    }

    /// <summary>Returns the words that name a command, without the program name.</summary>
    public static IReadOnlyList<string> Names(Command command) =>
        command is RootCommand ? [] : [.. command.Parents.OfType<Command>().Take(1).SelectMany(Names), command.Name];

    public static string Usage(Command command)
    {
        var arguments = command.Arguments.Where(argument => !argument.Hidden)
            .Select(argument => argument.Arity.MinimumNumberOfValues == 0 ? $"[{argument.Name}]" : argument.Name);
        return string.Join(
            ' ', Names(command).Prepend("analytics").Concat(command.Subcommands.Count > 0 ? ["COMMAND"] : arguments).Append("[options]"));
    }

    private static string Name(Option option)
    {
        var value = option.HelpName ?? ValueName(option);
        var names = string.Join(", ", option.Aliases.Prepend(option.Name));
        return value.Length == 0 ? names : option.Arity.MinimumNumberOfValues == 0 && option.ValueType != typeof(string[])
            ? $"{names} [{value}]"
            : $"{names} {value}";
    }

    private static string ValueName(Option option)
    {
        var type = Nullable.GetUnderlyingType(option.ValueType) ?? option.ValueType;
        return type == typeof(bool) ? "" : type == typeof(TimeSpan) ? "TIME" : type.IsPrimitive
            ? "N" : option.Name.Split('-')[^1].ToUpperInvariant();
    }

    private static string Describe(Argument argument) =>
        $"{argument.Description}{(argument.HasDefaultValue ? Default(argument.Description, argument.GetDefaultValue()) : "")}";

    private static string Describe(Option option) =>
        $"{option.Description}{(option.Required ? " (required)" : option.HasDefaultValue ? Default(option.Description, option.GetDefaultValue()) : "")}";

    private static string Default(string? description, object? value) =>
        description?.Contains("default", StringComparison.Ordinal) == true || value is null or bool or Array or "" ? ""
        : $" [default: {(value is TimeSpan span ? DurationText.Of((long)span.TotalMilliseconds) : Convert.ToString(value, CultureInfo.InvariantCulture))}]";
}
