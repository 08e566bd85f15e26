using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration;

/// <summary>Builds C# modules with the SDK and real packages, as users do, and runs them with the program.</summary>
public sealed class CSharpProjectTests : IDisposable
{
    private const string Framework = "net11.0";
    private const string ExtensionUsings = """<Using Include="Microsoft.Extensions.DependencyInjection;Microsoft.Extensions.Logging" />""";
    private const string CountingModule = """
        public sealed class Own : SynchronousModule
        {
            private readonly ILogger log = LoggerFactory.Create(_ => { }).CreateLogger("own");
            public override string Name => "m";
            public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
            {
                var count = input.State.IsEmpty ? 1 : JsonSerializer.Deserialize<Dictionary<string, int>>(input.State.Span)["count"] + 1;
                var value = $"{count} {typeof(JsonSerializer).Assembly.GetName().Version.Major} {log.GetType().Assembly.GetName().Version.Major}";
                return ModuleResult.FromJson(JsonSerializer.SerializeToUtf8Bytes(new { value })).WithState(JsonSerializer.SerializeToUtf8Bytes(new { count }));
            }
        }
        """;

    private readonly TestFolder folder = new();

    public CSharpProjectTests() => Write("records.jsonl", string.Join('\n', Enumerable.Range(1, 3).Select(seq =>
        $$$"""{"topic": "T", "timestamp": {{{1762225200000 + seq}}}, "value": {"stationId": "S1", "seq": {{{seq}}}}}""")));

    public void Dispose() => folder.Dispose();

    [ReleaseFact, Trait(Tier.Trait, Tier.Gate)]
    public async Task A_module_of_the_last_release_keeps_its_own_libraries_its_results_and_its_version()
    {
        const string Logging = """<PackageReference Include="Microsoft.Extensions.Logging" Version="10.0.0" />""";
        var release = Releases.Programs[^1];
        await BuildAsync(Logging + ExtensionUsings + CoreIn(Path.GetDirectoryName(release)!), CountingModule);
        var now = await TraceAsync("Own");
        now.Values.ShouldBe([.. Enumerable.Range(1, 3).Select(count => $"{count} {Environment.Version.Major} 10")], now.Errors);
        now.Version.ShouldBe((await TraceAsync("Own", release)).Version);
    }

    [Fact, Trait(Tier.Trait, Tier.Gate)]
    public async Task What_a_module_writes_to_the_descriptor_of_standard_output_stays_out_of_the_trace()
    {
        await BuildAsync("", """
            public sealed record Input(int Seq);
            public sealed class Native
            {
                public object Call(Input input)
                {
                    Console.OpenStandardOutput().Write("from a library\n"u8);
                    return new { value = "done" };
                }
            }
            """);
        var run = await TraceAsync("Native");
        run.Values.ShouldBe(["done", "done", "done"], run.Errors);
        run.Errors.ShouldContain("from a library");
    }

    [Fact, Trait(Tier.Trait, Tier.Gate)]
    public async Task A_module_keeps_newer_libraries_whose_types_do_not_reach_the_node()
    {
        await BuildAsync(Newer(NewerLibraries.Json, NewerLibraries.Http) + ExtensionUsings + CoreIn(AppContext.BaseDirectory), CountingModule);
        var run = await TraceAsync("Own");
        run.Values.ShouldBe([.. Enumerable.Range(1, 3).Select(count => $"{count} {NewerLibraries.Major} {NewerLibraries.Major}")], run.Errors);
    }

    [Fact, Trait(Tier.Trait, Tier.Gate)]
    public async Task Newer_libraries_are_replaced_where_their_types_reach_the_node()
    {
        await BuildAsync(Newer(NewerLibraries.Json, NewerLibraries.Http) + ExtensionUsings + CoreIn(AppContext.BaseDirectory), """
            public sealed record Input([property: System.Text.Json.Serialization.JsonPropertyName("seq")] int Number);
            public sealed class Plain(ILogger<Plain> log, IHttpClientFactory clients)
            {
                public object Call(Input input)
                {
                    Console.Write("solving");
                    log.LogWarning("Waiting {Seconds} s", clients.CreateClient().Timeout.TotalSeconds);
                    return new { Value = input.Number };
                }
            }
            public sealed class Raw : SynchronousModule
            {
                private readonly HttpClient http = new ServiceCollection().AddHttpClient().BuildServiceProvider().GetRequiredService<HttpClient>();
                public override string Name => "m";
                public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) =>
                    ModuleResult.Write(json => json.WriteNumber("value", input.GetElement("seq").GetInt32()));
            }
            """);
        var raw = await TraceAsync("Raw");
        raw.Values.ShouldBe(["1", "2", "3"], raw.Errors);
        var plain = await TraceAsync("Plain");
        plain.Values.ShouldBe(["1", "2", "3"], plain.Errors);
        plain.Errors.ShouldContain("Module m (station S1) printed: solving");
        plain.Errors.ShouldContain("Module m (station S1): Waiting 100 s");
        (await RunAsync(null, 0, "config", "check")).Errors
            .ShouldMatch($@"warning: .*System.Text.Json \({Environment.Version.Major}.0.0 in the node, {NewerLibraries.Major}.0.0 in the module\)");
    }

