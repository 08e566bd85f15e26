using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using static Analytics.Actors.Tests.Modules.Workers.ModuleFolder;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests what a module's version depends on, that it describes the code that ran, and the checks of <c>files</c>.</summary>
[Trait("Tier", "Component")]
public sealed class ModuleVersionTests
{
    private const string Keys = """ "files": ["data/model.txt"], "settings": { "a": 1, "b": { "x": "${HOME}", "y": 2 } }""";
    private const string UserModule = "csharp:Analytics.Actors.Tests.dll#Analytics.Actors.Tests.Modules.Code.UserModule";

    private const string Code = """
        import os, pathlib, helper
        MODEL = (pathlib.Path(__file__).parent / "data/model.txt").read_text()
        def f(station_id, module_input, settings):
            from pack import late
            if station_id == "crash":
                os._exit(1)
            return None if station_id == "none" else {"v": [helper.V, late.V, MODEL]}
        """;

    [Fact]
    public async Task A_library_that_pip_installed_in_the_module_folder_is_not_part_of_the_version()
    {
        await using var folder = new ModuleFolder().Write("vendored/__init__.py", "n = 1")
            .Write("m.py", "import vendored\ndef f(station_id, module_input): return {'loader': type(vendored.__loader__).__name__}")
            .Write("vendored-1.0.dist-info/RECORD", "vendored/__init__.py,,\nm.py,,\n");
        var first = await folder.CallAsync();
        ModuleFolder.Text(first.Json).ShouldBe("""{"loader":"SourceFileLoader"}""");

        (await folder.Write("vendored/__init__.py", "n = 22").Loader.ReloadAsync("m")).ShouldBeNull();
        (await folder.CallAsync()).Version.ShouldBe(first.Version);
        (await folder.Write("m.py", "def f(station_id, module_input): return {'n': 1}").Loader.ReloadAsync("m")).ShouldBeNull();
        var own = (await folder.CallAsync()).Version;
        (await folder.Write("m.py", "def f(station_id, module_input): return {'n': 22}").Loader.ReloadAsync("m")).ShouldBeNull();
        (await folder.CallAsync()).Version.ShouldNotBe(own);
    }

