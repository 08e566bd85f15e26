using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using static Analytics.Actors.Tests.Modules.Workers.ModuleFolder;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Tests the optional <c>load</c> function of a Python module in real worker processes.</summary>
[Trait("Tier", "Component")]
public sealed class LoadHookTests
{
    private const string Function = "\nseen = []\ndef f(station_id, module_input): return {'seen': seen}\n";
    private const string ReadsModel = "def load(settings): seen.append(int(open(__file__[:-4] + 'model.txt').read()))" + Function;
    private const string NewSettings = "\"settings\": { \"n\": 7 }";

    [Theory]
    [InlineData("def load(settings): seen.append(settings['n'])", "\"settings\": { \"n\": 7 }", "[7]")]
    [InlineData("async def load(*, settings): seen.append(settings)", "", "[{}]")]
    [InlineData("def load(): seen.append(1)", "\"files\": [\"m.py\"]", "[1]")]
    [InlineData("def load(): seen.append(1)", "", "[]")]
    [InlineData("def load(station_id, module_input): seen.append(1)", "", "[]")]
    [InlineData("def load(path): seen.append(1)", "", "[]")]
    [InlineData("from other import load", "", "[]")]
    [Trait("Tier", "Gate")]
    public async Task Only_the_hook_runs_and_it_runs_once(string load, string keys, string expected)
    {
        await using var folder = new ModuleFolder(load + Function).Write("other.py", "def load(settings): raise ValueError()").Use(keys);
        await folder.CallAsync();
        Text((await folder.CallAsync()).Json).ShouldBe($$"""{"seen":{{expected}}}""");
    }

    [Fact]
    public async Task An_async_hook_shares_its_event_loop_and_settings_with_the_calls()
    {
        await using var folder = new ModuleFolder("""
            import asyncio, dataclasses
            @dataclasses.dataclass
            class Settings:
                n: int = 1
            async def load(settings):
                global seen
                seen = (asyncio.get_running_loop(), settings)
            async def f(station_id, module_input, settings: Settings):
                return {"same": seen == (asyncio.get_running_loop(), settings)}
            """);
        Text((await folder.CallAsync()).Json).ShouldBe("""{"same":true}""");
    }

    [Theory]
    [InlineData("def load(settings): raise ValueError('no model')", "ValueError: no model (m.py:1, in load)")]
    [InlineData("async def load(settings): raise SystemExit(3)", "SystemExit: 3 (m.py:1, in load)")]
    [InlineData("def load(settings): __import__('os')._exit(4)", "exited with code 4")]
    [InlineData("import dataclasses\n@dataclasses.dataclass\nclass S:\n    n: int\ndef load(settings: S): pass", "settings.n: is required")]
    [Trait("Tier", "Gate")]
    public async Task A_failing_hook_refuses_a_reload_and_a_new_declaration(string load, string cause)
    {
        await using var folder = new ModuleFolder(Function);
        var before = await folder.CallAsync();
        folder.Write("m.py", load + Function);
        (await folder.Loader.ReloadAsync("m")).ShouldNotBeNull().ShouldContain(cause);
        (await folder.CheckAsync("\"files\": [\"m.py\"]")).ShouldNotBeNull().ShouldContain(cause);
        (await folder.CallAsync()).Version.ShouldBe(before.Version);
        folder.Module.ShouldBeOfType<PythonModule>().Workers.Status.Failure.ShouldBeNull();
    }

    [Fact]
    public async Task An_apply_runs_the_process_that_passed_its_check()
    {
        await using var folder = new ModuleFolder(ReadsModel).Write("model.txt", "1");
        await folder.CallAsync();
        folder.Write("model.txt", "2");
        (await folder.Loader.CheckAsync(ModuleFolder.Pipeline(NewSettings), prepares: true)).ShouldBeEmpty();
        folder.Write("model.txt", "broken");
        Text((await folder.CallAsync()).Json).ShouldBe("""{"seen":[1]}""");
        Text((await folder.Use(NewSettings).CallAsync()).Json).ShouldBe("""{"seen":[2]}""");
    }

    [Theory]
    [InlineData(false, false, NewSettings)]
    [InlineData(true, true, NewSettings)]
    [InlineData(true, false, "")]
    [Trait("Tier", "Gate")]
    public async Task The_process_of_a_plan_or_of_an_abandoned_apply_is_not_used(bool prepares, bool expires, string applied)
    {
        var time = new FakeTimeProvider();
        await using var folder = new ModuleFolder(ReadsModel, time).Write("model.txt", "1");
        (await folder.Loader.CheckAsync(ModuleFolder.Pipeline(NewSettings), prepares)).ShouldBeEmpty();
        if (expires) time.Advance(PreparedModule.Lifetime);
        folder.Write("model.txt", "2");
        Text((await folder.Use(applied).CallAsync()).Json).ShouldBe("""{"seen":[2]}""");
    }

    [Fact]
    public async Task A_hook_that_hangs_is_refused_at_the_limit()
    {
        var time = new FakeTimeProvider();
        await using var folder = new ModuleFolder("def load(settings): __import__('threading').Event().wait()" + Function, time);
        var check = folder.CheckAsync();
        time.Advance(WorkerGroup.StartLimit);
        (await check).ShouldBe("the module did not load within 60 s");
    }

    [Fact]
    public async Task A_module_whose_hook_fails_at_the_start_reports_the_failure()
    {
        await using var folder = new ModuleFolder("def load(settings): open('absent-model.txt')" + Function);
        var workers = folder.Module.ShouldBeOfType<PythonModule>().Workers;
        await workers.LoadAsync().EventuallyAsync();
        workers.Status.Failure.ShouldNotBeNull().ShouldContain("absent-model.txt");
    }
}
