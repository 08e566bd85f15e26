using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>Reads the section <c>code</c>.</summary>
internal static class CodeSection
{
    /// <param name="directory">The base directory of relative paths in the file.</param>
    /// <param name="outside">The base directory of relative paths in overrides. Empty means the current directory.</param>
    internal static CodeOptions Read(ConfigurationObject section, string directory, string outside = "")
    {
        var defaults = section.Bind<CodeOptions>();
        var options = defaults with
        {
            Folders = Texts(section, nameof(defaults.Folders), "folder") is { } folders
                ? [.. folders.Select(folder => Under(folder.Text, folder.IsOutside))]
                : [Under(CodeOptions.DefaultFolder, false)],
            // A name without a slash is looked up on the PATH.
            Pythons = Texts(section, nameof(defaults.Pythons), "interpreter") is { } pythons
                ? [.. pythons.Select(python => python.Text.Contains('/', StringComparison.Ordinal) ? Under(python.Text, python.IsOutside) : python.Text)]
                : defaults.Pythons,
            Variables = Texts(section, nameof(defaults.Variables), "name") is { } variables
                ? [.. variables.Select(variable => variable.Text)] : defaults.Variables,
        };
        section.Close();
        return options;

        string Under(string path, bool isOutside) => Path.GetFullPath(Path.Combine(isOutside ? outside : directory, path));
    }

    // The file has a list. An override has a list or a comma-separated string.
    private static List<(string Text, bool IsOutside)>? Texts(ConfigurationObject section, string setting, string what)
    {
        if (section.ValueOf(setting) is not { } value) return null;
        var isOutside = value.Override is not null;
        if (isOutside && !value.IsList && value.TryString(out var text))
            return [.. text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(part => (part, true))];
        return [.. value.Texts(what).Select(entry => (entry.Text, isOutside))];
    }
}
