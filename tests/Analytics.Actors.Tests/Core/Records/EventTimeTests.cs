using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tests.Core.Records;

public class EventTimeTests
{
    private static readonly LocalClock Zone = LocalClock.Of(TimeSpan.FromHours(8));

    [Theory]
    [InlineData("\"2025-11-04 03:20:00\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"2025-11-04T03:20:00\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"2025-11-04 03:20\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"2025-11-04\"", "2025-11-03T16:00:00Z")]
    [InlineData("\"2025-11-04 03:20:00.125\"", "2025-11-03T19:20:00.125Z")]
    [InlineData("\"2025-11-04 03:20:00.1259999\"", "2025-11-03T19:20:00.125Z")]
    [InlineData("\"2025-11-04 03:20:00,125\"", "2025-11-03T19:20:00.125Z")]
    [InlineData("\"2025-11-04 03:20:00.5\"", "2025-11-03T19:20:00.5Z")]
    [InlineData("\"2025-11-04T03:20:00Z\"", "2025-11-04T03:20:00Z")]
    [InlineData("\"2025-11-04T03:20:00.25z\"", "2025-11-04T03:20:00.25Z")]
    [InlineData("\"2025-11-04t03:20:00+02:00\"", "2025-11-04T01:20:00Z")]
    [InlineData("\"2025-11-04T03:20:00-0330\"", "2025-11-04T06:50:00Z")]
    [InlineData("\"2025-11-04T03:20:00.123456789+08:00[Asia/Shanghai]\"", "2025-11-03T19:20:00.123Z")]
    [InlineData("\"2025-11-04 03:20:00 +08\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"2025-11-04 03:20:00 UTC\"", "2025-11-04T03:20:00Z")]
    [InlineData("\"2025-11-04 03:20:00 GMT+8\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"20251104T032000Z\"", "2025-11-04T03:20:00Z")]
    [InlineData("\"20251104 0320\"", "2025-11-03T19:20:00Z")]
    [InlineData("\" 2025-11-04 03:20:00 \"", "2025-11-03T19:20:00Z")]
    [InlineData("\"2025-11-04\\u002003:20:00\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"2025-11-04\u00a003:20:00\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"2024-02-29 00:00:00\"", "2024-02-28T16:00:00Z")]
    [InlineData("\"2025/11/4\"", "2025-11-03T16:00:00Z")]
    [InlineData("\"2025/11/4 3:20\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"2025.11.04 03:20:00\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"04.11.2025 03:20:00\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"4.11.2025\"", "2025-11-03T16:00:00Z")]
    [InlineData("\"2025-11-04 24:00\"", "2025-11-04T16:00:00Z")]
    [InlineData("\"2025-11-04 24:00:00\"", "2025-11-04T16:00:00Z")]
    [InlineData("\"2025年11月4日\"", "2025-11-03T16:00:00Z")]
    [InlineData("\"2025年11月4日 3时20分\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"２０２５-１１-０４　０３：２０\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"Nov 4, 2025 3:20:00 AM\"", "2025-11-03T19:20:00Z")]
    [InlineData("\"Nov 4, 2025, 3:20:00\u202fPM\"", "2025-11-04T07:20:00Z")]
    [InlineData("\"November 4, 2025 12:20 AM\"", "2025-11-03T16:20:00Z")]
    [InlineData("\"Tue, 04 Nov 2025 03:20:00 GMT\"", "2025-11-04T03:20:00Z")]
    [InlineData("\"Tue Nov 04 03:20:00 UTC 2025\"", "2025-11-04T03:20:00Z")]
    [InlineData("\"Tue Mar 13 2018 08:00:00 GMT+0100 (CET)\"", "2018-03-13T07:00:00Z")]
    [InlineData("\"Tue Mar 13 2018 08:00:00 GMT+0100 (heure normale d’Europe centrale)\"", "2018-03-13T07:00:00Z")]
    [InlineData("\"04-Nov-2025 03:20:00\"", "2025-11-03T19:20:00Z")]
    [InlineData("1762198800", "2025-11-03T19:40:00Z")]
    [InlineData("1762198800.5", "2025-11-03T19:40:00.5Z")]
    [InlineData("1.7621988E9", "2025-11-03T19:40:00Z")]
    [InlineData("1762198800123", "2025-11-03T19:40:00.123Z")]
    [InlineData("1762198800123.25", "2025-11-03T19:40:00.123Z")]
    [InlineData("1762198800123456", "2025-11-03T19:40:00.123Z")]
    [InlineData("1762198800123456789", "2025-11-03T19:40:00.123Z")]
    [InlineData("\"1762198800\"", "2025-11-03T19:40:00Z")]
    [InlineData("\" 1762198800123 \"", "2025-11-03T19:40:00.123Z")]
    [InlineData("\"1762198800.5\"", "2025-11-03T19:40:00.5Z")]
    [InlineData("20251104", "2025-11-03T16:00:00Z")]
    [InlineData("\"20251104\"", "2025-11-03T16:00:00Z")]
    [InlineData("202511040320", "2025-11-03T19:20:00Z")]
    [InlineData("20251104032001", "2025-11-03T19:20:01Z")]
    [InlineData("\"20251104032001\"", "2025-11-03T19:20:01Z")]
    [InlineData("20251104032001250", "2025-11-03T19:20:01.25Z")]
    [InlineData("[2025,11,4,3,20]", "2025-11-03T19:20:00Z")]
    [InlineData("[2025,11,4,3,20,1,250000000]", "2025-11-03T19:20:01.25Z")]
    public void Times_are_read(string json, string expected)
    {
        EventTime.TryRead(Encoding.UTF8.GetBytes(json), Zone, out var timeMs).ShouldBeTrue();
        DateTimeOffset.FromUnixTimeMilliseconds(timeMs).ShouldBe(DateTimeOffset.Parse(expected, CultureInfo.InvariantCulture));
    }

