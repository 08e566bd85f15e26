using System.Runtime.CompilerServices;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tests.Core.Modules;
using Analytics.Actors.Tests.Node.Configuration;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>The settings of <see cref="ConfigurableModule"/>.</summary>
public sealed record ModuleSettings(int Hours, double Price = 0.5, string? Name = null);

/// <summary>A sample user module that takes settings.</summary>
public sealed class ConfigurableModule(ModuleSettings settings) : SynchronousModule
{
    public override string Name => "configurable";

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) =>
        ModuleResult.Write(writer => writer.WriteString("settings", settings.ToString()));
}

/// <summary>A module that depends on its own library, which is not loaded before the first call.</summary>
public sealed class LateModule(ModuleSettings? settings) : SynchronousModule
{
    public override string Name => "late";

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
    {
        var library = typeof(Should).Assembly.GetName().Name;
        return ModuleResult.Write(writer => writer.WriteString("library", $"{library}, {settings?.Hours}"));
    }
}

/// <summary>Tests how a node resolves the code locations in a pipeline. The node loads only what its own configuration file allows.</summary>
public sealed class ModuleCodeTests : IDisposable
{
    private static readonly string Assembly = Path.GetFileName(typeof(ModuleCodeTests).Assembly.Location);

    private readonly string folder = Directory.CreateTempSubdirectory("analytics-code-").FullName;

    [Theory]
    [InlineData("python:load:predict")]
    [InlineData("python:analyses.load:Model.predict")]
    [InlineData("csharp:My.Analyses.dll#My.Analyses.PeakPower")]
    [InlineData("csharp:peak/bin/Peak.dll#Peak")]
    public void Code_is_named_by_language_location_and_name(string text) => ModuleCode.TryParse(text)!.ToString().ShouldBe(text);

    [Theory]
    [InlineData("")]
    [InlineData("load:predict")]
    [InlineData("python:load")]
    [InlineData("python:load:")]
    [InlineData("python:../load:predict")]
    [InlineData("python:load/x:predict")]
    [InlineData("python:load:__globals__")]
    [InlineData("python:load:predict()")]
    [InlineData("python:load:predict\n")]
    [InlineData("csharp:../My.dll#T")]
    [InlineData("csharp:/etc/My.dll#T")]
    [InlineData("csharp:a//My.dll#T")]
    [InlineData("csharp:My.exe#T")]
    [InlineData("csharp:My.dll#")]
    [InlineData("ruby:load:predict")]
    public void An_invalid_code_reference_is_rejected_with_the_expected_form(string text)
    {
        ModuleCode.TryParse(text).ShouldBeNull();
        var problem = Read($$"""{ "topics": ["T"], "code": {{System.Text.Json.JsonSerializer.Serialize(text)}} }""").Problems.ShouldHaveSingleItem();
        problem.Path.ShouldBe("modules.m.code");
        problem.Rule.ShouldContain("python:PACKAGE.MODULE:FUNCTION");
    }

    [Theory]
    [InlineData("""{ "topics": ["T"], "settings": { "a": 1 } }""", "settings", "only to a module with \"code\"")]
    [InlineData("""{ "topics": ["T"], "code": "csharp:M.dll#M", "python": "torch" }""", "python", "is Python")]
    [InlineData("""{ "topics": ["T"], "code": "python:m:f", "settings": [1] }""", "settings", "must be an object")]
    public void Invalid_or_misplaced_code_options_are_rejected(string module, string key, string rule)
    {
        var problem = Read(module).Problems.ShouldHaveSingleItem();
        problem.Path.ShouldBe($"modules.m.{key}");
        problem.Rule.ShouldContain(rule);
    }

