using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Core.Fetching.JoinNode;

namespace Analytics.Actors.Tests.Core.Fetching;

/// <summary>Checks backlogs whose lookup is newer than the records of its devices.</summary>
public sealed class LookupBacklogTests
{
    private const string Sites = """
        { "lookups": { "sites": { "source": "SITES", "hold": "1h", "holdItems": 2 } },
          "topics": { "POWER": { "station": { "lookup": "sites", "by": "charger" }, "fields": ["n"] } },
          "modules": { "m": { "topics": ["POWER"] } } }
        """;

    [Theory]
    [InlineData(1, 1, 0)]
    [InlineData(3, 2, 0)]
    [InlineData(3, 500, 0)]
    [InlineData(2, 2, 40)]
    [InlineData(2, 2, 80)]
    public void The_first_entry_applies_to_earlier_records_and_later_entries_keep_their_time(int shards, int runLength, int crashStep)
    {
        var node = Stopped(Sites, new CoreNodeOptions { Shards = shards, RunLengthMax = runLength });
        for (var number = 0; number < 30; number++) node.Write("POWER", Sample(number), timestampMs: Past + (number * 10 * Minute));
        for (var charger = 0; charger < 3; charger++) node.Write("SITES", Entry(charger, "X"), timestampMs: Past + (4 * Hour));
        node.Write("SITES", Entry(2, "Y"), partition: 1, timestampMs: Past + (4 * Hour) + (30 * Minute));
        node.Start();
        for (var step = 0; step < crashStep; step++) node.Step().ShouldBeTrue();
        node.Restart();
        node.AdvanceWithEnds(10_000);

        node.DeadLetters.ShouldBeEmpty();
        node.Calls.Select(call => (call.Station, (int)call.Input["n"]!)).Distinct().OrderBy(call => call.Station)
            .ShouldBe(Enumerable.Range(0, 30).Select(number => (number == 29 ? "Y" : "X", number)));
    }

    [Fact]
    public void A_device_whose_entry_was_removed_does_not_take_its_next_entry_early()
    {
        var node = Stopped(Sites, new CoreNodeOptions());
        node.Write("SITES", Entry(0, "X"), timestampMs: Past);
        node.Write("SITES", """{"id":"C0","station":null}""", timestampMs: Past + Minute);
        node.Restart();
        node.Crash();
        node.Advance(6 * Hour);
        node.Write("POWER", Sample(0), timestampMs: node.NowMs - (5 * Hour));
        node.Write("SITES", Entry(0, "Y"), timestampMs: node.NowMs - Hour);
        node.Restart();
        node.AdvanceWithEnds(10_000);
        node.DeadLetterReasons.ShouldBe(["unknown-device"]);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("""{"advance":1000}""", true)]
    public void An_offline_run_reads_ahead_up_to_the_first_directive(string directive, bool isRejected)
    {
        using var output = new StringWriter();
        TraceFile.Run(PipelineFiles.Valid(Sites), new Dictionary<string, IModule>(), "records", $$"""
            {"topic":"POWER","timestamp":{{Past}},"value":{{Sample(0)}}}
            {{directive}}
            {"topic":"SITES","timestamp":{{Past + (5 * Hour)}},"value":{{Entry(0, "X")}}}
            """, output);
        output.ToString().Contains("unknown-device", StringComparison.Ordinal).ShouldBe(isRejected);
    }

    private static string Sample(int number) => $$"""{"charger":"C{{number % 3}}","n":{{number}}}""";

    private static string Entry(int charger, string station) => $$"""{"id":"C{{charger}}","station":"{{station}}"}""";
}
