using System.ComponentModel;
using System.Diagnostics;
using System.Security;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Templates;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Authoring;

/// <summary>Scaffolds a working module and its test, and adds the module to a pipeline file. The file's comments are preserved.</summary>
internal static class ModuleScaffold
{
    private const string Topic = "SCHEDULE-STATION-REALTIME-DATA";

    private static readonly string[] TakenTypes =
        ["AppContext", "Assert", "Call", "DateTime", "File", "JsonElement", "Path", "PipelineRun", "PlainModule", "ResultOf", "Task"];

    private static readonly JsonReaderOptions WithComments = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <param name="named">The pipeline file, or null for the one in the current directory. If that has none, the program's bundled
    /// configuration is copied there.</param>
    /// <returns>A description of the written files and the next steps.</returns>
    /// <exception cref="BadArgumentsException">The name or the file cannot be used. Nothing was written.</exception>
    public static string Write(string name, ModuleLanguage language, string? named, bool isVectorized = false)
    {
        var pipelineFile = named ?? InputFiles.LocalPipeline;
        if (pipelineFile is not null)
            return Write(name, language, isVectorized, InputFiles.Pipeline(pipelineFile), InputFiles.Json(pipelineFile), pipelineFile);
        var text = ZoneKey.Set(InputFiles.Json(InputFiles.ShippedPipeline), ZoneKey.Local);
        var shipped = InputFiles.Pipeline(InputFiles.ShippedPipeline);
        if (language == ModuleLanguage.CSharp)
        {
            foreach (var module in shipped.Modules.Values.Where(module => module.Code?.Language == ModuleLanguage.Python))
                text = RemoveModule(text, module.Name);
            shipped = ConfigurationFile.ReadPipeline(text, InputFiles.ShippedPipeline).Configuration!;
        }

        var written = Write(name, language, isVectorized, shipped, text, InputFiles.PipelinePath);
        ProjectFiles.AddNodeFiles();
        return $"Created {InputFiles.PipelinePath} (topics and modules) and {InputFiles.NodeConfigPath} (a local node).\n"
            + $"{ProjectFiles.DescribeLocalZone()}\n{written}";
    }

