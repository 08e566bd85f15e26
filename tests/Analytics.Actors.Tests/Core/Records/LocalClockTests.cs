using System.Globalization;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tests.Core.Records;

public class LocalClockTests
{
    private const long HourMs = 3_600_000, DayMs = 24 * HourMs;

    [Theory]
    [InlineData("Europe/Berlin", "2025-07-01T12:00:00Z", 2)]
    [InlineData("europe/berlin", "2025-01-01T12:00:00Z", 1)]
    [InlineData("W. Europe Standard Time", "2025-07-01T12:00:00Z", 2)]
    [InlineData("America/New_York", "2025-07-01T12:00:00Z", -4)]
    [InlineData("Asia/Shanghai", "2025-07-01T12:00:00Z", 8)]
    [InlineData("UTC", "2025-07-01T12:00:00Z", 0)]
    [InlineData("-03:00", "2025-07-01T12:00:00Z", -3)]
    public void Clocks_are_found_by_name(string name, string time, int hours)
    {
        LocalClock.TryParse(name, out var clock).ShouldBeTrue();
        clock.OffsetAt(Utc(time)).ShouldBe(hours * HourMs);
    }

    [Theory]
    [InlineData("")]
    [InlineData("Berlin")]
    [InlineData("+8")]
    [InlineData("+15:00")]
    [InlineData("Europe/Atlantis")]
    public void Invalid_clock_names_are_rejected(string name) => LocalClock.TryParse(name, out _).ShouldBeFalse();

    [Fact]
    public void A_repeated_hour_has_two_candidates_and_a_skipped_hour_has_one()
    {
        var berlin = Of("Europe/Berlin");
        berlin.ToUtcCandidates(Shown("2025-10-26 02:30")).ShouldBe((Utc("2025-10-26T00:30:00Z"), Utc("2025-10-26T01:30:00Z")));
        berlin.ToUtcCandidates(Shown("2025-10-26 03:00")).ShouldBe((Utc("2025-10-26T02:00:00Z"), Utc("2025-10-26T02:00:00Z")));
        berlin.ToUtcCandidates(Shown("2025-10-26 01:59")).ShouldBe((Utc("2025-10-25T23:59:00Z"), Utc("2025-10-25T23:59:00Z")));
        // A skipped time is read as if the clock had not been put forward yet.
        berlin.ToUtcCandidates(Shown("2025-03-30 02:30")).ShouldBe((Utc("2025-03-30T01:30:00Z"), Utc("2025-03-30T01:30:00Z")));
    }

    /// <summary>Checks for every zone and length that periods follow each other without gaps and are aligned to the calendar.</summary>
    [Theory]
    [InlineData("Europe/Berlin")]
    [InlineData("America/New_York")]
    [InlineData("Australia/Lord_Howe")]
    [InlineData("Asia/Kolkata")]
    public void Periods_cover_all_time(string zone)
    {
        var clock = Of(zone);
        foreach (var lengthMs in new[] { 60_000L, 900_000, HourMs, 2 * HourMs, 6 * HourMs, DayMs })
        {
            for (var startMs = clock.StartOfPeriod(Utc("2025-01-01T00:00:00Z"), lengthMs); startMs < Utc("2025-12-31T00:00:00Z");)
            {
                var endMs = clock.EndOfPeriod(startMs, lengthMs);
                (endMs - startMs).ShouldBeInRange(1, lengthMs + HourMs);
                clock.StartOfPeriod(startMs, lengthMs).ShouldBe(startMs);
                clock.StartOfPeriod(endMs - 1, lengthMs).ShouldBe(startMs);
                if (lengthMs == DayMs) (clock.ToLocalMs(startMs) % DayMs).ShouldBe(0, "midnight");
                // Short periods are checked in full only near a clock change.
                startMs = lengthMs < HourMs && clock.OffsetAt(endMs + 2 * DayMs) == clock.OffsetAt(endMs)
                    ? clock.StartOfPeriod(endMs + DayMs, lengthMs)
                    : endMs;
            }
        }
    }

    [Fact]
    public void Days_of_23_and_25_hours_keep_every_hour()
    {
        var berlin = Of("Europe/Berlin");
        var axis = new PeriodAxis(berlin, HourMs);
        var hours = Enumerable.Range(0, 25).Select(hour => axis.LocalMs(axis.Of(Utc("2025-10-25T22:00:00Z")) + hour * HourMs) % DayMs / HourMs);
        hours.ShouldBe([0, 1, 2, 2, .. Enumerable.Range(3, 21)]);
        // Days are calendar days.
        var days = new PeriodAxis(berlin, DayMs);
        (days.Of(Utc("2025-10-26T23:00:00Z")) - days.Of(Utc("2025-10-25T22:00:00Z"))).ShouldBe(DayMs);
    }

    private static LocalClock Of(string zone) => LocalClock.TryParse(zone, out var clock) ? clock : throw new ArgumentException(zone);

    private static long Utc(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();

    private static long Shown(string time) => DateTimeOffset.Parse(time + "Z", CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();
}
