using System.Diagnostics;
using System.Text.Json.Nodes;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Node.Hosting;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration;

/// <summary>Tests Python modules in a complete node while their worker processes are killed and their code changes.</summary>
public class PythonWorkerTests(ITestOutputHelper log)
{
    private const int Kills = 30;
    private const int Stations = 20;
    private const int BacklogMost = 500;
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan ReadLimit = TimeSpan.FromSeconds(180);

    [Fact]
    [Trait(Tier.Trait, Tier.Gate)]
    public async Task Results_of_killed_workers_are_neither_lost_nor_duplicated()
    {
        await using var run = await PythonRun.StartAsync(
            "import os\ndef f(station_id, module_input):\n    return {'n': module_input['n'], 'process': os.getpid()}\n",
            "def f(station_id, module_input):\n    return None\n");
        var all = $"[{string.Join(',', Enumerable.Range(0, Stations).Select(station => $$"""{"stationId":"s{{station}}","n":NUMBER}"""))}]";
        List<Task<Acknowledged>> sent = [];
        HashSet<int> killed = [];
        using (var timer = new PeriodicTimer(Period))
        {
            var (begun, sinceKill) = (Stopwatch.StartNew(), Stopwatch.StartNew());
            while (killed.Count < Kills && sinceKill.Elapsed < ReadLimit && await timer.WaitForNextTickAsync())
            {
                // The limit keeps the backlog short on a slow machine.
                if (sent.Count - run.Reader.Count < BacklogMost)
                    sent.Add(run.Producer.SendAsync("MEASURED", null, all.Replace("NUMBER", $"{sent.Count}", StringComparison.Ordinal)));
                // Only a process that has returned a result is killed. Five deaths without a result in between are a crash loop, which fails calls.
                if (run.Reader.Records is not [.., var newest] || run.Workers("patient").Running.Count == 0) continue;
                var worker = JsonNode.Parse(newest.Value)!["stations"]![0]!["process"]!.GetValue<int>();
                if (!killed.Add(worker)) continue;
                Signals.Send(worker, Signal.Kill, () => string.Join('\n', run.Node.Log.Lines.TakeLast(50)));
                sinceKill.Restart();
            }

            log.WriteLine($"{killed.Count} processes killed in {begun.Elapsed.TotalSeconds:0.0} s, {sent.Count} records");
        }

        killed.Count.ShouldBe(Kills);
        var batches = (await Task.WhenAll(sent)).Select((record, number) => (record.BatchId, Number: number))
            .ToDictionary(record => record.BatchId, record => record.Number);
        await Wait.UntilAsync(() => run.Reader.Count >= batches.Count, ReadLimit,
            () => $"{batches.Count} uploads, {run.Reader.Count} read\n{string.Join('\n', run.Node.Log.Lines.TakeLast(50))}");
        var uploads = run.Uploads();
        uploads.Count.ShouldBe(batches.Count);
        foreach (var upload in uploads)
        {
            var number = batches[upload.GetProperty("batch_id").GetString()!];
            upload.GetProperty("revision").GetInt32().ShouldBe(1);
            upload.GetProperty("stations").EnumerateArray()
                .Select(station => (station.GetProperty("station_id").GetString(), station.GetProperty("n").GetInt32()))
                .Order().ShouldBe(Enumerable.Range(0, Stations).Select(station => ((string?)$"s{station}", number)).Order(), upload.ToString());
        }

        (await run.Node.Host.StopAsync()).ShouldBeEmpty();
    }

    [Fact]
    [Trait(Tier.Trait, Tier.Gate)]
    public async Task Changed_code_is_reloaded_while_the_node_runs_but_only_if_it_loads()
    {
        await using var run =
            await PythonRun.StartAsync("def f(station_id, module_input):\n    return {'n': 1}\n", "def f(station_id, module_input):\n    return None\n");
        (await run.AskAsync()).ShouldBe(1);
        await File.WriteAllTextAsync(run.File("patient.py"), "def f(station_id, module_input):\n    return {'n': 2}\n");
        (await run.AskAsync()).ShouldBe(1);
        (await new NodeFacade(run.Node.Host).ReloadModuleAsync("patient", "anna")).ShouldBeNull();
        (await run.AskAsync()).ShouldBe(2);
        await File.WriteAllTextAsync(run.File("patient.py"), "import nothing_like_it\n");
        // The rest of the message names the Python interpreter and explains how to select another one.
        (await new NodeFacade(run.Node.Host).ReloadModuleAsync("patient", "anna"))!.ShouldStartWith(
            "ModuleNotFoundError: No module named 'nothing_like_it' (patient.py:1, in <module>); ");
        (await run.AskAsync()).ShouldBe(2);
    }
}
