using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Cli;

/// <summary>Validates the range of numeric command-line options.</summary>
internal static class OptionRange
{
    /// <param name="given">Null if the option was omitted, which is valid.</param>
    /// <exception cref="BadArgumentsException">The value is not between 1 and <paramref name="max"/>.</exception>
    public static void Require(string option, int? given, int max)
    {
        if (given < 1 || given > max) throw new BadArgumentsException($"{option} {given}: The value must be between 1 and {max}.");
    }
}
