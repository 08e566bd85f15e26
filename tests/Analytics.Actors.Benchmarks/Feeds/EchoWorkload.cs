using System.Globalization;
using System.Text.Unicode;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Benchmarks.Feeds;

/// <summary>A workload whose records each produce a module input of about 1 KB.</summary>
internal sealed class EchoWorkload(int stations) : Workload(stations, new WorkloadOptions())
{
    public const int Bytes = 800;
    public const string Topic = "BENCH-INPUT";

    /// <summary>The source of an empty Python module, for the file bench.py.</summary>
    public const string Python = "def echo(station_id, module_input):\n    return {\"seen\": 1}\n";

    public override string Name => "inputs";

    public override IReadOnlyList<string> Topics { get; } = [Topic];

    public override WorkloadRecord At(long number)
    {
        var station = (int)(number % Stations);
        Utf8.TryWrite(Text, CultureInfo.InvariantCulture, $$"""{"stationId":"{{StationNumber(station)}}","values":[0""", out var length);
        for (var value = 1; length < Bytes; value++)
        {
            var drawn = new decimal((int)(Draw(number, value) % 99_000), 0, 0, false, 2);
            Utf8.TryWrite(Text.AsSpan(length), CultureInfo.InvariantCulture, $",{drawn}", out var written);
            length += written;
        }

        "]}"u8.CopyTo(Text.AsSpan(length));
        return Record(Topic, StationId(station), Options.StartMs + number, Text[..(length + 2)]);
    }

    public override string Pipeline(bool keyed) =>
        $$"""{ "topics": { "{{Topic}}": { "start": "earliest", "keyed": {{(keyed ? "true" : "false")}}, "fields": ["stationId", "values"] } } }""";
}
