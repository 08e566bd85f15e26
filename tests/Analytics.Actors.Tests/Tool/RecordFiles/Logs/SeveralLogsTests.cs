using System.IO.Compression;
using System.Text;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.RecordFiles;
using static Analytics.Actors.Tests.Tool.RecordFiles.Logs.LogFiles;

namespace Analytics.Actors.Tests.Tool.RecordFiles.Logs;

/// <summary>Tests that several files, folders and rotations form one input.</summary>
public sealed class SeveralLogsTests : IDisposable
{
    private readonly LogFiles files = new();
    private readonly StringWriter messages = new();

    public void Dispose()
    {
        files.Dispose();
        messages.Dispose();
    }

    [Theory]
    [InlineData(Steve, "CP1")]
    [InlineData("@(MMM dd HH:mm:ss) @steve @frame", "ocpp")]
    public void Rotated_files_that_overlap_give_each_frame_once(string layout, string charger)
    {
        var lines = Lines(layout, 2).ToList();
        files.Write("logs/ocpp.log", lines[19..]);
        files.Write("logs/ocpp.log.1", lines[9..22]);
        files.Write("logs/ocpp.log.2.gz", Gzip(lines[..12]));
        files.Write("logs/ocpp.log.3", ["Started, waiting"]);
        files.Write("logs/ocpp.log.4", Array.Empty<byte>());
        ShouldBeTheFrames(Read(new FileSettings { Error = messages }, files.PathOf("logs")), charger);
        messages.ToString().ShouldContain("frames that several files contain count once: 6.");
        messages.ToString().ShouldContain($"were skipped: {files.PathOf("logs/ocpp.log.3")}.");
    }

    [Fact]
    public void Files_without_times_are_ordered_by_their_frames()
    {
        var lines = Lines("[MO] @python: @frame").ToList();
        Read(new FileSettings(), files.Write("a.log", lines[14..]), files.Write("a.log.1", lines[..18]))
            .Select(record => Text(record.Value)).ShouldBe(Frames.Select(entry => entry.Frame));
    }

    [Fact]
    public void A_frame_that_one_file_repeats_is_kept()
    {
        var line = Lines(Steve).First();
        Read(new FileSettings(), files.Write("a.log", [line, line]), files.Write("b.log", [line])).Count.ShouldBe(2);
    }

    [Theory]
    [InlineData("2025-11-04/CP-1.log,2025-11-05/CP-1.log,2025-11-04/CP-2.log", "CP-1,CP-2")]
    [InlineData("ocpp.log,ocpp.1.log,ocpp.north,CP.1.log,CP.2.log", "ocpp,ocpp.north,CP.1,CP.2")]
    [InlineData("north/ocpp.log,south/ocpp.log", "north/ocpp,south/ocpp")]
    public void Files_without_ids_are_named_by_the_distinct_part_of_their_paths(string paths, string chargers)
    {
        foreach (var path in paths.Split(',')) files.Write($"logs/{path}", Lines("@unix @steve @frame"));
        Read(new FileSettings(), files.PathOf("logs")).CountBy(record => Text(record.Key)).Select(count => $"{count.Key} {count.Value}")
            .ShouldBe(chargers.Split(',').Select(charger => $"{charger} {Frames.Count}"), ignoreOrder: true);
    }

    [Fact]
    public async Task Report_and_suggest_take_a_folder_and_report_takes_a_list()
    {
        var lines = Lines(Steve).ToList();
        string[] paths = [files.Write("logs/s.log", lines[10..]), files.Write("logs/s.log.1", lines[..16]), files.Write("logs/s.log.2", ["idle, waiting"])];
        var whole = await CommandRun.RunAsync("report", "--records", files.Write("whole.log", lines));
        (await CommandRun.RunAsync("report", "--records", files.PathOf("logs"))).Output.ShouldBe(whole.Output);
        (await CommandRun.RunAsync(["report", "--records", .. paths])).Output.ShouldBe(whole.Output);
        (await CommandRun.RunAsync("config", "suggest", files.PathOf("logs"))).Output.ShouldContain("\"format\": \"log\"");
    }

    internal static byte[] Gzip(IEnumerable<string> lines)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest)) gzip.Write(Encoding.UTF8.GetBytes(string.Join('\n', lines)));
        return packed.ToArray();
    }
}
