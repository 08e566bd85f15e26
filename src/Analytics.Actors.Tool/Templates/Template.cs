namespace Analytics.Actors.Tool.Templates;

/// <summary>Reads the embedded templates of this folder for the files and scripts that the program generates.</summary>
internal static class Template
{
    /// <param name="name">The module name. It replaces $NAME$, and its type name replaces $TYPE$.</param>
    /// <param name="references">The project references, which replace $REFERENCES$.</param>
    public static string Read(string file, string name = "", string references = "")
    {
        using var text = new StreamReader(typeof(Template).Assembly.GetManifestResourceStream($"{file}.txt")!);
        return text.ReadToEnd().ReplaceLineEndings("\n").Replace("$NAME$", name, StringComparison.Ordinal)
            .Replace("$TYPE$", TypeName(name), StringComparison.Ordinal).Replace("$REFERENCES$", references, StringComparison.Ordinal);
    }

    public static string TypeName(string name) =>
        string.Concat(name.Split('_', StringSplitOptions.RemoveEmptyEntries).Select(part => char.ToUpperInvariant(part[0]) + part[1..]));
}
