using System.Text;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Handlers;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Modules.Workers;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>Tests how batch handlers are loaded, checked, reloaded and called, with real Python processes.</summary>
[Trait("Tier", "Component")]
public sealed class HandlerLoadingTests : IAsyncLifetime
{
    private const string Batch = """ "batch": { "handler": "python:h:handler" } """;
    private const string Module = "def f(station_id, module_input):\n    return {}\n";
    private const string Upload = """
        {"batch_id":"T:0:7","module":"m","stations":[{"kw":2,"station_id":"S1"}],"expected_count":3,"failed":["S2"],"missing":["S3"],"revision":2,"version":"v"}
        """;

    private readonly ModuleFolder folder = new(Module);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await folder.DisposeAsync();

    [Theory]
    [InlineData("def handler(batch, results_list): return {batch: results_list}", """{"T:0:7":[{"kw":2,"station_id":"S1"}]}""")]
    [InlineData("async def handler(b, r, revision, *, missing, failed=None): return {'all': [revision, missing, failed]}", """{"all":[2,["S3"],["S2"]]}""")]
    [InlineData("def handler(b, r, **more): return more", """{"failed":["S2"],"missing":["S3"],"revision":2,"expected_count":3,"module":"m","version":"v"}""")]
    [InlineData("def handler(failed, missing, other=5): return {'all': [failed, len(missing), other]}", """{"all":["T:0:7",1,5]}""")]
    [InlineData("import dataclasses\n@dataclasses.dataclass\nclass Sum:\n    kw: float\ndef handler(b, r): return Sum(float('nan'))", """{"kw":null}""")]
    [InlineData("def handler(b, r): pass", "")]
    [Trait("Tier", "Gate")]
    public async Task A_Python_handler_receives_the_parameters_that_it_declares(string code, string expected)
    {
        folder.Write("h.py", code);
        (await CallAsync(Batch)).ShouldBe(expected);
    }

    [Theory]
    [InlineData("def handler(results): pass", "cannot be called with (batch_id, results)")]
    [InlineData("def handler(batch_id, results, state): pass", "Its other parameters can be failed, missing, revision")]
    [InlineData("def upload(batch_id, results): pass", "h has no attribute handler. Available functions: upload")]
    [InlineData("def handler(batch_id, results)", "SyntaxError")]
    [Trait("Tier", "Gate")]
    public async Task A_handler_that_cannot_be_called_is_refused(string code, string problem)
    {
        folder.Write("h.py", code);
        (await folder.CheckAsync(Batch)).ShouldNotBeNull().ShouldContain(problem);
    }

    [Fact]
    public void Config_check_names_the_key_of_a_handler_outside_the_allowed_folders()
    {
        folder.Write("modules/m.py", Module).Write("h.py", "def handler(b, r): pass").Write("pipeline.json", $$"""
            { "topics": { "T": {} }, "modules": { "m": { "topics": ["T"], "code": "python:m:f", {{Batch}} } } }
            """);
        var checkedFile = PipelineFiles.CheckFile(Path.Combine(folder.Root, "pipeline.json"));
        checkedFile.ExitCode.ShouldBe(2);
        checkedFile.Error.ShouldContain("modules.m.batch.handler: value \"python:h:handler\": h.py was not found in");
    }

    [Theory]
    [InlineData("python:m:handler", """{"loaded":false}""")]
    [InlineData("python:h:handler", """{"loaded":true}""")]
    public async Task Load_runs_for_a_handler_only_in_a_file_of_its_own(string handler, string expected)
    {
        const string Code = "seen = []\ndef load(settings): seen.append(1)\ndef handler(b, r): return {'loaded': bool(seen)}\n";
        folder.Write("m.py", Module + Code).Write("h.py", Code);
        (await CallAsync($$""" "batch": { "handler": "{{handler}}" } """)).ShouldBe(expected);
    }

