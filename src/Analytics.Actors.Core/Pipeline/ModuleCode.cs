using System.Text.RegularExpressions;
using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>The programming language of a module.</summary>
internal enum ModuleLanguage { Python, CSharp }

/// <summary>The location of a module's code. The pipeline can only name code inside the folders that each node allows.</summary>
/// <param name="Location">For Python, the module name as used by <c>import</c>. For C#, the assembly path relative to an allowed folder.</param>
/// <param name="Name">For Python, the function. For C#, the type with its namespace.</param>
internal sealed partial record ModuleCode(ModuleLanguage Language, string Location, string Name)
{
    public const string Form = "\"python:PACKAGE.MODULE:FUNCTION\" or \"csharp:FILE.dll#NAMESPACE.TYPE\", located in a folder that the node allows";

    /// <summary>The folder of the unpacked archive, if the code is deployed. Only a node's module loader sets it.</summary>
    public string? DeployedFolder { get; init; }

    /// <summary>Parses a code location. Returns null if the text does not match <see cref="Form"/>.</summary>
    public static ModuleCode? TryParse(string text)
    {
        if (text.Length > ConfigurationValue.TextLengthMax) return null;
        if (PythonForm().Match(text) is { Success: true } python)
            return new ModuleCode(ModuleLanguage.Python, python.Groups["place"].Value, python.Groups["name"].Value);
        if (CSharpForm().Match(text) is not { Success: true } csharp) return null;
        var file = csharp.Groups["place"].Value;
        // The file must be inside an allowed folder, so parent segments and absolute paths are rejected.
        return file.Split('/').Any(part => part is "" or "." or "..") ? null : new ModuleCode(ModuleLanguage.CSharp, file, csharp.Groups["name"].Value);
    }

    public override string ToString() => Language == ModuleLanguage.Python ? $"python:{Location}:{Name}" : $"csharp:{Location}#{Name}";

    // Function names that begin with an underscore are private, so they are rejected.
    [GeneratedRegex(@"^python:(?<place>[\p{L}_][\p{L}\p{N}_]*(\.[\p{L}_][\p{L}\p{N}_]*)*):(?<name>\p{L}[\p{L}\p{N}_]*(\.\p{L}[\p{L}\p{N}_]*)*)\z",
        RegexOptions.CultureInvariant)]
    private static partial Regex PythonForm();

    [GeneratedRegex(@"^csharp:(?<place>[^#\\:]+\.dll)#(?<name>[\p{L}_][\p{L}\p{N}_]*([.+][\p{L}_][\p{L}\p{N}_]*)*)\z", RegexOptions.CultureInvariant)]
    private static partial Regex CSharpForm();
}
