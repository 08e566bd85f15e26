using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Kafka;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Charging.Reliability;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs.Following;
using Analytics.Actors.Tool.Reporting;

namespace Analytics.Actors.Tests.Tool.RecordFiles.Logs;

/// <summary>Tests the options of <c>send</c> for logs of frames.</summary>
[Trait("Tier", "Component")]
public sealed class SendLogTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task A_record_key_is_rejected()
    {
        using var files = new LogFiles();
        var run = await CommandRun.RunAsync("send", fixture.NewTopic(1), files.Write("steve.log", LogFiles.Lines(LogFiles.Steve)), "--record-key", "A",
            "--bootstrap", fixture.Broker.BootstrapServers, "--pipeline", PipelineFiles.Default);
        (run.Code, run.Output).ShouldBe((2, ""), run.Error);
        run.Error.ShouldContain("the key of each frame is its charger id. Remove the option.");
    }

    [Fact]
    public async Task Follow_sends_each_frame_across_a_restart_and_a_rotation()
    {
        using var files = new LogFiles();
        var partition = new TopicPartition(fixture.NewTopic(1), 0);
        var lines = LogFiles.Lines($"{LogFiles.Steve}\n", 2).ToList();
        var log = files.Write("steve.log", [string.Concat(lines[..10])]);
        var sink = new RecordingSink();
        await using var consumer = new DataConsumer(fixture.Options, "reader", sink);
        await consumer.Assign(partition, 0);

        await FollowUntilAsync(12, () => File.AppendAllLines(log, [string.Concat(lines[10..12]).TrimEnd()]));
        await File.AppendAllTextAsync(log, string.Concat(lines[12..20]));
        File.Move(log, $"{log}.1");
        await File.WriteAllTextAsync(log, string.Concat(lines[20..]));
        await FollowUntilAsync(lines.Count - 20, () => { });
        await sink.WaitForOffset(partition, lines.Count - 1);
        sink.Records.All.Select(record => (record.TimestampMs, LogFiles.Text(record.Value)))
            .ShouldBe(LogFiles.Frames.Select(entry => (LogFiles.Ms(entry.Time), entry.Frame)));

        async Task FollowUntilAsync(int lineCount, Action meanwhile)
        {
            using var stop = new CancellationTokenSource(Waiting.Timeout);
            using var output = new StringWriter();
            var position = files.PathOf("position.json");
            string[] arguments =
            [
                "send", partition.Topic, log, "--follow", "--position", position, "--bootstrap", fixture.Broker.BootstrapServers,
                "--pipeline", PipelineFiles.Default,
            ];
            var run = CommandRoot.RunAsync(arguments, CommandRun.Context(), output, output, stop.Token);
            await sink.WaitForOffset(partition, 0);
            meanwhile();
            await Waiting.UntilAsync(
                () => Task.FromResult(run.IsCompleted || SenderState.Load(position)?.Sent.Line == lineCount + 1), () => Task.FromResult($"{output}"));
            await stop.CancelAsync();
            (await run).ShouldBe(0, $"{output}");
        }
    }

    [Theory]
    [InlineData("t.csv", "is a table", "--follow")]
    [InlineData("l.log", "Remove --encoding and --as", "--follow", "--as", "records")]
    [InlineData("l.log", "--position applies only to --follow", "--position", "p")]
    public async Task An_input_that_cannot_be_followed_is_refused(string name, string message, params string[] options)
    {
        using var files = new LogFiles();
        var run = await CommandRun.RunAsync(["send", "frames", files.Write(name, ["a,b", "1,2"]), .. options]);
        run.Code.ShouldBe(2);
        run.Error.ShouldContain(message);
    }

    // After a restart, the topic has a run of frames twice, with their original timestamps.
    [Theory, MemberData(nameof(UptimeCaseTests.CasesIn), "uptime", MemberType = typeof(UptimeCaseTests))]
    [Trait("Tier", "Gate")]
    public void Repeated_frames_change_no_figure(string cases, string name)
    {
        var records = LogFiles.Read(new FileSettings(), Directory.GetFiles(Repository.Input(cases, name), "input.*").Single());
        if (records[0].Key is [(byte)'0']) records = records.ConvertAll(record => record with { Key = "CP0"u8.ToArray() });
        var expected = Figures(records);
        var random = TestSeed.Random(1);
        for (var run = 0; run < TestSeed.Scaled(8); run++)
        {
            var end = random.Next(records.Count + 1);
            var start = random.Next(end + 1);
            Figures([.. records[..end], .. records[start..]]).ShouldBe(expected, $"records {start} to {end} were repeated");
        }
    }

    private static string Figures(List<RecordedLine> records)
    {
        var pipeline = new ReportViews(ReportViews.DefaultTopic, [], []).Pipeline(LocalClock.Utc, null);
        var received = records.Select(
            (record, index) => record with { Offset = index, ClockMs = records.Take(index + 1).Max(earlier => earlier.TimestampMs) });
        var past = new PastRecords(pipeline, new CodeOptions(), [.. received]);
        var report = ReportCollector.Run(new ReportInput("", past, LocalClock.Utc, null, new DataWarnings()), null, TextWriter.Null, default);
        using var json = new StringWriter();
        ReportJson.Write(report, json);
        var figures = JsonNode.Parse(json.ToString())!;
        return $"{figures["guns"]!.ToJsonString()}{figures["outages"]!.ToJsonString()}";
    }
}