    [Theory]
    [InlineData("")]
    [InlineData("\"")]
    [InlineData("\"\"")]
    [InlineData("\"zzz\"")]
    [InlineData("\"2025-11-04 24:00:01\"")]
    [InlineData("\"2025-11-04 03:60:00\"")]
    [InlineData("\"2025-11-04 03:20:60\"")]
    [InlineData("\"2025-02-29 00:00:00\"")]
    [InlineData("\"2025-13-01 00:00:00\"")]
    [InlineData("\"0000-01-01 00:00:00\"")]
    [InlineData("\"2025-11-04 03:20:00.\"")]
    [InlineData("\"2025-11-04 03:20:00 x\"")]
    [InlineData("\"2025-11-04T03:20:00+99:00\"")]
    [InlineData("\"2025-11-04 03\"")]
    [InlineData("\"2025-11\"")]
    [InlineData("\"\\ud800\"")]
    // This could be 4 November or 11 April.
    [InlineData("\"04/11/2025\"")]
    [InlineData("\"11-04-2025 03:20\"")]
    [InlineData("\"25-11-04\"")]
    // CST could be China, Cuba or US Central time.
    [InlineData("\"Tue Nov 04 03:20:00 CST 2025\"")]
    // These could be days since 1970, days since 1900, minutes, or an invalid date.
    [InlineData("20396")]
    [InlineData("45965.14")]
    [InlineData("29369980")]
    [InlineData("20251399")]
    // This could be .NET ticks since the year 1, or nanoseconds in 1990.
    [InlineData("638977548000000000")]
    [InlineData("0")]
    [InlineData("-5")]
    [InlineData("1e400")]
    [InlineData("99999999999999999999")]
    [InlineData("null")]
    [InlineData("true")]
    [InlineData("[]")]
    [InlineData("[2025,11]")]
    [InlineData("[3,20]")]
    [InlineData("{}")]
    public void An_invalid_or_ambiguous_time_is_rejected(string json) => EventTime.TryRead(Encoding.UTF8.GetBytes(json), Zone, out _).ShouldBeFalse();

