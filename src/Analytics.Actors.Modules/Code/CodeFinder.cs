using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Modules.Workers.Output;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code;

/// <summary>
/// Locates the module code and interpreters that a pipeline references, within what the node allows. Errors list the locations that were searched.
/// </summary>
internal static partial class CodeFinder
{
    // Modules that ship with the program are always allowed, like built-in modules.
    public static readonly string Shipped = Path.Combine(AppContext.BaseDirectory, "cluster-config", CodeOptions.DefaultFolder);

    /// <summary>Returns the file with a module's code, and the allowed folder that contains the file.</summary>
    /// <exception cref="ModuleLoadException">The file was not found.</exception>
    public static (string Folder, string File) FindFile(ModuleCode code, CodeOptions options)
    {
        string[] names = code.Language == ModuleLanguage.CSharp ? [code.Location]
            : [$"{code.Location.Replace('.', '/')}.py", $"{code.Location.Replace('.', '/')}/__init__.py"];
        foreach (var folder in FoldersOf(code, options))
        {
            foreach (var name in names)
            {
                if (File.Exists(Path.Combine(folder, name))) return (folder, Path.Combine(folder, name));
            }
        }

        var where = code.DeployedFolder is not null ? "the deployed code. To upload it, run \"analytics modules deploy\""
            : options.Folders.Count == 0
            ? "any folder, because code.folders in the node configuration is empty"
            : $"{string.Join(" or ", options.Folders)} (code.folders in the node configuration)";
        throw new ModuleLoadException($"{names[0]} was not found in {where}");
    }

    /// <summary>Returns the paths of a module's <c>files</c> by their names in the pipeline.</summary>
    /// <param name="codeFile">The file of the module's code. The names are relative to its folder.</param>
    /// <exception cref="ModuleLoadException">A file does not exist, or is outside the allowed folders.</exception>
    public static IReadOnlyDictionary<string, string> FindDataFiles(ModuleConfiguration module, string codeFile, CodeOptions options)
    {
        var found = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var name in module.Files)
        {
            if (Path.IsPathRooted(name) || name.Contains('\0', StringComparison.Ordinal))
                throw ModuleLoadException.InFiles($"\"{name}\" must be a path relative to the folder of {codeFile}");
            var path = DataFilePath(name, codeFile);
            if (!FoldersOf(module.Code!, options).Any(folder => IsBelow(path, folder)))
                throw ModuleLoadException.InFiles(
                    $"\"{name}\" is outside the allowed folders (code.folders in the node configuration). Move the file next to {codeFile}");
            if (Directory.Exists(path)) throw ModuleLoadException.InFiles($"\"{name}\" is a folder ({path}). List each file that the module reads");
            if (!File.Exists(path) && module.Code!.DeployedFolder is not null)
                throw ModuleLoadException.InFiles($"\"{name}\" was not found in the deployed code. To upload it, run \"analytics modules deploy\"");
            var remedy = module.Code!.Language == ModuleLanguage.CSharp
                ? "Copy the file there, for example with CopyToOutputDirectory in the project" : "Copy the file there on every node";
            if (!File.Exists(path)) throw ModuleLoadException.InFiles($"\"{name}\" was not found at {path}. {remedy}, or remove it from \"files\"");
            found[name] = path;
        }

