using System.Text;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tests.Tool.RecordFiles.Logs;

/// <summary>Tests that a log is parsed once, and that the fast paths agree with the general parsers.</summary>
public sealed class LogLoadingTests
{
    [Theory]
    [InlineData("2025-11-14")]
    [InlineData("14/11/2025")]
    public void A_log_that_exceeds_the_memory_buffer_is_parsed_once(string date)
    {
        var frames = Enumerable.Range(0, 600)
            .Select(index => $$"""[3,"{{index}}",{"currentTime":"2025-11-14T08:00:00Z","x":"{{new string('桩', index == 300 ? 800_000 : 3_000)}}"}]""").ToList();
        var passes = 0;
        var log = new TextLog(() =>
        {
            passes++;
            return frames.Select((frame, index) => new FileValue(Encoding.UTF8.GetBytes($"{date} 09:00:00,{index:000} CP1: send {frame}"), index + 1));
        });
        using var records = new FrameRecords(PipelineFiles.Valid("""{ "topics": { "A": {} }, "modules": {} }"""), "frames", new FileSettings());
        records.Add("l", log);
        records.Complete();
        records.Records().Select(record => (record.Line, record.TimestampMs!.Value, Encoding.UTF8.GetString(record.Value!)))
            .ShouldBe(frames.Select((frame, index) => (index + 1L, 1_763_107_200_000 + index, frame)));
        passes.ShouldBe(1);
    }

    [Fact]
    public void The_fast_path_parses_the_same_times()
    {
        foreach (var text in Variants("2025-11-04 20:00:00,123", "2024-02-29T23:59:50.007Z", "1970-01-02T00:00:00Z"))
        {
            var isTime = EventTime.TryRead(Encoding.UTF8.GetBytes($"\"{text}\""), out var expected);
            (TimeColumn.Parse(text, null, out var time), time.Ms, time.IsUtc).ShouldBe((isTime, expected.Ms, expected.IsUtc), text);
        }
    }

    [Fact]
    public void The_fast_path_finds_the_same_time_in_a_line()
    {
        string[] endings = ["Logger:27 - ", "PM ", "UTC ", "-0400 ", "- ocpp ", "x 2025-11-04T07:00:00Z "];
        foreach (var prefix in Variants([.. endings.Select(ending => $"[INFO ] 2025-11-04 08:00:00,123 {ending}")]))
            LogTimes.Find($"{prefix}[id=A] Sending: ").ShouldBe(LogTimes.FindAny($"{prefix}[id=A] Sending: "), prefix);
    }

    // Each text with one character replaced or inserted.
    private static IEnumerable<string> Variants(params string[] texts) =>
        from text in texts
        from index in Enumerable.Range(0, text.Length)
        from character in "01469 :.,-+/TZx"
        from removed in Enumerable.Range(0, 2)
        select $"{text[..index]}{character}{text[(index + removed)..]}";
}
