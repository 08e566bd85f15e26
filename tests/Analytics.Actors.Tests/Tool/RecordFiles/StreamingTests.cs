using System.Text;
using System.Text.Json;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tests.Tool.RecordFiles;

/// <summary>Tests that reading a file in parts gives the same result as reading it whole.</summary>
public sealed class StreamingTests
{
    private static readonly TextLimit Limit = TextLimit.Value with { BytesMax = 1024 * 1024 };

    [Fact]
    public void The_sort_is_stable_across_runs_and_leaves_no_file()
    {
        var random = TestSeed.Random(1);
        var lines = Enumerable.Range(0, 5000).Select(index => new RecordedLine(index, "T", new byte[random.Next(40)]) { TimestampMs = random.Next(50) }).ToList();
        using var sorter = new RecordSorter(runBytes: 20_000);
        foreach (var line in lines) sorter.Add(line, line.TimestampMs!.Value);
        var expected = lines.OrderBy(line => line.TimestampMs).Select(line => (line.Line, line.Value!.Length)).ToList();
        sorter.Read().Zip(sorter.Read(), (line, again) => (line.Line, again.Value!.Length)).ShouldBe(expected);
        var file = TemporaryFile.Create();
        var path = file.Name;
        file.Dispose();
        File.Exists(path).ShouldBeFalse();
    }

    [Fact]
    public void The_temporary_file_keeps_every_field_of_a_line()
    {
        RecordedLine[] lines =
        [
            new(1, "T", [1]) { Partition = 2, Offset = 3, Key = [], TimestampMs = -1, AgoMs = 5, Origin = "o", Headers = [new RecordHeader("h", null)] },
            new(2, null, null) { AdvanceMs = 6 }, new(3, null, null) { PauseMs = 7 }, new(4, null, null) { Outcome = JsonElement.Parse("""{"a":1}""") },
        ];
        using var sorter = new RecordSorter(runBytes: 1);
        foreach (var line in lines) sorter.Add(line);
        JsonSerializer.Serialize(sorter.Read()).ShouldBe(JsonSerializer.Serialize(lines));
    }

    [Theory]
    [InlineData("utf-8", "\n")]
    [InlineData("utf-8", "\r")]
    [InlineData("utf-16", "\r\n")]
    [InlineData("utf-16BE", "\n")]
    [InlineData("utf-32", "\r\n")]
    public void Chunks_decode_to_the_whole_text(string name, string lineEnd)
    {
        var text = string.Concat(Enumerable.Range(0, 40_000).Select(index => $"{index},上海\u0A0D,Münster{lineEnd}"));
        foreach (var mark in (string[])["\uFEFF", ""])
        {
            var bytes = Encoding.GetEncoding(name).GetBytes(mark + text);
            var chunks = UserFile.ReadChunks(new MemoryStream(bytes), mark == "" ? name : null, TextLimit.Value).ToList();
            chunks.Count.ShouldBeGreaterThan(4);
            (string.Concat(chunks) == (lineEnd == "\r" ? text.Replace('\r', '\n') : text)).ShouldBeTrue();
        }
    }

    [Fact]
    public void An_invalid_byte_in_a_later_chunk_is_reported_with_its_line()
    {
        byte[] bytes = [.. Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("0123456789\n", 90_000))), (byte)'M', 0xFC, (byte)'n'];
        Should.Throw<NotReadableException>(() => UserFile.ReadChunks(new MemoryStream(bytes), null, TextLimit.Value).Count()).Location.ShouldBe("line 90001, column 2");
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public void A_line_is_read_up_to_the_limit_and_an_endless_line_is_rejected(string name)
    {
        var encoding = Encoding.GetEncoding(name);
        var longest = $"a\n{new string('x', Limit.BytesMax)}\nb";
        (string.Concat(UserFile.ReadChunks(new MemoryStream(encoding.GetBytes(longest)), name, Limit)) == longest).ShouldBeTrue();
        using var endless = new ChunkStream(Endless("a\n", "x").Select(encoding.GetBytes));
        var refused = Should.Throw<NotReadableException>(() => UserFile.ReadChunks(endless, name, Limit).Count());
        (refused.Line, refused.Message).ShouldBe((2, Limit.Problem));
    }

    [Theory]
    [InlineData("1\n\"", "x")]
    [InlineData("1\n[", "1,\n")]
    public void An_endless_JSON_value_is_rejected_at_the_limit(string beginning, string repeated)
    {
        using var input = new ChunkStream(Endless(beginning, repeated).Select(Encoding.UTF8.GetBytes));
        Should.Throw<TraceInputException>(() => new JsonValues(input, "in", "", Limit).Values().Count()).Message.ShouldBe($"in:2: {Limit.Problem}");
    }

    [Fact]
    public void An_endless_line_of_raw_values_is_rejected_at_the_limit()
    {
        using var input = new ChunkStream(Endless("a\n", "x").Select(Encoding.UTF8.GetBytes));
        Should.Throw<TraceInputException>(() => new JsonValues(input, "in", "", Limit).Lines().Count()).Message.ShouldBe($"in:2: {Limit.Problem}");
    }

    [Fact]
    public void A_long_value_from_a_pipe_is_available_when_its_line_ends()
    {
        var value = Encoding.UTF8.GetBytes($"\"{new string('x', 300_000)}\"\n");
        using var input = new ChunkStream(value.Chunk(4096).Concat(Endless("", "").Select<string, byte[]>(_ => throw new InvalidOperationException("would block"))));
        new JsonValues(input, "in", "", Limit).Values().First().Bytes.Length.ShouldBe(value.Length - 1);
    }

    [Theory]
    [InlineData("estimated", 86_400_000, true)]
    [InlineData("timestamp", 60_000, true)]
    [InlineData("timestamp", 86_400_000, false)]
    public void Only_suspect_timestamps_are_replaced_even_if_the_evidence_comes_much_later(string order, long ageMs, bool isReplaced)
    {
        const long StartMs = 1_700_000_000_000;
        var pipeline = PipelineFiles.Valid($$"""{ "topics": { "T": { "order": "{{order}}" } }, "modules": { "m": { "topics": ["T"] } } }""");
        var lines = Enumerable.Range(0, 5000).Select(index =>
            new RecordedLine(index, "T", []) { TimestampMs = StartMs + index + (index is >= 10 and < 4000 ? 7_200_000 : 0) });
        RecordClock.Apply(pipeline, lines, StartMs + ageMs).Select(line => line.VirtualTimeMs - StartMs)
            .ShouldBe(Enumerable.Range(0, 5000).Select(index => index is < 10 or >= 4000 ? index : isReplaced ? 4000L : index + 7_200_000));
    }

    // The input counts as endless, because a reader that takes twice the limit fails the test.
    private static IEnumerable<string> Endless(string beginning, string repeated)
    {
        yield return beginning;
        var chunk = string.Concat(Enumerable.Repeat(repeated, 4096));
        for (var length = 0; length < 2 * Limit.BytesMax; length += chunk.Length) yield return chunk;
        Assert.Fail("The reader did not stop at the limit.");
    }
}
