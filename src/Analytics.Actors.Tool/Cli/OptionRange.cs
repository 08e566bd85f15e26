using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Cli;

/// <summary>Validates the range of numeric command-line options.</summary>
internal static class OptionRange
{
    /// <param name="given">Null: nothing was given, which is right too.</param>
    /// <exception cref="BadArgumentsException">It is none of 1 to <paramref name="most"/>.</exception>
    public static void Require(string option, int? given, int most)
    {
        if (given < 1 || given > most) throw new BadArgumentsException($"{option} {given}: The value must be between 1 and {most}.");
    }
}
