using System.Text.Encodings.Web;
using System.Text.Json;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Tests.Storage;

public class OutboxHeadersTests
{
    private static readonly JsonSerializerOptions Json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    [Fact]
    public void Headers_are_stored_as_a_JSON_array_and_round_trip_with_any_text()
    {
        var random = TestSeed.Random(7);
        string[] pieces = ["aa-origin", "c0ffee:3:0:17", "\"", "\\", "<&'+>", "\u007f", "\n", "é", "\u2028", "\U0001f50c", " ", ""];
        for (var run = 0; run < 500; run++)
        {
            string Text() => string.Concat(Enumerable.Range(0, random.Next(4)).Select(_ => pieces[random.Next(pieces.Length)]));
            KeyValuePair<string, string>[] headers = [.. Enumerable.Range(0, random.Next(4)).Select(_ => KeyValuePair.Create(Text(), Text()))];
            var stored = OutboxHeaders.Write(headers);
            stored.ShouldBe(JsonSerializer.Serialize(headers.SelectMany(header => (string[])[header.Key, header.Value]), Json));
            OutboxHeaders.Read(stored).ShouldBe(headers);
        }
    }
}
