using System.Text;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Fleet;
using Spectre.Console;

namespace Analytics.Actors.Tests.Tool.Demo;

public class LiveTableTests
{
    private static DemoSnapshot Snapshot(double seconds) => new()
    {
        Elapsed = TimeSpan.FromSeconds(seconds),
        Duration = TimeSpan.FromSeconds(30),
        Topics = [new TopicActivity(ScheduleTopics.CarOrder, 1_234, 300, 17), new TopicActivity(ScheduleTopics.Meter, 100, 20, 3)],
        Modules = [new ModuleActivity("load_prediction", 77, 12, 70, 2, 4, 66)],
        Uploads = 66,
        DeadLetters = 5,
    };

    private static IAnsiConsole Console(TextWriter writer) => AnsiConsole.Create(new AnsiConsoleSettings
    {
        Ansi = AnsiSupport.No, ColorSystem = ColorSystemSupport.NoColors, Interactive = InteractionSupport.No, Out = new AnsiConsoleOutput(writer),
        // On a CI service, the default enrichers would switch ANSI codes on.
        Enrichment = new ProfileEnrichment { UseDefaultEnrichers = false },
    });

    [Fact]
    public void The_table_shows_topics_and_modules()
    {
        var writer = new StringWriter();
        var console = Console(writer);
        console.Profile.Width = 140;
        console.Write(LiveTable.Table(Snapshot(3), 24));
        var text = writer.ToString();
        foreach (var shown in (string[])["SCHEDULE-CAR-ORDER", "1,234", "17", "load_prediction", "77", "320 records/s", "3 of 30 s"]) text.ShouldContain(shown);
    }

    [Fact]
    public async Task Without_a_terminal_a_short_line_and_each_exit_of_a_node_are_printed()
    {
        var writer = new StringWriter();
        var live = new LiveTable(Console(writer));
        live.Show(Snapshot(3) with { Ended = ["demo-2 has exited"] });
        live.Complete();
        await live.RunAsync(CancellationToken.None);
        writer.ToString().ShouldBe("demo-2 has exited\n3 s running: 1334 records, 66 uploads, 5 dead letters, lag 20, 2 errors\n");
    }

    [Fact]
    public void The_line_shows_only_the_latency_after_the_warm_up()
    {
        var warming = Snapshot(3) with { Modules = [], DuringBursts = new LatencyReport(300, 900, 950) };
        LiveTable.Line(warming).ShouldEndWith("lag 20");
        LiveTable.Line(warming with { Latency = new LatencyReport(10, 40, 70) }).ShouldEndWith("lag 20, p99 40 ms");
    }

    [Fact]
    public void The_table_shows_steady_traffic_apart_from_bursts()
    {
        var starting = Snapshot(3) with { DuringBursts = new LatencyReport(300, 900, 950) };
        var writer = new StringWriter();
        Console(writer).Write(LiveTable.Table(starting with { BetweenBursts = new LatencyReport(0, 40, 70) }, 24));
        writer.ToString().ShouldContain("steady p50 0 ms, p99 40 ms; bursts p50 300 ms, p99 900 ms");
    }

    [Fact]
    public async Task Snapshots_within_five_seconds_are_one_line()
    {
        var writer = new GatedWriter();
        var live = new LiveTable(Console(writer));
        var running = live.RunAsync(CancellationToken.None);
        live.Show(Snapshot(1));
        await writer.Written.WaitAsync();
        live.Show(Snapshot(5.4));
        live.Show(Snapshot(6.1));
        await writer.Written.WaitAsync();
        live.Complete();
        await running;
        writer.Lines.Select(line => line[..3]).ShouldBe(["1 s", "6 s"]);
    }

    [Fact]
    public async Task A_blocked_terminal_does_not_block_the_caller()
    {
        using var gate = new ManualResetEventSlim();
        var writer = new GatedWriter { Gate = gate };
        var live = new LiveTable(Console(writer));
        var running = live.RunAsync(CancellationToken.None);
        live.Show(Snapshot(1));
        await writer.Entered.WaitAsync();
        // The writer is blocked, but these calls must still return.
        for (var second = 2; second < 500; second++) live.Show(Snapshot(second));
        running.IsCompleted.ShouldBeFalse();
        gate.Set();
        live.Complete();
        await running;
        writer.Lines.Select(line => line.Split(' ')[0]).ShouldBe(["1", "499"]);
    }

    [Fact]
    public async Task Cancellation_ends_the_table() =>
        await Should.NotThrowAsync(new LiveTable(Console(new StringWriter())).RunAsync(new CancellationToken(true)));

    private sealed class GatedWriter : TextWriter
    {
        public ManualResetEventSlim? Gate { get; init; }
        public SemaphoreSlim Entered { get; } = new(0);
        public SemaphoreSlim Written { get; } = new(0);
        public List<string> Lines { get; } = [];
        public override Encoding Encoding => Encoding.UTF8;

        public override void WriteLine(string? value)
        {
            Entered.Release();
            Gate?.Wait();
            Lines.Add(value ?? "");
            Written.Release();
        }
    }
}