    private static string Write(
        string name, ModuleLanguage language, bool isVectorized, PipelineConfiguration pipeline, string original, string pipelineFile)
    {
        if (name.Length is 0 or > 100 || !name.All(c => char.IsAsciiLetterOrDigit(c) || c == '_') || !char.IsAsciiLetter(name[0]))
            throw new BadArgumentsException(
                $"\"{name}\" is not a valid module name. It is used in file names, so use 1 to 100 letters, digits and underscores, starting with a letter.");
        if (language == ModuleLanguage.Python && IsTaken(name))
            throw new BadArgumentsException(
                $"\"{name}\" would shadow a Python module of the same name for all other modules. Choose another name.");
        if (pipeline.Modules.ContainsKey(name)) throw new BadArgumentsException($"Module \"{name}\" already exists in {pipelineFile}.");
        var topic = pipeline.Topics.ContainsKey(Topic)
            ? Topic
            // The template reads the fields of the OCPP view "power".
            : pipeline.Topics.Values.FirstOrDefault(declared => declared.Ocpp == OcppView.Power)?.Name
            ?? pipeline.Topics.Keys.FirstOrDefault()
            ?? throw new BadArgumentsException($"{pipelineFile} declares no topic for a module to read.");
        var type = Template.TypeName(name);
        if (language == ModuleLanguage.CSharp && TakenTypes.Contains(type))
            throw new BadArgumentsException($"The class {type} would conflict with a name in the generated code. Choose another name.");
        var folder = Path.Combine(Path.GetDirectoryName(pipelineFile) ?? "", CodeOptions.DefaultFolder);
        var (code, files, next) = language == ModuleLanguage.Python
            ? Python(name, folder, isVectorized) : CSharp(type, name, folder, new CSharpSources(name, pipeline.Topics[topic], isVectorized));
        var entry = $$"""
            "{{name}}": { "topics": ["{{topic}}"], "code": "{{code}}"{{(isVectorized ? ", \"vectorized\": true" : "")}} }
            """;
        var text = AddEntry(original, "modules", $"    {entry}", pipeline.Modules.Count > 0);
        var wrong = ConfigurationFile.ReadPipeline(text, pipelineFile).Problems;
        if (wrong.Count > 0)
            throw new BadArgumentsException(
                $"Cannot add the module to {pipelineFile}: {wrong[0].Rule}\nAdd this entry under \"modules\":\n{entry}");
        if (files.FirstOrDefault(file => File.Exists(file.Path)) is { Path: not null } taken)
            throw new BadArgumentsException($"{taken.Path} already exists.");
        foreach (var (path, content) in files)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, content);
        }

        File.WriteAllText(pipelineFile, text);
        return $"Created {string.Join(", ", files.Select(file => file.Path))}.\nAdded {name} to {pipelineFile}.\n"
            + $"Next steps:\n{string.Join('\n', next.Concat(NextSteps(name, pipelineFile, pipeline.Topics[topic])).Select(line => "  " + line))}";
    }

    // Removes a module of the shipped pipeline, with the comma and the comments before it. The first module there is built in.
    private static string RemoveModule(string text, string name)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        var reader = new Utf8JsonReader(bytes, WithComments);
        for (var previousEnd = 0; reader.Read(); previousEnd = (int)reader.BytesConsumed)
        {
            if (reader.CurrentDepth != 2 || reader.TokenType != JsonTokenType.PropertyName || !reader.ValueTextEquals(name)) continue;
            reader.Skip();
            return Encoding.UTF8.GetString([.. bytes[..previousEnd], .. bytes[(int)reader.BytesConsumed..]]);
        }

        return text;
    }

    // Returns false if Python is not installed, because the name cannot be checked then.
    private static bool IsTaken(string name)
    {
        try
        {
            string[] arguments = ["-I", "-c", "import importlib.util, sys; sys.exit(9 if importlib.util.find_spec(sys.argv[1]) else 0)", name];
            return Process.RunAndCaptureText(CodeFinder.InterpreterOf(CodeOptions.DefaultPython), arguments).ExitStatus.ExitCode == 9;
        }
        catch (Win32Exception)
        {
            return false;
        }
    }

    /// <summary>Inserts an entry after the opening brace of "modules" or "topics". The rest of the file stays unchanged.</summary>
    internal static string AddEntry(string text, string section, string entry, bool hasOthers)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        var reader = new Utf8JsonReader(bytes, WithComments);
        while (reader.Read())
        {
            if (reader.CurrentDepth != 1 || reader.TokenType != JsonTokenType.PropertyName || !reader.ValueTextEquals(section)
                || !reader.Read()) continue;
            var at = (int)reader.TokenStartIndex + 1;
            var (before, after) = (Encoding.UTF8.GetString(bytes.AsSpan(0, at)), Encoding.UTF8.GetString(bytes.AsSpan(at)).TrimStart('\n'));
            return $"{before}\n{entry}{(hasOthers ? ",\n" : "\n  ")}{after}";
        }

        return text;
    }

    private static (string Code, IReadOnlyList<(string Path, string Content)> Files, IReadOnlyList<string> Next) Python(
        string name, string folder, bool isVectorized) =>
        ($"python:{name}:{name}",
            [
                (Path.Combine(folder, $"{name}.py"), Template.Read(isVectorized ? "vectorized_module.py" : "module.py", name)),
                (Path.Combine(folder, $"test_{name}.py"), Template.Read(
                    isVectorized ? "vectorized_test_module.py" : "test_module.py", name)),
            ],
            [$"python3 -m unittest discover {folder}"]);

    private static (string Code, IReadOnlyList<(string Path, string Content)> Files, IReadOnlyList<string> Next) CSharp(
        string type, string name, string folder, CSharpSources sources)
    {
        var project = Path.Combine(folder, type);
        var tests = Path.Combine(folder, $"{type}.Tests");
        return ($"csharp:{type}/bin/{type}.dll#Modules.{type}",
            [
                (Path.Combine(project, $"{type}.csproj"), Template.Read("Module.csproj", name, Core(project))),
                (Path.Combine(project, $"{type}.cs"), sources.Module),
                (Path.Combine(tests, $"{type}.Tests.csproj"), Template.Read("ModuleTests.csproj", name, TestKit(tests))),
                (Path.Combine(tests, $"{type}Tests.cs"), sources.Tests),
            ],
            [
                .. ProgramName.IsInstalled
                    ? ["dotnet nuget add source FOLDER     # the package source of this tool, if it is not yet one of your sources"]
                    : Array.Empty<string>(),
                $"dotnet build {project}",
                $"dotnet test {tests}",
            ]);
    }

    private static IEnumerable<string> NextSteps(string name, string pipeline, TopicConfiguration topic) =>
    [
        $"analytics config apply {pipeline}     # add the module to a node that runs in this folder",
        $"analytics modules deploy {pipeline}   # upload the module to a cluster",
        $"analytics modules try {name} --station ID --watch     # call it on every save, with a station's live data",
        // The simulated stations send only the default topics.
        .. topic is { Name: Topic, IsDerived: false } ? ["analytics demo     # run it with simulated stations"] : Array.Empty<string>(),
    ];

    // An installed tool's folder changes with every version and machine, so projects refer to its packages. A built or unpacked tool has no
    // packages, so projects refer to its folder.
    private static string FromPackage(string reference) => $"""
          <!-- This package comes from the same source as the analytics tool. If "dotnet nuget list source" does not show that source,
               add it with "dotnet nuget add source FOLDER". -->
          <ItemGroup>
            <PackageReference {reference} />
          </ItemGroup>
        """;

    private static string FromProgram(string project, params string[] items) => $"""
          <PropertyGroup>
            <!-- The directory that contains the analytics tool. -->
            <AnalyticsHome Condition="'$(AnalyticsHome)' == ''">{SecurityElement.Escape(ProgramFolderFrom(project))}</AnalyticsHome>
          </PropertyGroup>
          <ItemGroup>
            {string.Join("\n    ", items)}
          </ItemGroup>
        """;

    private static string ProgramFolderFrom(string project) => Path.GetRelativePath(Path.GetFullPath(project), AppContext.BaseDirectory).TrimEnd('/');

    // The program already provides this assembly at run time.
    private static string Core(string project) => ProgramName.IsInstalled
        ? FromPackage($"""Include="Analytics.Actors.Core" Version="{ProductVersion.Text}" ExcludeAssets="runtime" """.TrimEnd())
        : FromProgram(
            project, """<Reference Include="Analytics.Actors.Core" HintPath="$(AnalyticsHome)/Analytics.Actors.Core.dll" Private="false" />""");

    // The test kit runs records as a node does, so it needs all files of a node. MSBuild finds the libraries of the referenced assemblies.
    // A self-contained program also has the assemblies of the runtime, which must not be referenced.
    private static string TestKit(string project) => ProgramName.IsInstalled
        ? FromPackage($"""Include="Analytics.Actors.Node" Version="{ProductVersion.Text}" """.TrimEnd())
        : FromProgram(project,
            """<Reference Include="$(AnalyticsHome)/Analytics.Actors.*.dll" />""",
            """<Reference Include="$(AnalyticsHome)/System.Diagnostics.DiagnosticSource*.dll" />""",
            """<None Include="$(AnalyticsHome)/python/**/*.py" LinkBase="python" CopyToOutputDirectory="PreserveNewest" />""",
            """<None Include="$(AnalyticsHome)/cluster-config/modules/*.dll" LinkBase="cluster-config/modules" CopyToOutputDirectory="PreserveNewest" />""");
}
