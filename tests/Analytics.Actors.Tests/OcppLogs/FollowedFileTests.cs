using Analytics.Actors.Tests.Pipeline;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.RecordFiles.Logs.Following;
using static Analytics.Actors.Tests.OcppLogs.LogFiles;

namespace Analytics.Actors.Tests.OcppLogs;

/// <summary>Tests that a growing file is read completely, whatever happens to it between two reads.</summary>
public sealed class FollowedFileTests : IDisposable
{
    private readonly LogFiles files = new();
    private readonly StringWriter messages = new();
    private readonly string path;
    private DateTime clock = DateTime.UtcNow.AddDays(1);

    public FollowedFileTests() => path = files.Write("ocpp.log", Array.Empty<byte>());

    public void Dispose()
    {
        files.Dispose();
        messages.Dispose();
    }

    [Fact]
    public void Every_line_is_read_once_across_rotations_and_restarts()
    {
        var random = TestSeed.Random(1);
        List<string> written = [], read = [];
        var file = new FollowedFile(path, null, true, messages);
        file.Read().ShouldBeNull();
        for (var step = 0; step < TestSeed.Scaled(400); step++)
        {
            var rotated = files.PathOf(random.Next(2) == 0 ? $"ocpp.log.{step}" : $"ocpp.{step}.log");
            switch (random.Next(12))
            {
                case 0:
                    File.Move(path, rotated);
                    File.WriteAllText(path, "");
                    Append(rotated, $"late {step}");
                    break;
                case 1:
                    File.Copy(path, rotated);
                    File.SetLastWriteTimeUtc(rotated, clock = clock.AddSeconds(1));
                    File.WriteAllText(path, "");
                    break;
                case 2:
                    File.WriteAllBytes($"{rotated}.gz", SeveralLogsTests.Gzip([File.ReadAllText(path)]));
                    File.SetLastWriteTimeUtc($"{rotated}.gz", File.GetLastWriteTimeUtc(path));
                    File.Delete(path);
                    File.WriteAllText(path, "");
                    break;
                case 3:
                    file.Dispose();
                    file = new FollowedFile(path, file.Position, true, messages);
                    break;
                case < 8: ReadAll(file, read); break;
            }

            Append(path, $"line {step}");
        }

        ReadAll(file, read);
        file.Dispose();
        read.ShouldBe(written);
        messages.ToString().ShouldNotContain("Warning");

        void Append(string target, string line)
        {
            File.AppendAllText(target, $"{line}\n");
            File.SetLastWriteTimeUtc(target, clock = clock.AddSeconds(1));
            written.Add(line);
        }
    }

    [Fact]
    public void A_renamed_file_is_read_until_the_new_file_has_content()
    {
        List<string> read = [];
        using var file = new FollowedFile(path, null, true, messages);
        File.AppendAllText(path, "a\n");
        ReadAll(file, read);
        File.Move(path, files.PathOf("elsewhere"));
        ReadAll(file, read);
        File.WriteAllText(path, "");
        ReadAll(file, read);
        File.AppendAllText(files.PathOf("elsewhere"), "b\nc");
        File.AppendAllText(path, "d\nunfinished");
        ReadAll(file, read);
        read.ShouldBe(["a", "b", "c", "d"]);
    }

    [Fact]
    public void A_rotated_file_that_is_gone_gives_a_warning()
    {
        List<string> read = [];
        using var file = new FollowedFile(path, null, true, messages);
        File.AppendAllText(path, "first\n");
        ReadAll(file, read);
        File.WriteAllText(path, "\0\0\0\0\0\0second\n");
        ReadAll(file, read);
        read.ShouldBe(["first", "second"]);
        messages.ToString().ShouldContain("lines are missing");
    }

    [Fact]
    public void A_truncation_while_a_block_is_sent_loses_no_line()
    {
        using var file = new FollowedFile(path, null, true, messages);
        File.AppendAllText(path, "a\n");
        var block = file.Read()!;
        File.AppendAllText(path, "b\n");
        File.Copy(path, $"{path}.1");
        File.WriteAllText(path, "c\n");
        File.SetLastWriteTimeUtc(path, clock);
        file.Advance(block, null);
        List<string> read = [];
        ReadAll(file, read);
        read.ShouldBe(["b", "c"]);
    }

    [Fact]
    public void An_empty_file_may_be_rotated_before_its_first_line()
    {
        List<string> read = [];
        using var file = new FollowedFile(path, null, true, messages);
        ReadAll(file, read);
        File.Move(path, $"{path}.1");
        File.WriteAllText(path, "");
        ReadAll(file, read);
        File.AppendAllText($"{path}.1", "a\n");
        File.AppendAllText(path, "b\n");
        File.WriteAllText(files.PathOf("ocpp.out"), "other\n");
        ReadAll(file, read);
        read.ShouldBe(["a", "b"]);
    }

    [Fact]
    public void A_line_may_be_longer_than_a_block()
    {
        List<string> read = [];
        using var file = new FollowedFile(path, null, true, messages);
        File.AppendAllText(path, $"{new string('x', 3_000_000)}\r\nend\r");
        ReadAll(file, read);
        read.Select(line => line.Length).ShouldBe([3_000_000, 3]);
    }

    [Theory]
    [InlineData(Steve, 0)]
    [InlineData("noise\n@(yyyy-MM-ddTHH:mm:ss)Z recv CP1:\n@pretty", 0)]
    [InlineData("@(MMM dd HH:mm:ss) host app[7]: CP1: @python @frame", 0)]
    public void A_log_gives_the_same_records_wherever_its_writes_end(string layout, double hours)
    {
        var random = TestSeed.Random(2);
        var text = string.Concat(Lines(layout, hours).Select(line => $"{line}\n"));
        var settings = new FileSettings();
        var pipeline = PipelineFiles.Valid($$"""{ "timeZone": "Z", "topics": { {{ChargingDay.Views}} }, "modules": {} }""");
        var log = new FollowedLog(path, new FrameConverter(pipeline, "ocpp-frames", settings), settings);
        using var file = new FollowedFile(path, null, true, messages);
        List<Node.Tracing.RecordedLine> records = [];
        // The first result has the year.
        for (int start = 0, end = text.IndexOf("currentTime", StringComparison.Ordinal) + 100; start < text.Length; start = end, end += random.Next(1, 90))
        {
            File.AppendAllText(path, text[start..Math.Min(end, text.Length)]);
            while (file.Read() is { } block)
            {
                records.AddRange(log.Read(block, out var unfinishedLine));
                file.Advance(block, unfinishedLine);
            }
        }

        ShouldBeTheFrames(records);
    }

    private static void ReadAll(FollowedFile file, List<string> read)
    {
        while (file.Read() is { } block)
        {
            read.AddRange(block.Lines.Select(line => Text(line.Bytes)));
            file.Advance(block, null);
        }
    }
}
