using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Node.Testing;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Vectorized modules that are loaded from an assembly and run on the threads of a pool.</summary>
public sealed class CSharpVectorizedTests : VectorizedConformance
{
    private const string Types = "csharp:Analytics.Actors.Tests.dll#Analytics.Actors.Tests.";

    private protected override string Code => $"{Types}Modules.Workers.{nameof(ScriptedModule)}";

    [Fact]
    public async Task Code_that_ignores_cancellation_does_not_hold_the_other_stations()
    {
        await StartAsync();
        var all = await CallAsync(["stuck", .. Healthy(30)]);
        ShouldSucceed(all, 30);
        all["stuck"].Kind.ShouldBe(CallOutcomeKind.Timeout);
    }

    [Fact]
    public async Task A_class_that_does_not_match_the_declaration_fails_to_load()
    {
        (await Folder.CheckAsync(""" "settings": { "log": "" }""", Code)).ShouldNotBeNull().ShouldContain("Add \"vectorized\": true");
        (await Folder.CheckAsync("\"vectorized\": true", $"{Types}Modules.Code.UserModule")).ShouldNotBeNull().ShouldContain("Derive the class from");
    }

    [Fact]
    public async Task The_test_kit_runs_an_instance_and_checks_its_declaration()
    {
        const string Record = """{"topic": "T", "partition": 0, "offset": 0, "timestamp": 1762225200000, "value": {"stationId": "ok"}}""";
        var (file, module) = (Path.Combine(Folder.Root, "pipeline.json"), new ScriptedModule(new(Path.Combine(Folder.Root, "kit.log"))));
        await File.WriteAllTextAsync(file, """{ "topics": { "T": {} }, "modules": { "m": { "topics": ["T"], "vectorized": true } } }""");
        var run = await PipelineRun.OfAsync(file, Record, module);
        run.ResultsOf("m").ShouldHaveSingleItem().GetProperty("id").GetString().ShouldBe("ok");
        run.StateOf("m", "ok").ToString().ShouldBe("""{"n":1}""");
        await Should.ThrowAsync<ModuleLoadException>(() => PipelineRun.OfAsync(file, Record, new SingleStationModule()));
    }
}

/// <summary>The C# module of <see cref="VectorizedConformance"/>.</summary>
public sealed class ScriptedModule(ScriptedModule.Settings settings) : VectorizedModule
{
    public override string Name => "m";

    public override async ValueTask<StationOutcomes> CallAsync(IReadOnlyList<ModuleInput> inputs, CancellationToken cancellation)
    {
        var kinds = inputs.Select(input => input.Station.TrimEnd("0123456789".ToCharArray())).ToHashSet();
        var hangs = kinds.Overlaps(["hang", "stuck"]);
        lock (settings) File.AppendAllLines(settings.Log, [hangs ? $"{inputs.Count} hangs" : $"{inputs.Count}"]);
        if (hangs) await new TaskCompletionSource().Task.WaitAsync(kinds.Contains("stuck") ? CancellationToken.None : cancellation);
        if (kinds.Contains("raise")) throw new InvalidDataException("bad data");
        if (kinds.Contains("null")) return null!;
        var outcomes = new StationOutcomes();
        foreach (var input in inputs.Where(input => input.Station != "omit"))
        {
            var count = input.State.IsEmpty ? 0 : JsonElement.Parse(input.State.Span).GetProperty("n").GetInt32();
            var result = input.Station switch
            {
                "none" => ModuleResult.NoResult("no battery"),
                "invalid" => ModuleResult.FromJson("[1]"u8.ToArray()),
                _ => ModuleResult.Write(json => json.WriteString("id", input.Station)),
            };
            outcomes[input.Station == "unknown" ? "other" : input.Station] = result.WithState(JsonSerializer.SerializeToUtf8Bytes(new { n = count + 1 }));
            if (input.Station == "fail") outcomes.Fail(input.Station, new KeyNotFoundException("no tariff"));
        }

        return outcomes;
    }

    public sealed record Settings(string Log);
}

/// <summary>A module that is not vectorized.</summary>
internal sealed class SingleStationModule : SynchronousModule
{
    public override string Name => "m";

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) => ModuleResult.Nothing;
}
