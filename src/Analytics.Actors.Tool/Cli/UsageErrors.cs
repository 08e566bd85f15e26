using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli;

/// <summary>
/// Turns command-line parse errors into messages that say how to fix them. The messages of System.CommandLine only name .NET types.
/// </summary>
internal static partial class UsageErrors
{
    public static IReadOnlyList<string> Of(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var subcommands = command.Subcommands.Where(below => !below.Hidden).Select(below => below.Name).ToList();
        // An unknown word in place of a subcommand is the root cause. The missing subcommand and all later errors follow from it.
        if (subcommands.Count > 0 && parsed.UnmatchedTokens.FirstOrDefault() is { } word)
        {
            var isOption = word.StartsWith('-');
            return [isOption ? NoOption(word, command) : $"Unknown command \"{word}\".{NameHint.DidYouMean(word, subcommands)}"];
        }

        if (subcommands.Count > 0 && parsed.Errors.Count > 0 && command is not RootCommand)
            return [$"\"{string.Join(' ', HelpText.Names(command))}\" requires a subcommand: {string.Join(", ", subcommands)}."];
        return [.. parsed.Errors.Select(error => Rephrase(error.Message, command)).Concat(MisspeltOptions(parsed)).Distinct()];
    }

    private static string Rephrase(string message, Command command)
    {
        if (WrongNumber().Match(message) is { Success: true } number)
            return $"{number.Groups[2].Value} {number.Groups[1].Value}: The value must be "
                + $"a {(number.Groups[3].Value.StartsWith("Int", StringComparison.Ordinal) ? "whole number" : "number")}.";
        if (message.StartsWith("Required argument '", StringComparison.Ordinal))
            return $"\"{string.Join(' ', HelpText.Names(command))}\" requires "
                + $"{string.Join(' ', command.Arguments.Where(argument => argument.Arity.MinimumNumberOfValues > 0).Select(argument => argument.Name))}.";
        if (Needed().Match(message) is { Success: true } needed)
            return $"\"{string.Join(' ', HelpText.Names(command))}\" requires {needed.Groups[1].Value}.";
        return Unknown().Match(message) is { Success: true } unknown && unknown.Groups[1].Value is var word
            ? word.StartsWith('-') ? NoOption(word, command) : $"Unexpected argument \"{word}\"."
            : message;
    }

    // The library parses an unknown option as an argument if the command accepts one, such as a node named --yse.
    private static IEnumerable<string> MisspeltOptions(ParseResult parsed) =>
        parsed.Tokens.Any(token => token.Type == TokenType.DoubleDash) ? []
        : parsed.CommandResult.Children.OfType<ArgumentResult>().SelectMany(argument => argument.Tokens)
            .Where(token => token.Value.StartsWith("--", StringComparison.Ordinal))
            .Select(token => NoOption(token.Value, parsed.CommandResult.Command));

    private static string NoOption(string word, Command command) =>
        $"Unknown option \"{word}\".{NameHint.DidYouMean(word, OptionsOf(command))}";

    private static IEnumerable<string> OptionsOf(Command command) =>
        command.Options.Where(option => !option.Hidden).Select(option => option.Name);

    [GeneratedRegex(@"^Cannot parse argument '(.*)' for (?:command|option) '(.*)' as expected type '.*System\.(\w+)\]?'\.$",
        RegexOptions.Singleline)]
    private static partial Regex WrongNumber();

    [GeneratedRegex("^Option '(.*)' is required")]
    private static partial Regex Needed();

    [GeneratedRegex(@"^Unrecognized command or argument '(.*)'\.$", RegexOptions.Singleline)]
    private static partial Regex Unknown();
}
