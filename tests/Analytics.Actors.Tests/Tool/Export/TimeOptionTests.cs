using System.Globalization;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Cli.Topics;

namespace Analytics.Actors.Tests.Tool.Export;

/// <summary>Tests that <c>--since</c> and <c>--until</c> accept the times that the commands print.</summary>
public sealed class TimeOptionTests
{
    private const long NowMs = 1_800_000_000_000;

    [Theory]
    [InlineData("2023-08-25 08:00")]
    [InlineData("2023-08-25T08:00")]
    [InlineData("2023-08-25 08:00:00")]
    [InlineData("2023-08-25 08:00:00Z")]
    [InlineData("2023-08-25 08:00:00.000Z")]
    [InlineData("2023-08-25T08:00:00.000Z")]
    [InlineData("2023-08-25 18:00+10:00")]
    [InlineData("1692950400")]
    [InlineData("1692950400.000")]
    [InlineData("1692950400000")]
    public void A_printed_time_is_accepted(string text) =>
        TimeRangeOptions.Time("--since", text, LocalClock.Utc, NowMs)
            .ShouldBe(DateTimeOffset.Parse("2023-08-25T08:00:00Z", CultureInfo.InvariantCulture).ToUnixTimeMilliseconds());

    [Theory]
    [InlineData("")]
    [InlineData("86400")]
    [InlineData("01/02/2024")]
    [InlineData("2023-08-25 25:00")]
    [InlineData("latest")]
    public void An_invalid_or_ambiguous_time_is_rejected(string text) =>
        Should.Throw<BadArgumentsException>(() => TimeRangeOptions.Time("--since", text, LocalClock.Utc, NowMs))
            .Message.ShouldStartWith($"--since {text}: The value must be a timestamp");
}
