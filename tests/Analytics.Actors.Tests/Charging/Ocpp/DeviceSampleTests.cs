using System.Text;
using Analytics.Actors.Charging.Chargers;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Samples;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Core.Windows.Values;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>A typed sample must have exactly the effect of its JSON form.</summary>
[Trait("Tier", "Component")]
public sealed class DeviceSampleTests
{
    private static readonly double[] OddValues =
        [-0.0, SampleLayout.Withdrawn, 0.1 + 0.2, 1e-9, 1e-12, 1e-30, 99_999_999_999.999, 1e12, double.PositiveInfinity];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "Gate")]
    public void Both_forms_give_the_same_rows_inputs_warnings_and_dead_letters(bool hasExport)
    {
        var random = TestSeed.Random(hasExport ? 1 : 0);
        var pipeline = PipelineFiles.Valid($$"""
            { "topics": { "P": { "source": "f", "ocpp": "power", "window": 6, "lateness": "2h", "export": {{(hasExport ? "true" : "false")}} } },
              "modules": { "m": { "topics": ["P"] } } }
            """);
        var view = pipeline.Topics["P"];
        var format = new CountingFormat(new OcppItems([view]));
        var (typed, written) = (Create(), Create());
        var rejections = 0;
        const int Count = 1_500;
        for (var minute = 0; minute < Count; minute++)
        {
            DeviceSampleValues values = default;
            foreach (ref var value in values) value = NextValue(random);
            var timeMs = random.Next(40) == 0 ? Pick(random, 0, Ms(minute) / 1_000, Ms(minute - 300), Ms(minute + 1e6)) : Ms(minute - random.Next(3));
            var key = random.Next(40) == 0 ? Pick(random, "", " 1", "a\"b") : Pick(random, "1", "10");
            var sample = new DeviceSample(format, "CP1", key, timeMs, (SamplePhase)random.Next(5), values);

            var actual = typed.Receive(new WindowEvent([], Ms(minute)) { Samples = new[] { sample } }, Ms(minute));
            var expected = written.Receive(new WindowEvent([format.Inner.Write(sample).ToArray()], Ms(minute)), Ms(minute));

            Describe(typed, actual).ShouldBe(Describe(written, expected), Encoding.UTF8.GetString(format.Inner.Write(sample)));
            rejections += actual.Rejected.Count;
        }

        rejections.ShouldBeInRange(1, Count / 10);
        format.Count.ShouldBeInRange(1, Count * 2 / 3);

        SampleWindow Create() => new(new WindowContext(view, pipeline.TimeZone, 3_600_000, new ItemPool(), new StateWriter()));
    }

    private static double NextValue(Random random) => random.Next(40) switch
    {
        0 => Pick(random, OddValues),
        1 => random.NextDouble() * 100,
        < 20 => double.NaN,
        _ => Math.Round(random.NextDouble() * Math.Pow(10, random.Next(-2, 7)), Pick(random, 0, 3, 4, 9)),
    };

    private static T Pick<T>(Random random, params T[] choices) => choices[random.Next(choices.Length)];

    private static List<string> Describe(TopicWindow window, WindowChange change)
    {
        List<string> lines =
        [
            $"{change.Changed} {change.Triggers} {change.IsFault}", $"{window.Context.Times.TakeWarnings()}",
            Encoding.UTF8.GetString(window.Shape()?.ToJsonObject() ?? []),
            .. change.Rejected.Select(item => $"{item.Index} {item.Reason} {Encoding.UTF8.GetString(item.Bytes.Span)}"),
        ];
        foreach (var (number, state) in window.TakeChangedRows()) lines.Add($"{number} {Convert.ToHexString(state ?? [])}");
        return lines;
    }

    private sealed class CountingFormat(ISampleFormat inner) : ISampleFormat
    {
        public ISampleFormat Inner => inner;
        public int Count { get; private set; }
        public string[] Fields => inner.Fields;

        public ReadOnlySpan<byte> Write(scoped in DeviceSample sample)
        {
            Count++;
            return inner.Write(sample);
        }
    }
}