    [Fact]
    public void A_file_is_found_only_in_the_allowed_folders()
    {
        Write("a/load.py");
        Write("b/load.py");
        Write("b/pack/inner/__init__.py");
        var options = new CodeOptions { Folders = [Path.Combine(folder, "a"), Path.Combine(folder, "b")] };
        CodeFinder.FindFile(ModuleCode.TryParse("python:load:f")!, options).File.ShouldBe(Path.Combine(folder, "a", "load.py"));
        CodeFinder.FindFile(ModuleCode.TryParse("python:pack.inner:f")!, options).Folder.ShouldBe(Path.Combine(folder, "b"));
        Should.Throw<ModuleLoadException>(() => CodeFinder.FindFile(ModuleCode.TryParse("python:os:getenv")!, options)).Message.ShouldBe(
            $"os.py was not found in {options.Folders[0]} or {options.Folders[1]} (code.folders in the node configuration)");
        Should.Throw<ModuleLoadException>(() => CodeFinder.FindFile(ModuleCode.TryParse("python:load:f")!, new CodeOptions())).Message.ShouldContain(
            "code.folders in the node configuration is empty");
    }

    [Fact]
    public void Only_interpreters_that_the_node_allows_are_used()
    {
        Write("venvs/torch/bin/python3");
        Write("modules/.venv/bin/python");
        Write("evil/bin/python3");
        var options = new CodeOptions { Folders = [Path.Combine(folder, "modules")], Pythons = ["sh", Path.Combine(folder, "venvs/torch")] };
        CodeFinder.FindPython(null, options).ShouldEndWith("/sh");
        CodeFinder.FindPython("torch", options).ShouldBe(Path.Combine(folder, "venvs/torch/bin/python3"));
        CodeFinder.FindPython(options.Pythons[1], options).ShouldBe(Path.Combine(folder, "venvs/torch/bin/python3"));
        CodeFinder.FindPython(".venv", options).ShouldBe(Path.Combine(folder, "modules/.venv/bin/python"));
        foreach (var other in (string[])["../evil", Path.Combine(folder, "evil"), "evil", "python9"])
            Should.Throw<ModuleLoadException>(() => CodeFinder.FindPython(other, options)).Message.ShouldContain("neither an allowed interpreter");
        Should.Throw<ModuleLoadException>(() => CodeFinder.FindPython(null, new CodeOptions { Pythons = ["python9"] })).Message.ShouldContain(
            "Python was not found at \"python9\"");
    }

    [Fact]
    public void Settings_take_secrets_from_variables_that_the_node_allows()
    {
        var options = new CodeOptions { Variables = ["HOME", "ANALYTICS_NOT_SET"] };
        var home = Environment.GetEnvironmentVariable("HOME");
        CodeFinder.FillIn("""{"a":["${HOME}"],"b":"x${HOME}","c":1}""", options).ShouldBe($$"""{"a":["{{home}}"],"b":"x${HOME}","c":1}""");
        Should.Throw<ModuleLoadException>(() => CodeFinder.FillIn("""{"a":{"b":"${PATH}"}}""", options)).Message.ShouldBe(
            "settings.a.b: the environment variable PATH is not listed in code.variables of the node configuration");
        Should.Throw<ModuleLoadException>(() => CodeFinder.FillIn("""{"a":"${ANALYTICS_NOT_SET}"}""", options)).Message.ShouldBe(
            "settings.a: the environment variable ANALYTICS_NOT_SET is not set");
    }

    [Fact]
    public async Task A_class_of_an_assembly_gets_its_settings()
    {
        var module = Make(typeof(ConfigurableModule), """{"hours": 3, "name": "x"}""");
        var result = await module.CallAsync(JsonInput.Of("{}"), CancellationToken.None);
        result.Element()!.Value.GetProperty("settings").GetString().ShouldBe("ModuleSettings { Hours = 3, Price = 0.5, Name = x }");
        // The module comes from its own copy of the assembly but implements this process's IModule.
        module.ShouldNotBeOfType<ConfigurableModule>();
    }

    [Fact]
    public async Task A_library_is_found_however_late_a_module_first_needs_it()
    {
        var module = Make(typeof(LateModule), """{"hours": 3}""");
        GC.Collect();
        GC.WaitForPendingFinalizers();
        var result = await module.CallAsync(JsonInput.Of("{}"), CancellationToken.None);
        result.Element()!.Value.GetProperty("library").GetString().ShouldBe("Shouldly, 3");
    }

