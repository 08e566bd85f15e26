using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Analytics.Actors.Tests.Tidy;

/// <summary>Enforces the coding rules of the repository. Each failure names the location and the remedy.</summary>
public partial class CodingRuleTests
{
    private const int LinesMax = 700;
    private const int CharactersMax = 160;

    // The forbidden words are assembled from pieces, so that this file does not violate its own rules.
    private static readonly Regex Unfinished = new($@"\b({"FIX"}ME|{"TO"}DO|{"HA"}CK)\b");
    private static readonly Regex Sleeping = new($@"\b(Thread\.{"Sleep"}|Task\.{"Delay"})\b");

    private static readonly (Regex Pattern, string Remedy)[] ImpureWords =
    [
        (Clock(), "time comes in with the message (nowMs); only hosts read a clock"),
        (Threads(), "the engine takes one message at a time on its caller's thread; what waits or runs beside belongs to the host"),
        (InputOutput(), "the engine does no I/O: give the host an effect to carry out"),
        (Randomness(), "chance comes in with a seed in the settings, so that the same input gives the same state"),
    ];

    private static readonly string[] Deterministic = ["Core", "Engine", "Charging"];

    // The exceptions to the list above, each with its reason.
    private static readonly (string File, string Word, string Why)[] Allowed =
    [
        ("Engine/Checkpoints/ICheckpointStore.cs", "ValueTask", "the port that hosts implement: databases are waited for"),
        ("Engine/Checkpoints/ICheckpointStore.cs", "IAsyncDisposable", "the same"),
        ("Engine/Checkpoints/ICheckpointStore.cs", "async", "the one helper on that port"),
        ("Engine/Checkpoints/ICheckpointStore.cs", "await", "the one helper on that port"),
        ("Engine/Checkpoints/IDeadLetterStore.cs", "ValueTask", "the port that hosts implement: databases are waited for"),
        ("Engine/Checkpoints/IDeadLetterStore.cs", "async", "the one helper on that port"),
        ("Engine/Checkpoints/IDeadLetterStore.cs", "await", "the one helper on that port"),
        ("Engine/Cluster/IClusterStore.cs", "ValueTask", "the port that hosts implement: databases are waited for"),
        ("Engine/Cluster/IMembershipStore.cs", "ValueTask", "the port that hosts implement: databases are waited for"),
        ("Engine/Checkpoints/IConfigurationStore.cs", "ValueTask", "the port that hosts implement: databases are waited for"),
        ("Engine/Checkpoints/ISchemaVerdictStore.cs", "ValueTask", "the port that hosts implement: databases are waited for"),
        ("Engine/Checkpoints/IShardRows.cs", "ValueTask", "the port that hosts implement: databases are waited for"),
        ("Core/Modules/IModule.cs", "ValueTask", "modules run in the host's pool and may wait"),
        ("Core/Modules/IBatchHandler.cs", "ValueTask", "the interface that users implement: a batch handler may do I/O"),
        ("Core/Modules/VectorizedModule.cs", "ValueTask", "the base class that users derive from: a module may do I/O"),
        ("Core/Modules/VectorizedModule.cs", "async", "the base class awaits the user's code, on a thread of the host"),
        ("Core/Modules/VectorizedModule.cs", "await", "the same"),
        ("Core/Records/Binary/BufferPool.cs", "Lock", "hosts read on one thread and apply on another: buffers go to and fro between them"),
        ("Core/Records/Binary/BufferPool.cs", "lock", "hosts read on one thread and apply on another: buffers go to and fro between them"),
        ("Core/Records/RecordChunk.cs", "Interlocked", "runs that share a chunk are released on different threads"),
        ("Engine/Sources/RoutedRun.cs", "Interlocked", "several executors read one run, and the last one frees it"),
        ("Engine/Nodes/ShardLoads.cs", "ValueTask", "the one helper on the store's port that makes messages"),
        ("Engine/Nodes/ShardLoads.cs", "async", "the same"),
        ("Engine/Nodes/ShardLoads.cs", "await", "the same"),
        ("Engine/Nodes/NodeCore.cs", "Random", "seeded by its settings: pauses before takeovers must differ between nodes"),
    ];

