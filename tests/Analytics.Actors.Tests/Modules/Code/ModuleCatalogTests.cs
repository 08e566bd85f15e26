using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Core.Modules;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>A sample user module for <see cref="ModuleCatalog.LoadFrom"/> to find in this assembly.</summary>
public sealed class UserModule : SynchronousModule
{
    public override string Name => "customer_mining";

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) =>
        ModuleResult.Write(writer => writer.WriteString("greeting", "hello " + input.Station));
}

public class ModuleCatalogTests
{
    private sealed class Named(string name) : SynchronousModule
    {
        public override string Name => name;
        public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) => ModuleResult.Nothing;
    }

    [Fact]
    public async Task Built_in_modules_are_found_by_their_pipeline_names()
    {
        var catalog = ModuleCatalog.WithBuiltIns();
        catalog.Names.ShouldBe(["evaluation_model", "load_prediction", "reliability", "station_guidance"]);
        var grid = JsonInput.Of($$"""{"outputPowerPerStationAvg": [{{string.Join(',', Enumerable.Repeat(20, 168))}}]}""");
        var forecast = await catalog.Find("load_prediction")!.CallAsync(grid, CancellationToken.None);
        forecast.Json.ToArray().ShouldBe(new LoadPrediction().Call(grid, CancellationToken.None).Json.ToArray());
        catalog.Find("pv_prediction").ShouldBeNull();
    }

    [Fact]
    public async Task The_pipelines_code_tables_reach_the_evaluation()
    {
        var catalog = ModuleCatalog.WithBuiltIns(new Dictionary<string, IReadOnlyDictionary<string, string>>
        {
            ["workStates"] = new Dictionary<string, string> { ["07"] = "working" },
        });
        var input = JsonInput.Of("""{"device_host_dcdc": [{"dcWorkStatus": ["07"]}]}""");
        var result = (await catalog.Find("evaluation_model")!.CallAsync(input, CancellationToken.None)).Element();
        result!.Value.GetProperty("dcModulesAtWorkShare").GetDouble().ShouldBe(1);
    }

    [Fact]
    public void A_user_module_replaces_a_built_in_module()
    {
        var own = new Named("load_prediction");
        ModuleCatalog.WithBuiltIns().Add(own).Find("load_prediction").ShouldBeSameAs(own);
    }

    [Fact]
    public void Two_user_modules_with_the_same_name_are_rejected()
    {
        var catalog = ModuleCatalog.WithBuiltIns().Add(new Named("load_prediction"));
        Should.Throw<ArgumentException>(() => catalog.Add(new Named("load_prediction"))).Message.ShouldContain("load_prediction");
        Should.Throw<ArgumentException>(() => catalog.Add(new Named(" ")));
    }

    [Fact]
    public async Task Modules_of_an_assembly_are_created_and_run()
    {
        // The load context has its own copy of the type. Only IModule is shared with this process.
        var modules = ModuleCatalog.LoadFrom(typeof(UserModule).Assembly.Location);
        modules.Select(one => one.GetType().Name)
            .ShouldBe([nameof(BreakableModule), nameof(ConnectedModule), nameof(HangsOnReplayModule), nameof(UserModule)]);
        var module = modules[^1];
        module.ShouldNotBeOfType<UserModule>();
        module.Name.ShouldBe("customer_mining");
        var result = (await module.CallAsync(JsonInput.Of("{}"), CancellationToken.None)).Element();
        result!.Value.GetProperty("greeting").GetString().ShouldBe("hello S1");
    }

    [Fact]
    public void A_file_without_modules_is_rejected_with_its_path()
    {
        Should.Throw<ModuleLoadException>(() => ModuleCatalog.LoadFrom("/nowhere/modules.dll")).Message.ShouldContain("/nowhere/modules.dll");
        Should.Throw<ModuleLoadException>(() => ModuleCatalog.LoadFrom(typeof(Shouldly.Should).Assembly.Location)).Message.ShouldContain("parameterless");
        var text = Path.Combine(AppContext.BaseDirectory, "analytics.runtimeconfig.json");
        File.Exists(text).ShouldBeTrue();
        Should.Throw<ModuleLoadException>(() => ModuleCatalog.LoadFrom(text)).Message.ShouldContain(text);
    }
}