    [Fact]
    public async Task The_version_ignores_paths_key_order_and_unrelated_files()
    {
        await using ModuleFolder one = Sample().Use(Keys), other = Sample().Write("unrelated.py", "V = 1");
        other.Use(""" "settings": { "b": { "y": 2, "x": "${HOME}" }, "a": 1 }, "files": ["data/model.txt"], "retries": 0""");
        var version = (await one.CallAsync()).Version.ShouldNotBeNull();
        version.ShouldMatch("^[0-9a-f]{12}$");
        (await other.CallAsync("none")).Version.ShouldBe(version);
        ModuleVersions.Of(one.Module).ShouldBe([version]);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task The_version_changes_with_code_imports_files_and_settings()
    {
        await using var folder = Sample().Use(Keys);
        List<string?> versions = [(await folder.CallAsync()).Version];
        foreach (var file in (string[])["m.py", "helper.py", "pack/late.py", "pack/inner.py", "data/model.txt"])
        {
            await File.AppendAllTextAsync(Path.Combine(folder.Root, file), "\n# changed");
            (await folder.Loader.ReloadAsync("m")).ShouldBeNull();
            versions.Add((await folder.CallAsync()).Version);
        }

        versions.Add((await folder.Use(Keys.Replace("\"a\": 1", "\"a\": 2", StringComparison.Ordinal)).CallAsync()).Version);
        versions.ShouldBeUnique();
    }

    [Fact]
    public async Task The_version_ignores_the_value_of_a_secret()
    {
        var variable = $"SECRET_{Guid.NewGuid():n}";
        await using var folder = new ModuleFolder("def f(station_id, module_input, settings): return settings", variable: variable);
        Environment.SetEnvironmentVariable(variable, "one");
        var before = await folder.Use($"\"settings\": {{ \"token\": \"${{{variable}}}\" }}").CallAsync();
        Environment.SetEnvironmentVariable(variable, "two");
        (await folder.Loader.ReloadAsync("m")).ShouldBeNull();
        var after = await folder.CallAsync();
        (Text(after.Json), after.Version).ShouldBe(("""{"token":"two"}""", before.Version));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_later_process_runs_the_loaded_code_after_a_refused_reload()
    {
        await using var folder = Sample().Use(Keys);
        var before = await folder.CallAsync();
        folder.Write("m.py", "raise ValueError('broken')").Write("helper.py", "V = 2");
        Directory.Delete(Path.Combine(folder.Root, "pack"), true);
        (await folder.Loader.ReloadAsync("m")).ShouldNotBeNull().ShouldContain("broken");
        await Should.ThrowAsync<ModuleCallException>(() => folder.CallAsync("crash"));
        var after = await folder.CallAsync();
        (Text(after.Json), after.Version).ShouldBe((Text(before.Json), before.Version));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_later_process_that_reads_a_replaced_data_file_has_its_version()
    {
        await using var folder = Sample().Use(Keys);
        var before = await folder.CallAsync();
        folder.Write("data/model.txt", "new");
        (await folder.CallAsync()).Version.ShouldBe(before.Version);
        await Should.ThrowAsync<ModuleCallException>(() => folder.CallAsync("crash"));
        var after = await folder.CallAsync();
        Text(after.Json).ShouldBe("""{"v":[1,1,"new"]}""");
        after.Version.ShouldNotBe(before.Version);
        folder.Warnings.ShouldContain(warning => warning.Contains("modules reload m", StringComparison.Ordinal));
        (await folder.Loader.ReloadAsync("m")).ShouldBeNull();
        (await folder.CallAsync()).Version.ShouldBe(after.Version);
    }

    [Fact]
    public async Task A_missing_file_refuses_a_check_and_a_reload_of_a_running_module()
    {
        await using var folder = Sample().Use(Keys);
        var before = await folder.CallAsync();
        File.Delete(Path.Combine(folder.Root, "data/model.txt"));
        (await folder.CheckAsync(Keys)).ShouldNotBeNull().ShouldStartWith($"files: \"data/model.txt\" was not found at {folder.Root}/data/model.txt");
        (await folder.Loader.ReloadAsync("m")).ShouldNotBeNull().ShouldContain("was not found");
        (await folder.CallAsync()).Version.ShouldBe(before.Version);
    }

    [Theory]
    [InlineData("../outside.txt", "is outside the allowed folders")]
    [InlineData("/model.txt", "must be a path relative to")]
    [InlineData("data", "is a folder")]
    public async Task A_file_must_be_a_file_inside_the_code_folders(string name, string message)
    {
        await using var folder = Sample();
        (await folder.CheckAsync($"\"files\": [\"{name}\"]")).ShouldNotBeNull().ShouldContain(message);
    }

    [Fact]
    public void A_plan_reports_files_only_if_the_list_has_changed()
    {
        var before = ModuleFolder.Pipeline("\"files\": [\"a.txt\"]");
        ConfigurationPlan.Of(before, ModuleFolder.Pipeline("\"files\": [\"a.txt\"]")).Changes.ShouldBeEmpty();
        ConfigurationPlan.Of(before, ModuleFolder.Pipeline("\"files\": [\"b.txt\"]")).Changes.ShouldHaveSingleItem().Change.ShouldContain("b.txt");
    }

    [Fact]
    public async Task A_csharp_module_has_a_version_that_includes_its_files()
    {
        await using var folder = new ModuleFolder().Write("model.txt", "1");
        (await folder.CheckAsync("\"files\": [\"absent.txt\"]", UserModule)).ShouldNotBeNull().ShouldContain("was not found");
        var keys = $"\"files\": [\"{Path.GetRelativePath(AppContext.BaseDirectory, folder.Root)}/model.txt\"]";
        var before = (await folder.Use(keys, UserModule).CallAsync()).Version.ShouldNotBeNull();
        (await folder.Loader.ReloadAsync("m")).ShouldBeNull();
        (await folder.CallAsync()).Version.ShouldBe(before);
        (await folder.Write("model.txt", "2").Loader.ReloadAsync("m")).ShouldBeNull();
        (await folder.CallAsync()).Version.ShouldNotBe(before);
    }

    [Fact]
    public async Task Shipped_and_embedded_modules_have_versions()
    {
        await using var local = LocalModules.Load(ModuleFolder.Pipeline(), new CodeOptions(), TextWriter.Null);
        foreach (var module in (IModule[])[local.ByName["load_prediction"], ModuleVersions.WithVersion(new Embedded())])
        {
            var result = await module.CallAsync(WorkerGroupTests.Input("S1"), CancellationToken.None);
            ModuleVersions.Of(module).ShouldBe([CallOutcome.Of(result).Version.ShouldNotBeNull()]);
        }
    }

    private static ModuleFolder Sample() => new ModuleFolder(Code).Write("helper.py", "V = 1").Write("data/model.txt", "old")
        .Write("pack/__init__.py", "").Write("pack/late.py", "from .inner import V").Write("pack/inner.py", "V = 1");

    private sealed class Embedded : SynchronousModule
    {
        public override string Name => "embedded";

        public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) => ModuleResult.Nothing;
    }
}
