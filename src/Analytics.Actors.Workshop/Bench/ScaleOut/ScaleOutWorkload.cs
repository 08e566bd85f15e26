using System.Globalization;
using System.Text.Unicode;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>Records of 400 bytes in two topics. Every tenth record goes to the second topic, where it triggers one module call and one upload.</summary>
internal sealed class ScaleOutWorkload(int stations) : Workload(stations, new WorkloadOptions { StartMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() })
{
    public const int RecordBytes = 400, RecordsPerCall = 10;
    public const string States = "SCALE-OUT-STATE", Triggers = "SCALE-OUT-TRIGGER";

    public override string Name => "scale-out";

    public override IReadOnlyList<string> Topics { get; } = [States, Triggers];

    public override WorkloadRecord At(long number)
    {
        var station = (int)(Draw(number, 1) % (ulong)Stations);
        var draw = Draw(number, 2);
        Utf8.TryWrite(
            Text, CultureInfo.InvariantCulture,
            $$"""
            {"stationId":"{{StationNumber(station)}}","number":{{number}},"power":{{draw % 2_500 / 10.0}},"voltage":{{700 + (draw % 997 / 10.0)}},
            """, out var length);
        Utf8.TryWrite(
            Text.AsSpan(length), CultureInfo.InvariantCulture,
            $"\"current\":{draw % 3_001 / 10.0},\"soc\":{draw % 101},\"status\":\"charging\",\"note\":\"", out var more);
        Text.AsSpan((length + more)..RecordBytes).Fill((byte)'x');
        "\"}"u8.CopyTo(Text.AsSpan(RecordBytes - 2));
        return Record(number % RecordsPerCall == 0 ? Triggers : States, StationId(station), Options.StartMs, Text[..RecordBytes]);
    }

    public override string Pipeline(bool keyed)
    {
        var topic = $$"""
            {
              "mode": "append", "start": "earliest", "keyed": {{(keyed ? "true" : "false")}},
              "fields": [
                { "from": "power", "type": "number" }, { "from": "voltage", "type": "number" }, { "from": "current", "type": "number" },
                { "from": "soc", "type": "number" }
              ]
            }
            """;
        return BenchPipelines.WithEcho($$"""{ "topics": { "{{States}}": {{topic}}, "{{Triggers}}": {{topic}} } }""", Triggers);
    }
}
