using System.Text;
using Analytics.Actors.Node.History.Journal;

namespace Analytics.Actors.Tests.Node.History.Journal;

/// <summary>Example results for the tests of the journal, and a clock that the tests set.</summary>
internal sealed class JournalExamples : TimeProvider
{
    public const long Hour = 3_600_000, Day = 24 * Hour;

    // The journal stamps its rows with the system clock.
    public long NowMs { get; set; } = System.GetUtcNow().ToUnixTimeMilliseconds();

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(NowMs);

    /// <summary>Returns the result of a batch whose record arrived <paramref name="ageMs"/> ago.</summary>
    public StationResult Result(long ageMs, int value, string station = "S1", string module = "load") => new()
    {
        Station = station, Module = module, TimeMs = NowMs - ageMs, UploadedMs = NowMs - ageMs + 5, Json = Value(value),
        BatchId = $"METERS:0:{NowMs - ageMs}", Origin = $"store1.0.0.{NowMs - ageMs}",
    };

    /// <summary>Returns a result that is long enough to be compressed.</summary>
    public static byte[] LongValue(int value) =>
        Encoding.UTF8.GetBytes($$"""{"kw":{{value}},"next":[{{string.Join(',', Enumerable.Repeat("10.8", 120))}}]}""");

    public static byte[] Value(int value) => Encoding.UTF8.GetBytes($$"""{"kw":{{value}}}""");
}