    // The allowed project references. A project that is not listed may reference any project below src.
    private static readonly Dictionary<string, string[]> References = new()
    {
        ["Core"] = [],
        ["Engine"] = ["Core"],
        ["Charging"] = ["Core", "Engine"],
        ["Kafka"] = ["Core", "Engine"],
        ["Storage"] = ["Core", "Engine"],
        ["Modules"] = ["Core"],
        ["Samples"] = ["Core", "Charging"],
        // Node references Samples only to ship its assembly.
        ["Node"] = ["Core", "Engine", "Charging", "Kafka", "Storage", "Modules", "Samples"],
        ["Simulation"] = ["Core", "Engine", "Charging"],
    };

    private static readonly string[] CorePackages =
    [
        "Google.Protobuf", "Grpc.Tools", "Microsoft.CodeAnalysis.PublicApiAnalyzers", "NodaTime", "K4os.Compression.LZ4.Streams", "Snappier",
        "JmesPath.Net",
    ];

    private static readonly HashSet<string> TopLevel = new(StringComparer.Ordinal)
    {
        "src", "tests", "cluster-config", "deploy", "docs", ".ci", ".github", ".git", ".run", "TestResults",
        "Analytics.Actors.sln", "README.md", "LICENSE", "global.json", "analytics", "test.sh",
        ".editorconfig", ".gitignore", ".gitattributes", ".dockerignore", "Directory.Build.props", "Directory.Packages.props", "nuget.config",
        "pyproject.toml", "CHANGELOG.md", "CONTRIBUTING.md", "mkdocs.yml",
    };

    [Fact]
    public void The_deterministic_projects_use_no_clock_threads_IO_or_randomness()
    {
        var findings = new List<string>();
        var used = new HashSet<(string, string)>();
        foreach (var file in Deterministic.SelectMany(project => Repository.Files($"src/Analytics.Actors.{project}", "*.cs")))
        {
            var name = Repository.Relative(file)["src/Analytics.Actors.".Length..];
            foreach (var (line, word, remedy) in Impurities(File.ReadAllText(file)))
            {
                if (Allowed.Any(allowed => allowed.File == name && allowed.Word == word)) used.Add((name, word));
                else findings.Add($"{Repository.Relative(file)}:{line}: {word}: {remedy}");
            }
        }

        findings.AddRange(
            Allowed.Where(allowed => !used.Contains((allowed.File, allowed.Word)))
                .Select(allowed => $"{allowed.File} does not use {allowed.Word} any more: take it from the list of what is allowed"));
        Report(findings);
    }

    [Theory]
    [InlineData("var now = DateTime.UtcNow;", "DateTime.UtcNow")]
    [InlineData("DateTimeOffset.Now.ToString()", "DateTimeOffset.Now")]
    [InlineData("Stopwatch.StartNew()", "Stopwatch")]
    [InlineData("Environment.TickCount64", "Environment.TickCount64")]
    [InlineData("private readonly TimeProvider time;", "TimeProvider")]
    [InlineData("Task.Run(() => 1)", "Task")]
    [InlineData("public async void Go()", "async")]
    [InlineData("new Thread(Run).Start()", "Thread")]
    [InlineData("lock (gate) { }", "lock")]
    [InlineData("Interlocked.Increment(ref count)", "Interlocked")]
    [InlineData("File.ReadAllText(path)", "File.")]
    [InlineData("Console.WriteLine(1)", "Console")]
    [InlineData("var random = new Random();", "Random")]
    [InlineData("Random.Shared.Next()", "Random")]
    [InlineData("Guid.NewGuid()", "Guid.NewGuid")]
    public void The_rule_of_determinism_detects_forbidden_APIs(string code, string word) =>
        Impurities($"class C\n{{\n    {code}\n}}").ShouldHaveSingleItem().ShouldBe((3, word, Impurities($"\n\n{code}").Single().Remedy));

    [Theory]
    [InlineData("// a Task for Thread and DateTime.Now")]
    [InlineData("/// <summary>The lock of a Console.</summary>")]
    [InlineData("var text = \"a Thread in a File.\";")]
    [InlineData("var profile = Profile.Of(topic); var randomness = 5; TaskName();")]
    public void The_rule_of_determinism_ignores_comments_strings_and_longer_identifiers(string code) => Impurities(code).ShouldBeEmpty();

