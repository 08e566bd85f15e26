using System.Diagnostics;
using System.Runtime.InteropServices;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Assemblies;
using Analytics.Actors.Tests.Core.Modules;
using Analytics.Actors.Tests.Modules.Workers;
using Analytics.Actors.Tests.Node.Hosting.Deployments;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Authoring;

namespace Analytics.Actors.Tests.Modules.Code.Assemblies;

/// <summary>Tests how a C# module finds its files, and what happens when they change.</summary>
[Trait("Tier", "Gate")]
public sealed class ModuleFileTests
{
    private const string Assembly = "Own/bin/Own.dll";

    [Fact]
    public async Task A_module_finds_its_data_survives_overwritten_code_and_leaves_no_copy()
    {
        string location;
        await using (var folder = new ModuleFolder().Write("Own/factor.txt", "17"))
        {
            folder.Use(""" "files": ["../factor.txt"] """, Install<Reader>(folder.Root));
            folder.Write(Assembly, "a build in progress");
            var result = (await folder.CallAsync()).Element()!.Value;
            result.GetProperty("factor").GetString().ShouldBe("17");
            result.GetProperty("length").GetInt32().ShouldBe(2);
            location = result.GetProperty("location").GetString()!;
            (await folder.Loader.ReloadAsync("m")).ShouldNotBeNull();
            File.Exists(location).ShouldBeTrue();
        }

        await Waiting.UntilAsync(() => Task.FromResult(!File.Exists(location)), () => Task.FromResult("the copy is deleted"));
    }

    [Fact]
    public async Task A_deployment_names_the_native_library_that_only_a_restart_replaces()
    {
        await using var cluster = new DeploymentCluster();
        await cluster.BeginAsync();
        var pipeline = DeploymentCluster.Text().Replace("python:meter:f", Install<Solver>(cluster.PathOf("modules")));

        (await DeployAsync(outer: 10, inner: 1)).ShouldNotContain("restart");
        await cluster.SendAsync("11");
        // The runtime loads this library by its path, so the new one runs.
        var second = await DeployAsync(outer: 20, inner: 1);
        second.ShouldNotContain("restart");
        second.ShouldNotContain("no module version changed");
        await cluster.SendAsync("21");

        (await DeployAsync(outer: 30, inner: 2)).ShouldMatch("previous native library libinner.so, .* restart .*: node-1");
        (await cluster.RunAsync("cluster", "status")).Output.ShouldContain("libinner.so");

        async Task<string> DeployAsync(int outer, int inner)
        {
            var folder = cluster.PathOf("modules/Own/bin");
            await CompileAsync(folder, "libinner.so", $"int inner(void) {{ return {inner}; }}");
            await CompileAsync(folder, "libouter.so", $"int inner(void); int solve(void) {{ return {outer} + inner(); }}", "-L.", "-linner", "-Wl,-rpath,$ORIGIN");
            cluster.Write("unused", pipeline: pipeline);
            var run = await cluster.TryDeployAsync(["--wait", "0", .. outer == 10 ? Array.Empty<string>() : ["--no-rehearsal"]]);
            run.Output.ShouldContain("Loaded on", customMessage: run.Output + run.Error);
            await cluster.SwitchedAsync();
            return run.Output;
        }
    }

    [Fact]
    public async Task A_library_with_unique_symbols_is_stale_although_nothing_links_to_it()
    {
        await using var folder = new ModuleFolder();
        var code = Install<Priced>(folder.Root);
        folder.Use(code: code);
        foreach (var price in (int[])[1, 2])
        {
            // g++ declares a static constexpr member in this way.
            var source = $$"""int price = {{price}}; asm(".type price, %gnu_unique_object"); int get_price(void) { return price; }""";
            await CompileAsync(Path.Combine(folder.Root, "Own/bin"), "libprices.so", source);
            (await folder.Loader.ReloadAsync("m")).ShouldBeNull();
            var module = folder.Loader.Use(ModuleFolder.Pipeline(code: code))["m"];
            (await module.CallAsync(JsonInput.Of("{}"), default)).Element()!.Value.GetProperty("price").GetInt32().ShouldBe(1);
            StaleLibraries.Of(module).ShouldBe(price == 1 ? [] : ["libprices.so"]);
        }
    }

    [Fact]
    public async Task A_command_prints_every_line_of_a_module()
    {
        using var error = new StringWriter();
        await using (var modules = LocalModules.Load(ModuleFolder.Pipeline(), new CodeOptions(), error, warn: _ => { }))
        {
            var log = modules.CreateLog("m");
            for (var row = 0; row < 96; row++) log.Printed(0, $"row {row}", "S1");
        }

        error.ToString().ShouldContain("row 95");
    }

    [Theory]
    [InlineData("linux-x64", "debian.12-x64 linux-arm64 linux-musl-x64 linux-x64 unix")]
    [InlineData("osx-arm64", "debian.12-x64 linux-arm64 linux-musl-x64 linux-x64 osx osx-arm64 unix")]
    public async Task A_deployment_omits_the_files_of_other_platforms(string platform, string kept)
    {
        await using var folder = new ModuleFolder().Write(Assembly, "").Write("data/runtimes/winter/hours.csv", "");
        foreach (var name in "android debian.12-x64 ios linux-arm linux-arm64 linux-musl-x64 linux-x64 osx osx-arm64 osx-x64 unix win win10-x64".Split(' '))
            folder.Write($"Own/bin/runtimes/{name}/native/library", "");
        var files = DeployedFiles.Of(ModuleFolder.Pipeline(code: $"csharp:{Assembly}#Own"), new CodeOptions { Folders = [folder.Root] }, null, platform).Keys;
        files.Where(file => file.EndsWith("library", StringComparison.Ordinal)).Select(file => file.Split('/')[3]).ShouldBe(kept.Split(' '), ignoreOrder: true);
        files.ShouldContain("data/runtimes/winter/hours.csv");
    }