    [Fact]
    public async Task Unload_also_runs_for_a_handler_in_the_file_of_its_module()
    {
        var sent = Path.Combine(folder.Root, "sent");
        folder.Write("m.py", $$"""
            {{Module}}
            buffer = []
            def handler(batch_id, results):
                buffer.append(batch_id)
                return {}
            def unload():
                with open("{{sent}}", "a") as file: file.writelines(buffer)
            """);
        await CallAsync(""" "batch": { "handler": "python:m:handler" } """);

        await folder.Loader.DisposeAsync();

        (await File.ReadAllTextAsync(sent)).ShouldBe("T:0:7");
    }

    [Theory]
    [InlineData("python:h:handler", """{"unit":"MW"}""")]
    [InlineData(UserHandler.Code, """{"of":"m T:0:7 2 3 MW","stations":"S1","failed":"S2","total":2}""")]
    [Trait("Tier", "Gate")]
    public async Task A_module_and_its_handler_share_the_settings_and_a_key_of_neither_is_refused(string handler, string expected)
    {
        const string Settings = "import dataclasses\n@dataclasses.dataclass\nclass Settings:\n";
        folder.Write("m.py", $"{Settings}    factor: int = 1\ndef f(station_id, module_input, settings: Settings): return settings")
            .Write("h.py", $"{Settings}    unit: str = 'kW'\ndef handler(b, r, settings: Settings): return settings");
        var keys = $$""" "batch": { "handler": "{{handler}}" }, "settings": { "factor": 3, "unit": "MW" } """;
        (await folder.CheckAsync(keys)).ShouldBeNull();
        (await CallAsync(keys)).ShouldBe(expected);
        ModuleFolder.Text((await folder.CallAsync()).Json).ShouldBe("""{"factor":3}""");
        (await folder.CheckAsync(keys.Replace("factor", "factr", StringComparison.Ordinal))).ShouldStartWith("settings.factr: unknown setting. Neither");
    }

    [Fact]
    public async Task A_type_that_is_no_handler_is_refused() =>
        (await folder.CheckAsync(""" "batch": { "handler": "csharp:Analytics.Actors.Tests.dll#Analytics.Actors.Tests.Modules.Code.UserModule" } """))
        .ShouldEndWith("Call(string batchId, IReadOnlyList<Result> results, string[] failed)");

    [Fact]
    public async Task A_reload_replaces_the_module_and_its_handler_or_neither()
    {
        folder.Write("h.py", "def handler(b, r): return {'n': 1}");
        (await CallAsync(Batch)).ShouldBe("""{"n":1}""");
        await folder.CallAsync();
        var version = ModuleVersions.Of(folder.Module);

        folder.Write("m.py", "def f(station_id, module_input): return {'new': True}").Write("h.py", "def handler(");
        (await folder.Loader.ReloadAsync("m")).ShouldStartWith("batch handler: SyntaxError");
        ModuleVersions.Of(folder.Module).ShouldBe(version);
        (await CallAsync(Batch)).ShouldBe("""{"n":1}""");

        folder.Write("h.py", "def handler(b, r): return {'n': 2}");
        (await folder.Loader.ReloadAsync("m")).ShouldBeNull();
        (await CallAsync(Batch)).ShouldBe("""{"n":2}""");
        ModuleFolder.Text((await folder.CallAsync()).Json).ShouldBe("""{"new":true}""");
    }

    private async Task<string> CallAsync(string keys)
    {
        var state = new HandlerCallState { Module = "m", Batch = new OpenBatch { BatchId = "T:0:7" }, Upload = ByteString.CopyFrom(Upload, Encoding.UTF8) };
        var handler = folder.Use(keys).Loader.Use(ModuleFolder.Pipeline(keys))["m.handler"];
        var result = await handler.CallAsync(new HandlerCall("", state, 1).ToInput(), CancellationToken.None).AsTask().EventuallyAsync();
        return ModuleFolder.Text(result.Json);
    }
}