    [Fact]
    public void An_assembly_is_unloaded_when_none_of_its_modules_is_in_use()
    {
        var module = Unused();
        for (var round = 0; round < 10 && module.IsAlive; round++)
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
        }

        module.IsAlive.ShouldBeFalse();

        [MethodImpl(MethodImplOptions.NoInlining)]
        WeakReference Unused() => new(Make(typeof(UserModule), null).GetType().Assembly);
    }

    [Theory]
    [InlineData("""{"hour": 3}""", "settings.hour: unknown setting. Did you mean \"hours\"?")]
    [InlineData("""{"hours": "3"}""", "settings.hours")]
    [InlineData(null, "hours")]
    public void Wrong_settings_of_a_class_are_refused(string? settings, string expected) =>
        Should.Throw<ModuleLoadException>(() => Make(typeof(ConfigurableModule), settings)).Message.ShouldContain(expected);

    [Fact]
    public void A_type_that_is_not_a_module_is_rejected_and_a_similar_name_is_suggested()
    {
        Should.Throw<ModuleLoadException>(() => Make(typeof(UserModule), """{"a": 1}""")).Message.ShouldContain("accepts no settings");
        Should.Throw<ModuleLoadException>(() => Make(typeof(ModuleCodeTests), null)).Message.ShouldContain("one public method named Call or CallAsync");
        Should.Throw<ModuleLoadException>(() =>
            ModuleAssembly.Create(new("m", typeof(UserModule).Assembly.Location, "Analytics.Actors.Tests.Modules.Code.UserModul"), ModuleServices.None)).Message
            .ShouldContain("Did you mean \"Analytics.Actors.Tests.Modules.Code.UserModule\"?");
    }

    [Fact]
    public void The_code_allowlist_of_a_node_is_relative_to_its_configuration_file()
    {
        using var node = new ConfigurationFolder($$"""
            { {{ConfigurationFolder.Minimal}},
              "code": { "folders": ["mine", "/opt/analyses"], "pythons": ["python3.12", "venvs/torch"], "variables": ["KEY"] },
              "pools": { "default": 3, "lumina": { "processes": 2, "threads": 4, "memoryBytes": 1000000000 } } }
            """);
        var options = node.Valid();
        options.Code.Folders.ShouldBe([node.In("mine"), "/opt/analyses"]);
        options.Code.Pythons.ShouldBe(["python3.12", node.In("venvs/torch")]);
        options.Code.Variables.ShouldBe(["KEY"]);
        options.Pools["lumina"].ShouldBe(8);
        options.WorkersOf("lumina").ShouldBe(new(2, 4, 1_000_000_000));
        options.WorkersOf("default").ShouldBe(new(3, 1));
        node.Valid(["ANALYTICS__Pools__lumina__processes=5", "ANALYTICS__Code__Folders=/a,/b"]).ShouldSatisfyAllConditions(
            changed => changed.WorkersOf("lumina").ShouldBe(new(5, 4, 1_000_000_000)), changed => changed.Code.Folders.ShouldBe(["/a", "/b"]));
        using var least = new ConfigurationFolder();
        least.Valid().Code.Folders.ShouldBe([least.In("modules")]);
    }

    public void Dispose() => Directory.Delete(folder, true);

    private IModule Make(Type type, string? settings)
    {
        var code = ModuleCode.TryParse($"csharp:{Assembly}#{type.FullName}")!;
        var (_, file) = CodeFinder.FindFile(code, new CodeOptions { Folders = [folder, AppContext.BaseDirectory] });
        return ModuleAssembly.Create(new CSharpCode("m", file, code.Name) { Settings = settings }, ModuleServices.None);
    }

    private static PipelineReadResult Read(string module) =>
        ChargingPipeline.Read(System.Text.Encoding.UTF8.GetBytes($$"""{ "topics": { "T": {} }, "modules": { "m": {{module}} } }"""), "test");

    private void Write(string file)
    {
        var path = Path.Combine(folder, file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, "");
    }
}
