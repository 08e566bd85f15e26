using System.Text.Json;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Faults;

/// <summary>Tests a call that exhausts memory. Such a call can kill its node, and then the node that takes over its shard.</summary>
[Trait(Suite.Trait, Suite.Faults)]
public class FatalCallTests
{
    // Each retry costs one node restart.
    private const int Retries = 2;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(180);

    [Fact]
    public async Task A_call_that_kills_every_node_that_runs_it_becomes_an_error_and_other_calls_complete()
    {
        await using var cluster = await Cluster.StartAsync((folder, _) => $"store.path={folder.File("node.db")}");
        var folder = Path.GetDirectoryName(cluster.Pipeline)!;
        // Imitates the OOM killer. The delay lets the other call complete first.
        await File.WriteAllTextAsync(Path.Combine(folder, "greedy.py"), """
            import os, signal, time
            def f(station_id, module_input):
                if station_id == "greedy":
                    time.sleep(0.5)
                    os.kill(os.getppid(), signal.SIGKILL)
                return {}
            """);
        await File.WriteAllTextAsync(cluster.Pipeline, $$"""
            {
              "topics": { "FEED": { "envelope": "list", "start": "earliest" } },
              "modules": { "evaluation_model": { "topics": ["FEED"], "code": "python:greedy:f", "retries": {{Retries}}, "batch": { "kind": "record", "deadline": "2h" } } }
            }
            """);
        foreach (var name in new[] { "node-1", "node-2" }) cluster.StartNode(name, more: $"code.folders={folder}");
        await cluster.SettledAsync(Limit, cluster.Nodes);
        using var producer = new SourceProducer(cluster.Bootstrap, Cluster.Partitions);
        await producer.SendAsync(Cluster.Feed, null, """[{"stationId":"greedy"},{"stationId":"modest"}]""");

        var deaths = 0;
        await Wait.UntilAsync(
            () =>
            {
                foreach (var node in cluster.Nodes.Where(node => node.Process.HasExited))
                {
                    // A node that the other nodes removed from the cluster exits by itself and is not counted.
                    if (node.Process.WasKilled) deaths++;
                    cluster.StartNode(node.Name, more: $"code.folders={folder}");
                }

                return cluster.Reader.CountOf(Cluster.Evaluation) > 0 && cluster.Reader.CountOf(Cluster.DeadLetters) > 0;
            },
            Limit, () => $"an upload and a dead letter after {deaths} deaths; {cluster.State()}");
        // The first crash may happen before the call has been persisted.
        deaths.ShouldBeInRange(Retries + 1, Retries + 2);
        var upload = JsonDocument.Parse(cluster.Reader.Records.Single(record => record.Topic == Cluster.Evaluation).Value).RootElement;
        upload.GetProperty("stations").EnumerateArray().Select(station => station.GetProperty("station_id").GetString()).ShouldBe(["modest"]);
        upload.GetProperty("failed").EnumerateArray().Select(station => station.GetString()).ShouldBe(["greedy"]);
        JsonDocument.Parse(cluster.Reader.Records.Single(record => record.Topic == Cluster.DeadLetters).Value).RootElement.GetProperty("detail").GetString()
            .ShouldBe($"evaluation_model: the process terminated {Retries + 1} times during this call");
    }
}