    [Theory]
    [InlineData("null")]
    [InlineData("\"\"")]
    [InlineData("\"  \"")]
    [InlineData("\"null\"")]
    [InlineData("\"--\"")]
    [InlineData("\"0000-00-00 00:00:00\"")]
    [InlineData("0")]
    [InlineData("\"N/A\"")]
    [InlineData("\"0000-00-00T00:00:00Z\"")]
    [InlineData("\"0001-01-01T00:00:00Z\"")]
    [InlineData("\"0001-01-01 00:00:00\"")]
    [InlineData("\"1900-01-01 00:00:00\"")]
    [InlineData("\"1970-01-01 08:00:00\"")]
    [InlineData("{\"$date\":{\"$numberLong\":\"-62135596800000\"}}")]
    public void Some_values_represent_a_missing_time(string json)
    {
        EventTime.IsNone(Encoding.UTF8.GetBytes(json)).ShouldBeTrue();
        EventTime.TryRead(Encoding.UTF8.GetBytes(json), Zone, out _).ShouldBeFalse();
    }

    [Fact]
    public void The_common_format_is_parsed_like_any_other_format()
    {
        var read = 0;
        for (var seed = 0; seed < 20_000; seed++)
        {
            var random = TestSeed.Random(seed);
            var text = string.Create(CultureInfo.InvariantCulture,
                $"{random.Next(2) * random.Next(9999):0000}-{random.Next(14):00}-{random.Next(33):00}{" T"[random.Next(2)]}{random.Next(24):00}:{random.Next(61):00}:{random.Next(61):00}").ToCharArray();
            if (random.Next(3) == 0) text[random.Next(text.Length)] = "0:-T /Aé+"[random.Next(9)];
            var usual = Encoding.UTF8.GetBytes($"\"{new string(text)}\"");
            // Trailing whitespace is ignored.
            var other = Encoding.UTF8.GetBytes($"\"{new string(text)} \"");
            var isRead = EventTime.TryRead(usual, out var time);
            EventTime.TryRead(other, out var otherTime).ShouldBe(isRead, new string(text));
            if (!isRead) continue;
            time.ShouldBe(otherTime, new string(text));
            read++;
        }

        read.ShouldBeGreaterThan(4_000);
    }

    /// <summary>Checks that no bytes cause an exception, and that every parsed time is within the calendar's range.</summary>
    [Fact]
    public void Arbitrary_bytes_never_cause_an_exception()
    {
        string[] seeds = ["\"2025-11-04T03:20:00.123+08:00\"", "\"Nov 4, 2025 3:20:00 PM\"", "\"2025年11月4日 3时20分\"", "1762198800123456789",
            "[2025,11,4,3,20,1,250000000]", "\"\\u0032025-11-04 24:00\""];
        var alphabet = Encoding.UTF8.GetBytes("0123456789-+:/. TZ,[]{}\"\\年eEuamp");
        for (var seed = 0; seed < 30_000; seed++)
        {
            var random = TestSeed.Random(seed);
            var bytes = Encoding.UTF8.GetBytes(seeds[random.Next(seeds.Length)]).ToList();
            for (var change = random.Next(4); change >= 0; change--)
            {
                var at = random.Next(bytes.Count);
                if (random.Next(3) == 0 && bytes.Count > 1) bytes.RemoveAt(at);
                else if (random.Next(2) == 0) bytes.Insert(at, alphabet[random.Next(alphabet.Length)]);
                else bytes[at] = (byte)random.Next(256);
            }

            if (!EventTime.TryRead(bytes.ToArray(), out var time)) continue;
            time.Ms.ShouldBeInRange(DateTimeOffset.MinValue.ToUnixTimeMilliseconds() - 64_800_000, RecordTimestamp.MaxMs + 64_800_000 + 1,
                $"seed {seed}: {Encoding.UTF8.GetString([.. bytes])}");
        }
    }

    [Fact]
    public void A_local_time_is_written_as_it_was_read()
    {
        Span<byte> text = stackalloc byte[19];
        foreach (var written in new[] { "2025-11-04 03:20:01", "9999-12-31 23:59:59" })
        {
            EventTime.TryRead(Encoding.UTF8.GetBytes($"\"{written}\""), out var time).ShouldBeTrue();
            EventTime.FormatLocal(time.Ms, time.WithT, text);
            Encoding.UTF8.GetString(text).ShouldBe(written);
        }

        // A time outside the calendar's range is clamped.
        EventTime.FormatLocal(long.MinValue, false, text);
        Encoding.UTF8.GetString(text).ShouldBe("0001-01-01 00:00:00");
    }
}
