using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Tool.Terminal;

/// <summary>Suggests a correction for a misspelled name in an error message.</summary>
internal static class NameHint
{
    /// <summary>
    /// Returns a sentence, with a leading space, that suggests the nearest known name. Returns an empty string if no name is close.
    /// </summary>
    public static string DidYouMean(string name, IEnumerable<string> known) =>
        NearestName.Find(name, known) is { } nearest ? $" Did you mean \"{nearest}\"?" : "";
}
