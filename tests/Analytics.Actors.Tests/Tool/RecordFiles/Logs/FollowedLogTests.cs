using System.Text;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.RecordFiles.Logs.Following;

namespace Analytics.Actors.Tests.Tool.RecordFiles.Logs;

/// <summary>Tests that the frames of a growing log get their chargers, and that no line stops the others.</summary>
public sealed class FollowedLogTests : IDisposable
{
    private const string Rotation = "rotate";

    private readonly LogFiles files = new();
    private readonly StringWriter messages = new();
    private readonly List<string> keys = [];
    private FollowPosition? position;
    private int calls;

    public void Dispose()
    {
        files.Dispose();
        messages.Dispose();
    }

    [Theory]
    [InlineData("CP", 1)]
    [InlineData("CP", 10)]
    [InlineData("100", 1)]
    public void The_first_calls_of_a_fleet_keep_their_chargers(string prefix, int callsPerWrite)
    {
        List<string> chargers = [.. Enumerable.Range(0, 30).Select(number => $"{prefix}{number % 10}")];
        Follow(chargers.Select(charger => Call(charger)).Chunk(callsPerWrite).Select(lines => string.Concat(lines)));
        keys.ShouldBe(chargers);

        // After the rotation, no id repeats in the file in front of the position.
        Follow([Rotation, .. chargers[..5].Select(charger => Call(charger))]);
        Follow(chargers[5..10].Select(charger => Call(charger)));
        keys.ShouldBe([.. chargers, .. chargers[..10]]);
    }

    [Fact]
    public void A_restart_without_the_rotated_file_holds_the_frames_until_an_id_repeats()
    {
        List<string> chargers = [.. Enumerable.Range(0, 40).Select(number => $"CP{number % 10}")];
        Follow([.. chargers[..20].Select(charger => Call(charger)), Rotation, .. chargers[20..25].Select(charger => Call(charger))]);
        File.Delete(files.PathOf("ocpp.log.1"));
        Follow(chargers[25..].Select(charger => Call(charger)));
        keys.ShouldBe(chargers);
    }

    [Fact]
    public void A_silent_log_releases_its_held_frames_with_a_warning()
    {
        var text = string.Concat(Enumerable.Range(0, 6).Select(number => Call($"CP{number}")));
        Follow([text], silence: TimeSpan.FromMinutes(29));
        keys.ShouldBeEmpty();
        Follow([""], silence: TimeSpan.FromMinutes(30));
        keys.ShouldBe(Enumerable.Repeat("ocpp", 6));
        messages.ToString().ShouldContain("That is a guess");
    }

    [Fact]
    public void A_log_with_only_request_ids_is_not_held_forever()
    {
        Follow(Enumerable.Range(0, 50).Select(number => Call($"req-{number}")).Chunk(10).Select(lines => string.Concat(lines)));
        keys.ShouldBe(Enumerable.Repeat("ocpp", 50));
    }

    [Theory]
    [InlineData("2025-11-04T08:30:00Z CP1 > [2,'b','BootNotification',{'chargePointSerialNumber':'NEW'}]", "several devices")]
    [InlineData("2025-11-04T08:30:00Z Süd1 > [2,'b','Heartbeat',{}]", "is not UTF-8")]
    [InlineData("04/11/2025 08:30:00 CP1 > [2,'b','Heartbeat',{}]", "another form")]
    public void One_odd_line_gives_a_warning_also_across_a_restart(string line, string warning)
    {
        var boots = Enumerable.Range(0, 30).Select(number => Call($"CP{number % 3}", $"'BootNotification',{{'chargePointSerialNumber':'S{number % 3}'}}"));
        Follow([string.Concat(boots), $"{line}\n", Call("CP8")]);
        Follow([Call("CP9")]);

        keys[^2..].ShouldBe(["CP8", "CP9"]);
        messages.ToString().ShouldContain(warning);
    }

    private string Call(string charger, string call = "'Heartbeat',{}") => $"2025-11-04T08:{calls:00}:00Z {charger} > [2,'m{calls++}',{call}]\n";

    private void Follow(IEnumerable<string> writes, TimeSpan silence = default)
    {
        var path = files.PathOf("ocpp.log");
        File.AppendAllText(path, "");
        var settings = new FileSettings { Error = messages };
        var pipeline = PipelineFiles.Valid($$"""{ "timeZone": "Z", "topics": { {{ChargingDay.Views}} }, "modules": {} }""");
        var time = new FakeTimeProvider();
        var log = new FollowedLog(path, new FrameConverter(pipeline, "ocpp-frames", settings) { IsFollowing = true }, settings, time);
        using var file = new FollowedFile(path, position, true, messages);
        if (file.ReadBefore() is { } earlier) log.Recall(earlier, file.ReadEarlierFiles());
        foreach (var text in writes)
        {
            if (text == Rotation) File.Move(path, $"{path}.1");
            else File.AppendAllText(path, text.Replace('\'', '"'), Encoding.Latin1);
            ReadAll();
        }

        time.Advance(silence);
        if (log.IsHoldOver) file.Rewind();
        ReadAll();
        position = file.Position;

        void ReadAll()
        {
            while (file.Read() is { } block)
            {
                keys.AddRange(log.Read(block, out var unfinishedLine).Select(record => LogFiles.Text(record.Key)));
                file.Advance(block, unfinishedLine);
            }
        }
    }
}
