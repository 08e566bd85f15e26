using System.CommandLine;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Cli;

/// <summary>The <c>--limit</c> option of a command that also accepts a released name for it, such as <c>--last</c>.</summary>
/// <remarks>The released name is a hidden option, because the help and the completion would show an alias.</remarks>
internal sealed class LimitOption(string releasedName, string description)
{
    public Option<int?> Current { get; } = new("--limit") { Description = description };

    public Option<int?> Released { get; } = new(releasedName) { Hidden = true };

    /// <summary>Returns the value under either name, or null if the command line has none.</summary>
    /// <exception cref="BadArgumentsException">The command line has both names.</exception>
    public int? Read(ParseResult parse) => parse.GetValue(Given(parse));

    /// <exception cref="BadArgumentsException">The value is not between 1 and <paramref name="max"/>, or the command line has both names.</exception>
    public void Require(ParseResult parse, int max) => OptionRange.Require(Given(parse).Name, Read(parse), max);

    private Option<int?> Given(ParseResult parse)
    {
        if (parse.GetValue(Released) is null) return Current;
        if (parse.GetValue(Current) is null) return Released;
        throw new BadArgumentsException($"{Released.Name} is another name for {Current.Name}. Pass only {Current.Name}.");
    }
}
