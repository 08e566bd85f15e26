using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Cli;

/// <summary>Validates the range of numeric command-line options.</summary>
internal static class OptionRange
{
    /// <param name="given">Null if the option was omitted, which is valid.</param>
    /// <exception cref="BadArgumentsException">The value is not between 1 and <paramref name="most"/>.</exception>
    public static void Require(string option, int? given, int most)
    {
        if (given < 1 || given > most) throw new BadArgumentsException($"{option} {given}: The value must be between 1 and {most}.");
    }
}
