using System.Diagnostics;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Tidy;

namespace Analytics.Actors.Tests.Node.Workers;

/// <summary>Tests that the Python package keeps the public names of all its releases.</summary>
[Trait("Tier", "Component")]
public sealed class PythonNameTests
{
    [Fact]
    public async Task Every_released_name_exists() => (await RunAsync("""
        import importlib, sys
        for line in open(sys.argv[1]):
            module, *names = line.split()
            for name in names if module != "#" else []:
                owner = importlib.import_module(module)
                *path, last = name.split(".")
                for part in path:
                    owner = getattr(owner, part)
                if not hasattr(owner, last) and last not in getattr(owner, "__annotations__", {}):
                    print(module, name)
        """, Path.Combine(Repository.Root, "tests", "Analytics.Actors.Tests", "Node", "Workers", "released-python-names.txt"))).ShouldBe("");

    [Fact]
    public async Task The_functions_of_earlier_workers_accept_their_released_arguments() => (await RunAsync("""
        import os
        from analytics_actors.worker import bind, close_inherited, end_with_node, find, go_behind, go_first, meant, version
        descriptor = os.open(os.devnull, os.O_RDONLY)
        for function in close_inherited, end_with_node, go_behind, go_first:
            function()
        assert not os.path.exists(f"/dev/fd/{descriptor}")
        assert find("os", "getcwd") is os.getcwd and version("os") and meant("absent", [])
        call, is_async = bind(lambda station_id, module_input, settings: (station_id, settings["a"]), {"a": 1}, {})
        print(call(b'{"stationId": "S1"}'), is_async)
        """)).ShouldBe("('S1', 1) False\n");

    private static async Task<string> RunAsync(string script, params string[] arguments)
    {
        using var python = Process.Start(new ProcessStartInfo(CodeOptions.DefaultPython, ["-B", "-c", script, .. arguments])
        {
            WorkingDirectory = Path.Combine(Repository.Root, "src", "python"), RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        var error = python.StandardError.ReadToEndAsync();
        var output = await python.StandardOutput.ReadToEndAsync();
        await python.WaitForExitAsync();
        python.ExitCode.ShouldBe(0, await error);
        return output;
    }
}