    [Fact]
    public void Projects_have_only_the_allowed_references()
    {
        var findings = new List<string>();
        foreach (var file in Repository.Files("src", "*.csproj").Concat(Repository.Files("tests", "*.csproj")))
        {
            var project = Repository.Relative(Path.GetDirectoryName(file)!);
            var document = XDocument.Load(file);
            foreach (var reference in document.Descendants("ProjectReference").Select(element => element.Attribute("Include")!.Value))
            {
                var target = Repository.Relative(Path.GetDirectoryName(Path.GetFullPath(Path.Combine(Path.GetDirectoryName(file)!, reference)))!);
                var isAllowed = References.TryGetValue(ShortName(project), out var targets)
                    ? targets.Contains(ShortName(target))
                    : target.StartsWith("src/", StringComparison.Ordinal) || project.StartsWith("tests/", StringComparison.Ordinal);
                if (!isAllowed) findings.Add($"{Repository.Relative(file)} refers to {target}: move what is needed to a lower project, or pass it in from Node");
            }

            if (!Deterministic.Contains(ShortName(project))) continue;
            foreach (var package in document.Descendants("PackageReference").Select(element => element.Attribute("Include")!.Value).Except(CorePackages))
                findings.Add($"{Repository.Relative(file)} takes the package {package}: a deterministic project may use only {string.Join(", ", CorePackages)}");
        }

        Report(findings);

        static string ShortName(string project) => project.Split('.')[^1];
    }

    [Fact]
    public void No_file_contains_a_marker_for_unfinished_work()
    {
        var findings = new List<string>();
        foreach (var folder in new[] { "src", "tests", "cluster-config", "deploy" }.Where(folder => Directory.Exists(Path.Combine(Repository.Root, folder))))
        {
            foreach (var file in Repository.Files(folder, "*").Where(IsText))
                findings.AddRange(Lines(file, Unfinished, "do it now, or add it to the limitations in docs/reference/limits.md"));
        }

        Report(findings);
    }

    [Fact]
    public void Tests_wait_for_events_and_never_for_time()
    {
        var findings = new List<string>();
        // A process or a node behind HTTP raises no events, so these two helpers poll with a deadline.
        string[] polling = ["tests/Analytics.Actors.Integration/Support/Wait.cs", "tests/Analytics.Actors.Tests/Support/Waiting.cs"];
        foreach (var file in Repository.Files("tests", "*.cs").Where(file => !polling.Contains(Repository.Relative(file))))
            findings.AddRange(Lines(file, Sleeping, "wait for an event (see EventLog), or move virtual time"));
        Report(findings);
    }

    [Fact]
    public void Every_file_and_every_public_type_is_documented()
    {
        var findings = new List<string>();
        foreach (var file in Repository.Files("src", "*.cs"))
        {
            var lines = File.ReadAllLines(file);
            var first = Array.FindIndex(lines, line => TopLevelType().IsMatch(line));
            if (first < 0)
            {
                // A file of top-level statements has no type that could carry a summary.
                if (!lines.Any(line => line.StartsWith("//", StringComparison.Ordinal)) && lines.Length > 3)
                    findings.Add($"{Repository.Relative(file)}: begin with a comment that says its job");
                continue;
            }

            if (!IsDocumented(lines, first) && !lines.Take(first).Any(line => line.StartsWith("//", StringComparison.Ordinal)))
                findings.Add($"{Repository.Relative(file)}:{first + 1}: say the file's job in the summary of its first type, or in a comment above");
            for (var index = 0; index < lines.Length; index++)
            {
                if (lines[index].StartsWith("public ", StringComparison.Ordinal) && TopLevelType().IsMatch(lines[index]) && !IsDocumented(lines, index))
                    findings.Add($"{Repository.Relative(file)}:{index + 1}: give the public type a summary: what it is, not what it is called");
            }
        }

        Report(findings);
    }

    [Fact]
    public void No_source_file_exceeds_the_line_count_limit() => Report(
        Repository.Files("src", "*.cs").Select(file => (File: file, Count: File.ReadLines(file).Count())).Where(file => file.Count > LinesMax)
            .Select(file => $"{Repository.Relative(file.File)} has {file.Count} lines, {LinesMax} are the most: split it by idea"));

