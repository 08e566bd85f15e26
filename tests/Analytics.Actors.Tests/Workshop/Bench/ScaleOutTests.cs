using System.Text.Json;
using Analytics.Actors.Workshop.Bench;
using Analytics.Actors.Workshop.Bench.ScaleOut;

namespace Analytics.Actors.Tests.Workshop.Bench;

/// <summary>Tests the workload, the choice of cases and the arithmetic of <c>bench scale-out</c>.</summary>
public class ScaleOutTests
{
    [Fact]
    public void Records_have_400_bytes_and_every_tenth_triggers_the_module()
    {
        var workload = new ScaleOutWorkload(50);
        var records = Enumerable.Range(0, 1_000).Select(number => workload.At(number)).ToList();
        records.ShouldAllBe(record => record.Value.Length == 400);
        records.Count(record => record.Topic == ScaleOutWorkload.Triggers).ShouldBe(100);
        records.Select(record => JsonElement.Parse(record.Value).GetProperty("stationId").GetString()).Distinct().Count().ShouldBe(50);
        workload.Configuration(keyed: true).Modules.Count.ShouldBe(1);
    }

    [Fact]
    public void Cases_are_selected_by_name_or_family()
    {
        var selected = ScaleOutCase.Select(new BenchOptions { Cases = "threads, keyed,unkeyed-4" });
        selected.Select(one => one.Name).ShouldBe(["unkeyed-4", "keyed-1", "keyed-2", "keyed-4", "threads"]);
    }

    [Fact]
    public void The_speed_up_is_projected_from_the_busiest_node_and_the_bytes_of_all_nodes_count()
    {
        static ProcessUsage Node(double seconds, long bytes) =>
            new(seconds, new Dictionary<string, ThreadUsage>(), new Dictionary<string, long> { [""] = bytes });
        var alone = new ScaleOutRun(1_000_000, 1_000, [Node(12, 1_000)]);
        var four = new ScaleOutRun(1_000_000, 1_000, [Node(3, 250), Node(4.8, 300), Node(3, 250), Node(3.2, 250)]);

        new ScaleOutScenario().Figures(new ScaleOutCase("keyed", 4, IsKeyed: true), [four], [alone])
            .Select(figure => (figure.Variant, Math.Round(figure.Value, 2), figure.IsMet)).ShouldBe(
            [
                ("keyed-4, CPU of all nodes", 14, null), ("keyed-4, CPU of the busiest node", 4.8, null), ("keyed-4, projected speed-up", 2.5, false),
                ("keyed-4, bytes fetched / in topics", 1.05, true),
            ]);
    }

    [Theory]
    [InlineData("model", "measured speed-up", 4, true)]
    [InlineData("main", "projected speed-up", 2.5, false)]
    public void Only_the_model_has_a_measured_speed_up_and_unknown_figures_are_omitted(string family, string name, double speedUp, bool isMet)
    {
        var alone = new MainJobRun(10, 500, 60, [10], 20, new DatabaseUsage(1_000, null, 2));
        var four = new MainJobRun(10, 500, 15, [3, 4, 3, 3], 50, new DatabaseUsage(1_500, null, 3));

        var figures = new ScaleOutScenario().MainJobFigures(new ScaleOutCase(family, 4), [four], [alone]).ToDictionary(one => one.Variant.Split(", ")[1]);

        (Math.Round(figures[name].Value, 2), figures[name].IsMet).ShouldBe((speedUp, isMet));
        (figures["commits"].Value, figures["WAL"].Value, figures["CPU of PostgreSQL / one node"].Value).ShouldBe((5, 3, 1.5));
        figures.ShouldNotContainKey("rows");
    }

    [Fact]
    public void Only_the_connections_of_the_process_count()
    {
        const string Listing = """
            0      0      127.0.0.1:40000 127.0.0.1:9092 users:(("dotnet",pid=12,fd=97)) cubic bytes_sent:1148 bytes_received:11314 segs_out:8
            512    0      127.0.0.1:40001 127.0.0.1:9092 users:(("dotnet",pid=12,fd=98)) cubic bytes_sent:7 bytes_received:5000000000 segs_out:8
            0      0      127.0.0.1:40002 127.0.0.1:9092 users:(("dotnet",pid=123,fd=97)) cubic bytes_sent:1148 bytes_received:999 segs_out:8
            """;
        ProcessUsage.ReceivedBy(12, Listing).Values.Sum().ShouldBe(5_000_011_314);
    }
}