    [Fact, Trait(Suite.Trait, Suite.Scenarios)]
    public async Task A_plain_class_that_needs_the_newer_library_is_rejected()
    {
        await BuildAsync(Newer(NewerLibraries.Json), """
            public sealed record Input(int Seq);
            public sealed class Plain { public object Call(Input input) => new { Value = JsonNamingPolicy.TrainCaseUpper.ConvertName("a") }; }
            """);
        Declare("Plain");
        (await RunAsync(null, 2, "config", "check")).Errors.ShouldMatch("System.Text.Json .* needs a newer one.*TrainCaseUpper");
    }

    [Fact, Trait(Suite.Trait, Suite.Scenarios)]
    public async Task The_version_covers_a_referenced_project()
    {
        Write("Rates/Rates.csproj", Project(""));
        List<string> versions = [];
        foreach (var price in (string[])["3", "4"])
        {
            Write("Rates/Rates.cs", $"public static class Rates {{ public static int Price() => {price}; }}");
            await BuildAsync(
                """<ProjectReference Include="../../Rates/Rates.csproj" />""" + CoreIn(AppContext.BaseDirectory),
                "public sealed class Priced { public object Call(ModuleInput input) => new { Value = Rates.Price() }; }");
            var run = await TraceAsync("Priced");
            run.Values.ShouldBe([price, price, price], run.Errors);
            versions.Add(run.Version);
        }

        versions.ShouldBeUnique();
    }

    [Theory, Trait(Suite.Trait, Suite.Scenarios)]
    [InlineData(null)]
    [InlineData("""{ "window": 3, "fields": ["kw", "KW", "to-string", "2nd", "a\"b", { "from": "at", "type": "time" }, { "from": "n", "type": "number" }] }""")]
    [InlineData("""{ "mode": "device", "device": "id", "fields": ["id", "soc"], "shape": { "kind": "devices", "member": "batteries" } }""", "--vectorized")]
    public async Task A_generated_module_passes_its_tests_and_fits_its_pipeline(string? topic, params string[] options)
    {
        if (topic is not null) Write("pipeline.json", $$"""{ "topics": { "T": {{topic}} }, "modules": {} }""");
        await RunAsync(null, 0, ["modules", "new", "peak", "--csharp", .. options]);
        var root = topic is null ? "cluster-config" : ".";
        File.ReadAllText(folder.File($"{root}/pipeline.json")).ShouldNotContain("python:");
        var tests = await RunAsync("dotnet", 0, "test", $"{root}/modules/Peak.Tests", "--disable-build-servers");
        tests.Output.ShouldMatch(@"Passed: +2,");
        tests.Output.ShouldNotMatch("warning (CS|MSB)");
        (await RunAsync(null, 0, "config", "check")).Output.ShouldContain("no problems");
    }

    private static string CoreIn(string program) =>
        $"""<Reference Include="{program}/Analytics.Actors.Core.dll" Private="false" /><Using Include="Analytics.Actors.Core.Modules" />""";

    private static string Project(string items) => $"""
        <Project Sdk="Microsoft.NET.Sdk">
          <PropertyGroup>
            <TargetFramework>{Framework}</TargetFramework><ImplicitUsings>enable</ImplicitUsings><EnableDynamicLoading>true</EnableDynamicLoading>
            <RunAnalyzers>false</RunAnalyzers><NuGetAudit>false</NuGetAudit>
          </PropertyGroup>
          <ItemGroup>{items}</ItemGroup>
        </Project>
        """;

    private string Newer(params string[] libraries) => NewerLibraries.Write(folder.File("libraries"), libraries);

    private void Write(string file, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(folder.File(file))!);
        File.WriteAllText(folder.File(file), text);
    }

    private void Declare(string type) =>
        Write("pipeline.json", $$"""{ "topics": { "T": {} }, "modules": { "m": { "topics": ["T"], "code": "csharp:M/bin/M.dll#{{type}}" } } }""");

    private async Task BuildAsync(string items, string code)
    {
        Write("modules/M/M.csproj", Project(items));
        Write("modules/M/M.cs", $"using System.Text.Json;\n{code}");
        await RunAsync("dotnet", 0, "build", "modules/M", "-o", "modules/M/bin", "--disable-build-servers");
    }

    // Every line of the output must be JSON.
    private async Task<(List<string> Values, string Version, string Errors)> TraceAsync(string type, string? program = null)
    {
        Declare(type);
        var (output, errors) = await RunAsync(program, 0, "trace", "--records", "records.jsonl");
        var uploads = output.Split('\n').Select(line => JsonNode.Parse(line)!).Where(line => $"{line["event"]}" == "upload").Select(line => line["value"]!).ToList();
        return (uploads.ConvertAll(upload => $"{upload["stations"]![0]!["value"]}"), $"{uploads.FirstOrDefault()?["version"]}", errors);
    }

    private async Task<(string Output, string Errors)> RunAsync(string? program, int exitCode, params string[] arguments)
    {
        using var process = AnalyticsProcess.Start(folder.Path, [], arguments, program: program);
        (await process.ExitAsync(Waiting.Timeout)).ShouldBe(exitCode, process.State());
        return (process.Output, process.Errors);
    }
}
