using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Tests.Core.Windows;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>
/// Checks that no input for one station affects the windows of other stations. A record whose items cannot be separated becomes one dead letter and
/// changes nothing. The test uses 3,000 records. Set ANALYTICS_MUTATIONS=1000000 for more records, and ANALYTICS_SEED for different ones.
/// </summary>
[Trait("Tier", "Gate")]
public class NeighbourTests
{
    private const long NowMs = 1_763_000_000_000;
    private static readonly string[] Topics = [.. DefaultTopics.All.Values.Where(topic => topic.Scope == TopicScope.Station).Select(topic => topic.Name)];

    // Typical human mistakes that are inserted into one item.
    private static readonly string[] Corruptions =
        ["NaN", "Infinity", "-Infinity", "None", "\"--\"", "\"1,234\"", "\"{\"", "\"[1\"", "\"{\\\"a\\\":1}\"", "''", "\\", "\"", ",", ",,", "{", "}", "[", "]",
            ":", "\u0001", "\uFEFF", "//", "}{", "},{", "\"}", "{\"", "\"a\":"];

    [Fact]
    public void Input_for_one_station_never_affects_the_other_stations()
    {
        var (count, first) = (Option("ANALYTICS_MUTATIONS", 3_000), TestSeed.Value);
        var (whole, applied) = (0, 0);
        for (var seed = first; seed < first + count; seed++)
        {
            var random = new Random(seed);
            var name = random.Pick(Topics);
            var topic = DefaultTopics.All[name];
            var stations = new[] { "LEFT", "MIDDLE", "RIGHT" }.ToDictionary(station => station,
                station => Encoding.UTF8.GetBytes(SampleRecords.Item(name).Replace("S1", station, StringComparison.Ordinal)));
            var bad = stations["MIDDLE"];
            for (var times = random.Next(1, 4); times > 0; times--) bad = Mutate(random, bad);
            var order = random.Next(3) switch { 0 => new[] { "MIDDLE", "LEFT", "RIGHT" }, 1 => ["LEFT", "MIDDLE", "RIGHT"], _ => ["LEFT", "RIGHT", "MIDDLE"] };
            var (head, tail) = (random.Next(2) == 0 ? "" : " ", random.Next(2) == 0 ? "" : "\n");
            var listField = topic.Envelope[0].Member;
            var record = new List<byte>(Encoding.UTF8.GetBytes(listField is null ? $"[{head}" : $"{{\"{listField}\":{head}["));
            foreach (var station in order)
            {
                if (station != order[0]) record.Add((byte)',');
                record.AddRange(station == "MIDDLE" ? bad : stations[station]);
            }

            record.AddRange(Encoding.UTF8.GetBytes(listField is null ? $"{tail}]" : $"]{tail}}}"));
            var shown = $"seed {seed}, {name}: {Encoding.UTF8.GetString([.. record])}";
            var split = SampleRecords.Split(topic, record.ToArray());
            if (split.Events.Count == 0)
            {
                split.Rejected.Count.ShouldBe(1, shown);
                whole++;
                continue;
            }

            foreach (var station in new[] { "LEFT", "RIGHT" })
            {
                var stationEvent = split.Events.Where(stationEvent => stationEvent.StationText == station).ShouldHaveSingleItem(shown);
                State(topic, split.ItemsOf(stationEvent).ToArray()).ShouldBe(State(topic, [stations[station]]), shown);
            }

            // No mutated item makes a window throw.
            foreach (var stationEvent in split.Events) State(topic, split.ItemsOf(stationEvent).ToArray());
            applied++;
        }

        // A whole record is rejected only rarely, for example if a bracket closes the list too early.
        whole.ShouldBeLessThan(Math.Max(10, count / 10), $"{applied} records were applied but for what was wrong");
    }

    private static string State(TopicConfiguration topic, ReadOnlyMemory<byte>[] items)
    {
        var window = DefaultTopics.Window(topic);
        window.Apply(items, NowMs, NowMs);
        if (window is SecondsWindow seconds) seconds.CloseDue(NowMs + 1_000);
        try
        {
            return Convert.ToHexString(window.Save()) + (window.Shape() is { } shape ? Encoding.UTF8.GetString(shape.ToJsonObject()) : "");
        }
        catch (ShapeException failure)
        {
            return failure.Message;
        }
    }

    private static byte[] Mutate(Random random, byte[] item)
    {
        if (item.Length == 0 || random.Next(2) == 0) return RandomJson.Mutate(random, item);
        var at = random.Next(item.Length);
        var text = Encoding.UTF8.GetBytes(random.Pick(Corruptions));
        return [.. item[..at], .. text, .. item[Math.Min(item.Length, at + random.Next(3))..]];
    }

    private static int Option(string name, int otherwise) =>
        int.TryParse(Environment.GetEnvironmentVariable(name), CultureInfo.InvariantCulture, out var value) ? value : otherwise;
}