    [Fact]
    public void No_source_line_exceeds_the_length_limit() => Report(
        Repository.Files("src", "*.cs").SelectMany(file => File.ReadLines(file).Select((line, index) => (File: file, Line: index + 1, line.Length)))
            .Where(line => line.Length > CharactersMax)
            .Select(line => $"{Repository.Relative(line.File)}:{line.Line} has {line.Length} characters, {CharactersMax} are the most: give its parts names, or lines of their own"));

    [Fact]
    public void The_repository_root_contains_only_the_allowed_entries() => Report(
        Directory.EnumerateFileSystemEntries(Repository.Root).Select(Path.GetFileName).Where(name => !TopLevel.Contains(name!))
            .Select(name => $"{name}: put it below src, tests, cluster-config or deploy, or add it to the list of what a tool requires at the top"));

    private static List<(int Line, string Word, string Remedy)> Impurities(string code)
    {
        var found = new List<(int, string, string)>();
        var lines = code.Split('\n');
        for (var index = 0; index < lines.Length; index++)
        {
            var line = Texts().Replace(lines[index], "\"\"");
            if (line.IndexOf("//", StringComparison.Ordinal) is var comment and >= 0) line = line[..comment];
            foreach (var (pattern, remedy) in ImpureWords)
            {
                foreach (var word in pattern.Matches(line).Select(match => match.Value).Distinct()) found.Add((index + 1, word, remedy));
            }
        }

        return found;
    }

    private static bool IsDocumented(string[] lines, int type)
    {
        var above = type - 1;
        while (above >= 0 && lines[above].StartsWith('[')) above--;
        for (; above >= 0 && lines[above].StartsWith("///", StringComparison.Ordinal); above--)
        {
            if (lines[above].Contains("<summary>", StringComparison.Ordinal) || lines[above].Contains("<param ", StringComparison.Ordinal)
                || lines[above].Contains("<inheritdoc", StringComparison.Ordinal))
                return true;
        }

        return false;
    }

    private static IEnumerable<string> Lines(string file, Regex pattern, string remedy) => File.ReadLines(file)
        .Select((line, index) => (Text: line, Number: index + 1)).Where(line => pattern.IsMatch(line.Text))
        .Select(line => $"{Repository.Relative(file)}:{line.Number}: {pattern.Match(line.Text).Value}: {remedy}");

    private static bool IsText(string file) =>
        Path.GetExtension(file) is ".cs" or ".proto" or ".json" or ".md" or ".sh" or ".csproj" or ".sql" or ".py" or ".yaml" or ".yml" or ".html" or ".css"
        or ".js" or ".ts" or "";

    private static void Report(IEnumerable<string> findings) => string.Join('\n', findings).ShouldBe("");

    [GeneratedRegex(@"\b(DateTime(Offset)?\.(Utc)?(Now|Today)|Stopwatch|Environment\.TickCount(64)?|TimeProvider)\b")]
    private static partial Regex Clock();

    // A call's cause has a property named Timer, which is text.
    [GeneratedRegex(@"\b(Task|ValueTask|IAsyncDisposable|async|await|Thread|ThreadPool|Parallel|Monitor|Interlocked|Mutex|Semaphore(Slim)?|Lock|lock|volatile"
        + @"|Threading\.Timer|(?<!\.|string\? )Timer(?! =))\b(?!\s*:)")]
    private static partial Regex Threads();

    [GeneratedRegex(@"\b(File\.|Directory\.|Console|Socket|HttpClient|Process\.|Environment\.GetEnvironmentVariable\b)")]
    private static partial Regex InputOutput();

    [GeneratedRegex(@"\b(Random|RandomNumberGenerator|Guid\.NewGuid)\b(?=[.(\s])")]
    private static partial Regex Randomness();

    [GeneratedRegex(@"""(\\.|[^""\\])*""")]
    private static partial Regex Texts();

    [GeneratedRegex(@"^((public|internal|file|sealed|abstract|static|readonly|partial|unsafe|ref) )*(class|record|struct|interface|enum|delegate) ")]
    private static partial Regex TopLevelType();
}