        return found;
    }

    /// <summary>Returns the paths at which the data files of these modules are expected, whether they exist or not.</summary>
    public static IReadOnlyList<string> ExpectedDataFiles(IEnumerable<ModuleConfiguration> modules, CodeOptions options)
    {
        List<string> paths = [];
        foreach (var module in modules.Where(module => module is { Code: not null, Files.Count: > 0 }))
        {
            try
            {
                var codeFile = FindFile(module.Code!, options).File;
                paths.AddRange(module.Files.Select(name => DataFilePath(name, codeFile)));
            }
            catch (Exception wrong) when (wrong is ModuleLoadException or ArgumentException)
            {
                // Loading the module reports the problem.
            }
        }

        return paths;
    }

    /// <summary>Returns the path of the interpreter that runs a module.</summary>
    /// <param name="wanted">The path or file name of an allowed interpreter, or a virtual environment below an allowed folder. Null selects the first
    /// allowed interpreter.</param>
    /// <exception cref="ModuleLoadException">The interpreter is not allowed or does not exist.</exception>
    public static string FindPython(string? wanted, CodeOptions options)
    {
        if (options.Pythons.Count == 0) throw new ModuleLoadException("the node allows no Python interpreter (code.pythons is empty)");
        var allowed = wanted is null ? options.Pythons[0]
            : options.Pythons.FirstOrDefault(python => python == wanted || Path.GetFileName(python.TrimEnd('/')) == wanted)
            ?? (wanted.Split('/').Any(part => part is "" or "..")
                ? null
                : options.Folders.Select(folder => Path.Combine(folder, wanted)).FirstOrDefault(Directory.Exists))
            ?? throw new ModuleLoadException(
                $"python \"{wanted}\" is neither an allowed interpreter (code.pythons: {string.Join(", ", options.Pythons)}) nor a virtual environment "
                + "in one of code.folders. Create it on the node, because a deployment does not upload it");
        allowed = InterpreterOf(allowed);
        IEnumerable<string> candidates = Directory.Exists(allowed) ? [Path.Combine(allowed, "bin", "python3"), Path.Combine(allowed, "bin", "python")]
            : allowed.Contains('/', StringComparison.Ordinal) ? [allowed]
            : (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
                .Select(folder => Path.Combine(folder, OperatingSystem.IsWindows() ? $"{allowed}.exe" : allowed));
        return candidates.FirstOrDefault(File.Exists)
            ?? throw new ModuleLoadException(
                $"Python was not found at \"{allowed}\". Install Python 3.9 or later, or set code.pythons in the node configuration");
    }

    /// <summary>Returns the program that an interpreter's name stands for. In a wheel, <c>python3</c> is the interpreter of the wheel's environment.</summary>
    public static string InterpreterOf(string name) =>
        name == CodeOptions.DefaultPython && Environment.GetEnvironmentVariable(NodeVariables.Python) is { Length: > 0 } own ? own : name;

    /// <summary>Replaces each <c>${NAME}</c> value in the settings with that environment variable.</summary>
    /// <exception cref="ModuleLoadException">The variable is not allowed or not set.</exception>
    public static string? FillIn(string? settings, CodeOptions options)
    {
        // A module can also read the allowed variables itself.
        foreach (var value in options.Variables.Select(Environment.GetEnvironmentVariable).OfType<string>())
            SettingSecrets.Add(value, Passwords.In(value));
        if (settings?.Contains("${", StringComparison.Ordinal) != true) return settings;
        return Fill(JsonNode.Parse(settings), "settings")!.ToJsonString();

        JsonNode? Fill(JsonNode? node, string path)
        {
            switch (node)
            {
                case JsonObject fields:
                    return new JsonObject(fields.Select(field => KeyValuePair.Create(field.Key, Fill(field.Value, $"{path}.{field.Key}"))));
                case JsonArray list:
                    return new JsonArray([.. list.Select((entry, index) => Fill(entry, $"{path}[{index}]"))]);
                case JsonValue value when value.GetValueKind() == JsonValueKind.String
                && VariableForm().Match(value.GetValue<string>()) is { Success: true } match:
                    var name = match.Groups[1].Value;
                    if (!options.Variables.Contains(name))
                        throw ModuleLoadException.InSettings(
                            $"{path}: the environment variable {name} is not listed in code.variables of the node configuration");
                    return Environment.GetEnvironmentVariable(name)
                        ?? throw ModuleLoadException.InSettings($"{path}: the environment variable {name} is not set");
                default:
                    return node?.DeepClone();
            }
        }
    }

    // Deployed code does not see the node's own folders, so it is the same on all nodes.
    private static IEnumerable<string> FoldersOf(ModuleCode code, CodeOptions options) =>
        (code.DeployedFolder is { } deployed ? [deployed] : options.Folders).Append(Shipped);

    private static string DataFilePath(string name, string codeFile) => Path.GetFullPath(Path.Combine(Path.GetDirectoryName(codeFile)!, name));

    public static bool IsBelow(string path, string folder) => Path.GetRelativePath(folder, path).Split(Path.DirectorySeparatorChar)[0] != "..";

    [GeneratedRegex(@"^\$\{([A-Za-z_][A-Za-z0-9_]*)\}\z")]
    private static partial Regex VariableForm();
}
