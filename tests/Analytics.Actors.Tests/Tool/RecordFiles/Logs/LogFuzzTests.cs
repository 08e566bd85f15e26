using System.Globalization;
using System.Text;
using Analytics.Actors.Charging.Logs;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tests.Tool.RecordFiles.Logs;

/// <summary>Fuzzes the readers of OCPP logs. <c>ANALYTICS_FUZZ</c> sets the number of files.</summary>
[Trait("Suite", "tools")]
public sealed class LogFuzzTests : IDisposable
{
    private static readonly int Runs = int.Parse(Environment.GetEnvironmentVariable("ANALYTICS_FUZZ") ?? "240", CultureInfo.InvariantCulture);

    private static readonly string[] Pieces =
    [
        "[", "]", "{", "}", "\"", "\\", ",", ";", ":", "\n", "\r", "\0", " ", "\u001b[", "\u001b[0m", ": send [", "[chargeBoxId=", "] Received: ", "b'", "é",
        "'", "\\\"", "\\u00", "\\ud800", "[2,", "[3,\"1\",{", "=", "|", "Feb 29 ", "31/02/25 ", "00:00:00", "1750147200", "I1399 ", "20259999T999999",
        "9999-12-31 23:59:59", "0001-01-01 00:00:00", "1970-01-02 00:00:00", "13/13/2025 25:61:61", "+14:00", "\"currentTime\":\"2025-11-04T00:00:00Z\"",
    ];

    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [Fact]
    public void A_damaged_file_gives_records_or_an_error_that_names_the_file()
    {
        var random = TestSeed.Random(1);
        var pipeline = PipelineFiles.Valid($$"""{ "topics": { {{ChargingDay.Views}} }, "modules": {} }""");
        string[][] logs =
        [
            [.. LogFiles.Lines(LogFiles.Steve).Take(6)], [.. LogFiles.Lines(LogFiles.Python, 2).Take(6)],
            [.. LogFiles.Lines("@(MMM dd HH:mm:ss) host app[7]: CP@row > @frame").Take(6)], [.. LogFiles.Lines("@(dd/MM/yy HH:mm:ss) IN\n@pretty").Take(4)],
            [.. LogFiles.Lines("ts=@unix device=CP1 msg=\"@escaped\"").Take(6)], [.. LogFiles.Lines("@(HH:mm:ss) @python @repr").Take(6)],
            ["time,msg,unit", .. LogFiles.Lines("@(MM/dd/yyyy HH:mm:ss),\"@cell\",@row").Take(6)],
            ["time,id,msg", .. LogFiles.Lines("@(yyyy-MM-dd HH:mm:ss),CP1,\"@cell\"").Take(6)],
        ];
        var readCount = 0;
        for (var run = 0; run < Runs; run++)
        {
            var bytes = Encoding.UTF8.GetBytes(Damage(string.Join('\n', logs[run % logs.Length]), random));
            if (random.Next(8) == 0) bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            var file = files.Write("damaged", bytes);
            var failure = Record.Exception(() =>
            {
                using var input = RecordInput.Open(pipeline, [file], new FileSettings());
                input.Lines.LongCount().ShouldBe(input.Count);
                foreach (var text in Encoding.UTF8.GetString(bytes).Split('\n')) new OcppLogFormat(null).Read(Encoding.UTF8.GetBytes(text), default, []);
                readCount++;
            });
            (failure is null || (failure is BadArgumentsException && failure.Message.Contains(file, StringComparison.Ordinal)))
                .ShouldBeTrue($"{failure}\n{Convert.ToBase64String(bytes)}");
        }

        readCount.ShouldBeGreaterThan(Runs / 2);
    }

    [Fact]
    public void A_damaged_line_changes_no_frame_of_another_line()
    {
        var random = TestSeed.Random(2);
        for (var run = 0; run < Runs; run++)
        {
            var lines = LogFiles.Lines(run % 2 == 0 ? LogFiles.Steve : LogFiles.Python).Take(6).ToArray();
            var damaged = random.Next(lines.Length);
            lines[damaged] = Damage(lines[damaged], random);
            var log = new TextLog(() => lines.SelectMany((text, index) => text.Split('\n').Select(line => new FileValue(Encoding.UTF8.GetBytes(line), index))));
            log.Frames().Where(frame => frame.Line != damaged).Select(frame => frame.Json)
                .ShouldBe(LogFiles.Frames.Take(lines.Length).Where((_, index) => index != damaged).Select(entry => entry.Frame), lines[damaged]);
        }
    }

    // A search that is quadratic in the length of a line does not finish these.
    [Theory]
    [InlineData("[chargeBoxId=")]
    [InlineData(": send ")]
    [InlineData(" ")]
    [InlineData("1")]
    [InlineData("\u001b[1")]
    [InlineData("\"timestamp\":")]
    [InlineData("[")]
    [InlineData("[2,")]
    [InlineData("[2,\"a")]
    [InlineData("[ ")]
    [InlineData("[2,\\")]
    [InlineData("\\")]
    [InlineData("[2,1,1,")]
    public void A_long_line_of_one_repeated_piece_is_read(string piece)
    {
        var filler = string.Concat(Enumerable.Repeat(piece, 400_000 / piece.Length));
        string[] lines = [filler, $"{filler} CP1: send [3,\"1\",{{{filler}", filler];
        var frame = new TextLog(() => lines.Select(line => new FileValue(Encoding.UTF8.GetBytes(line), 1))).Frames().ShouldHaveSingleItem();
        LoggedIds.BesideDirection(frame.Entry).ShouldBe("CP1");
        LogZone.TimeIn(frame.Json).ShouldBeNull();
    }

    // A backtracking search needs 2^500 steps for this entry.
    [Fact]
    public void A_slow_pattern_takes_linear_time()
    {
        ChargerPattern.TryParse("^(a+)+b", out var pattern, out _).ShouldBeTrue();
        pattern.Read(new LogEntry(new string('a', 500), "[3,\"1\",{}]", "")).ShouldBeNull();
    }

    private static string Damage(string text, Random random)
    {
        for (var count = random.Next(1, 4); count > 0; count--)
        {
            var start = random.Next(text.Length + 1);
            var removed = Math.Min(text.Length - start, random.Next(3) == 0 ? random.Next(200) : random.Next(3));
            text = text.Remove(start, removed).Insert(start, Pieces[random.Next(Pieces.Length)]);
        }

        return text;
    }
}