    [Theory]
    [InlineData("Own/Own.cs", true)]
    [InlineData("Own/data/factor.txt", true)]
    [InlineData("Rates/Rates.cs", true)]
    [InlineData("Own/notes.txt", false)]
    [InlineData("Own.Tests/OwnTests.cs", false)]
    public async Task A_deployment_finds_a_change_that_was_not_built(string changed, bool needsBuild)
    {
        await using var folder = new ModuleFolder();
        string[] projects = ["Own/Own.csproj", "Own/Own.cs", "Own/data/factor.txt", "Rates/Rates.csproj", "Own.Tests/Own.Tests.csproj"];
        foreach (var file in (string[])[.. projects, Assembly, "Own/bin/Rates.dll", "Own/bin/data/factor.txt"]) folder.Write(file, "1");
        FindChanges().ShouldBeEmpty();
        folder.Write(changed, "2");
        File.SetLastWriteTimeUtc(Path.Combine(folder.Root, changed), DateTime.UtcNow.AddMinutes(1));
        FindChanges().ShouldBe(needsBuild ? [changed] : []);

        List<string> FindChanges() =>
            OutdatedBuilds.FindChanges(DeployedFiles.Of(ModuleFolder.Pipeline(code: $"csharp:{Assembly}#Own"), new CodeOptions { Folders = [folder.Root] }));
    }

    [Fact]
    public async Task A_pipeline_change_that_takes_a_field_from_a_running_class_is_refused()
    {
        await using var folder = new ModuleFolder();
        var code = Install<Solver>(folder.Root);
        folder.Use(code: code).Warnings.ShouldBeEmpty();
        var changed = Core.Pipeline.PipelineFiles.Valid(ModuleFolder.Pipeline(code: code).Text.Replace("{}", """{ "fields": ["kwh"] }"""));
        (await folder.Loader.CheckAsync(changed)).ShouldHaveSingleItem().Problem.ShouldContain("Input.Kw is no field");
    }

    [Fact]
    public async Task The_timeout_of_a_client_is_a_failure_of_the_tried_call()
    {
        await using var folder = new ModuleFolder().Write("records.jsonl", """{"topic": "T", "value": {"stationId": "S1"}}""");
        folder.Write("pipeline.json", ModuleFolder.Pipeline(code: Install<Impatient>($"{folder.Root}/modules")).Text);
        var run = await CommandRun.RunAsync("modules", "try", "m", "--pipeline", $"{folder.Root}/pipeline.json", "--records", $"{folder.Root}/records.jsonl");
        run.Error.ShouldMatch("m raised TaskCanceledException: no response .*---> TimeoutException: of the client");
        run.Error.ShouldContain("Impatient.Call(");
    }

    [Fact]
    public async Task Offline_commands_learn_from_the_signature_whether_a_class_keeps_state()
    {
        await using var folder = new ModuleFolder();
        var counter = Install<Solver>(folder.Root);
        var echo = $"csharp:{Assembly}#{typeof(Plain.InputBindingTests.Overwriter).FullName}";
        foreach (var code in (string[])[counter, echo])
        {
            await using var modules = LocalModules.Load(ModuleFolder.Pipeline(code: code), new CodeOptions { Folders = [folder.Root] }, TextWriter.Null);
            var (stateful, stateless) = await modules.FindStateUseAsync(default);
            (stateful.Contains("m"), stateless.Contains("m")).ShouldBe((code == counter, code == echo));
        }
    }

    private static string Install<T>(string root)
    {
        Directory.CreateDirectory(Path.Combine(root, "Own/bin"));
        File.Copy(typeof(T).Assembly.Location, Path.Combine(root, Assembly));
        return $"csharp:{Assembly}#{typeof(T).FullName}";
    }

    private static async Task CompileAsync(string folder, string library, string code, params string[] options)
    {
        const string Compiler = "/usr/bin/gcc";
        if (!File.Exists(Compiler)) throw new MissingPackageException("gcc libc6-dev");
        await File.WriteAllTextAsync(Path.Combine(folder, "library.c"), code);
        string[] arguments = ["-shared", "-fPIC", "library.c", $"-Wl,-soname,{library}.1", "-o", library, .. options];
        using var compiler = Process.Start(new ProcessStartInfo(Compiler, arguments) { WorkingDirectory = folder })!;
        await compiler.WaitForExitAsync();
        compiler.ExitCode.ShouldBe(0);
        File.Copy(Path.Combine(folder, library), Path.Combine(folder, $"{library}.1"), overwrite: true);
    }

    public sealed class Reader
    {
        public object Call(ModuleInput input)
        {
            var location = typeof(Reader).Assembly.Location;
            var file = new FileInfo(Path.Combine(Path.GetDirectoryName(location)!, "../factor.txt"));
            return new { location, Factor = File.ReadAllText(file.FullName), file.Length };
        }
    }

    public sealed class Impatient
    {
        public object Call(ModuleInput input) => throw new TaskCanceledException("no response", new TimeoutException("of the client"));
    }

    public sealed class Priced
    {
        public object Call(ModuleInput input) => new { Price = get_price() };

        [DllImport("prices")]
        private static extern int get_price();
    }

    public sealed class Solver
    {
        public PlainCounter.Result Call(PlainCounter.Input input, PlainCounter.State state) => new(++state.N, inner() > 0 ? $"{solve()}" : "");

        [DllImport("inner")]
        private static extern int inner();

        [DllImport("outer")]
        private static extern int solve();
    }
}
