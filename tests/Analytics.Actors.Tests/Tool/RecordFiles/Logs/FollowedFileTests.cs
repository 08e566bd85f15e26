using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.RecordFiles.Logs.Following;
using static Analytics.Actors.Tests.Tool.RecordFiles.Logs.LogFiles;

namespace Analytics.Actors.Tests.Tool.RecordFiles.Logs;

/// <summary>Tests that a growing file is read completely, whatever happens to it between two reads.</summary>
[Trait("Suite", "tools")]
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
                case < 6: ReadAll(file, read); break;
                case < 8 when file.Read() is { } block:
                    read.AddRange(block.Lines.Select(line => Text(line.Bytes)));
                    file.Advance(block, null);
                    break;
            }

            if (random.Next(4) > 0) Append(path, $"line {step}");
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
    public void A_copy_that_is_older_than_the_last_write_has_the_backlog()
    {
        List<string> lines = [.. Enumerable.Range(0, 2_000).Select(number => $"{number} {new string('x', 1_000)}")];
        File.WriteAllLines(path, lines);
        using var file = new FollowedFile(path, null, true, messages);
        file.Advance(file.Read()!, null);
        File.Copy(path, $"{path}.1");
        File.AppendAllText(path, "between the copy and the truncation\n");
        File.SetLastWriteTimeUtc(path, clock);
        file.Advance(file.Read()!, null);
        var sentCount = (int)file.Position.Line - 1;
        File.WriteAllText(path, "new\n");

        List<string> read = [];
        ReadAll(file, read);
        read.ShouldBe([.. lines[sentCount..], "new"]);
        messages.ToString().ShouldNotContain("Warning");
    }

    [Fact]
    public void A_name_with_a_date_continues_with_the_later_dates_also_after_that_file_is_deleted()
    {
        List<string> read = [];
        var first = files.PathOf("day-2026-12-02.log");
        for (var day = 1; day <= 3; day++) WriteDay(day);
        using var file = new FollowedFile(first, null, true, messages);
        ReadAll(file, read);
        for (var day = 4; day <= 5; day++) WriteDay(day);
        File.Delete(first);
        using var restarted = new FollowedFile(first, file.Position, true, messages);
        ReadAll(restarted, read);

        read.ShouldBe(["2", "3", "4", "5"]);
        messages.ToString().ShouldContain("day-2026-12-01.log are not sent");

        void WriteDay(int day) => File.SetLastWriteTimeUtc(files.Write($"day-2026-12-0{day}.log", [$"{day}\n"]), clock.AddDays(day));
    }

    [Theory]
    [InlineData("h-2026-12-30-14.log", "h-2026-12-30-15.log", "h-2026-12-31-00.log")]
    [InlineData("i-2026-12-30.0.log", "i-2026-12-30.1.log", "i-2026-12-31.0.log")]
    [InlineData("i-2026-12-30-9.log", "i-2026-12-30-10.log", "i-2026-12-30-100.log")]
    [InlineData("log20261230.txt", "log20261231.txt", "log20261231_001.txt")]
    [InlineData("log2026123022.txt", "log2026123023.txt", "log2026123100.txt")]
    public void A_name_with_an_hour_or_a_number_continues_with_the_later_files(params string[] names)
    {
        List<string> read = [];
        using var file = new FollowedFile(files.Write(names[0], Array.Empty<byte>()), null, true, messages);
        foreach (var name in names)
        {
            File.SetLastWriteTimeUtc(files.Write(name, [$"{name}\n"]), clock = clock.AddHours(1));
            ReadAll(file, read);
        }

        read.ShouldBe(names);
        messages.ToString().ShouldNotContain("Warning");
    }

    [Theory]
    [InlineData("CP20261230.log", "CP20261231.log")]
    [InlineData("2026-12-30_10001.log", "2026-12-30_10002.log")]
    public void The_file_of_another_charger_is_not_a_later_file(string followed, string other)
    {
        List<string> read = [];
        using var file = new FollowedFile(files.Write(followed, ["a\n"]), null, true, messages);
        File.SetLastWriteTimeUtc(files.Write(other, ["b\n"]), clock);
        ReadAll(file, read);
        read.ShouldBe(["a"]);
    }

    [Theory]
    [InlineData("a\n", false)]
    [InlineData("x\n", true)]
    public void A_line_that_is_sent_between_the_copy_and_the_truncation_is_no_loss(string copy, bool isLoss)
    {
        List<string> read = [];
        using var file = new FollowedFile(path, null, true, messages);
        File.AppendAllText(path, "a\n");
        ReadAll(file, read);
        File.WriteAllText($"{path}.1", copy);
        File.AppendAllText(path, "b\n");
        File.SetLastWriteTimeUtc(path, clock);
        ReadAll(file, read);
        File.WriteAllText(path, "c\n");
        ReadAll(file, read);
        read.ShouldBe(["a", "b", "c"]);
        messages.ToString().Contains("lines are missing", StringComparison.Ordinal).ShouldBe(isLoss);
    }

    [Fact]
    public void A_position_file_keeps_the_fields_of_the_previous_release()
    {
        const string Released = """{"Offset":7,"Line":3,"Hash":"ab","Modified":"2026-12-30T00:00:00Z","TopicEnd":2}""";
        var stored = files.Write("position.json", [Released]);
        var state = SenderState.Load(stored)!;
        state.ShouldBe(new SenderState { Sent = new(7, 3, "ab", new DateTime(2026, 12, 30, 0, 0, 0, DateTimeKind.Utc)), TopicEnd = 2 });

        state.Save(stored);
        foreach (var field in Released.Trim('{', '}').Split(',')) File.ReadAllText(stored).ShouldContain(field);
        SenderState.Load(stored).ShouldBe(state);
    }

    [Fact]
    public void A_rotation_with_another_compression_is_named()
    {
        List<string> read = [];
        using var file = new FollowedFile(path, null, true, messages);
        File.SetLastWriteTimeUtc(files.Write("ocpp.log.1.xz", ["compressed"]), clock);
        File.AppendAllText(path, "a\n");
        ReadAll(file, read);
        read.ShouldBe(["a"]);
        messages.ToString().ShouldContain("ocpp.log.1.xz, so its unsent lines are missing");
    }

    [Fact]
    public void The_first_start_can_begin_with_a_rotated_file()
    {
        for (var age = 1; age <= 3; age++) File.SetLastWriteTimeUtc(files.Write($"ocpp.log.{age}", [$"{age}"]), clock.AddDays(-2 * age));
        File.AppendAllText(path, "0\n");
        List<string> read = [];
        using var file = new FollowedFile(path, null, true, messages, $"{path}.2");
        ReadAll(file, read);
        read.ShouldBe(["2", "1", "0"]);
        messages.ToString().ShouldContain("ocpp.log.3 are not sent");
    }

    [Fact]
    public void A_line_above_the_limit_is_skipped_with_a_warning()
    {
        List<string> read = [];
        using var file = new FollowedFile(path, null, true, messages);
        File.AppendAllText(path, $"a\n{new string('x', 35_000_000)}\nb\n");
        ReadAll(file, read);
        read.ShouldBe(["a", "b"]);
        messages.ToString().ShouldContain("ocpp.log:2: The line is longer than 16 MB");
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
        var log = new FollowedLog(path, new FrameConverter(pipeline, "ocpp-frames", settings) { IsFollowing = true }, settings, TimeProvider.System);
        using var file = new FollowedFile(path, null, true, messages);
        List<RecordedLine> records = [];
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
