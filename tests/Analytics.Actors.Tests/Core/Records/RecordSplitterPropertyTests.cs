using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Tests.Core.Windows;
using FsCheck;
using FsCheck.Fluent;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>Properties of the splitter that hold for any bytes.</summary>
public class RecordSplitterPropertyTests
{
    private static readonly string[] Topics = [.. DefaultTopics.All.Keys];

    [Fact]
    public void Arbitrary_bytes_are_split_without_an_exception() =>
        Prop.ForAll(ArbMap.Default.ArbFor<byte[]>(), Gen.Elements(Topics).ToArbitrary(), (bytes, topic) => IsSound(DefaultTopics.All[topic], bytes ?? []))
            .Check(TestSeed.Config.WithMaxTest(2000));

    [Fact]
    public void Arbitrary_json_tokens_are_split_without_an_exception()
    {
        var tokens = Gen.Elements("{", "}", "[", "]", ",", ":", "\"stationId\"", "\"fee\"", "\"stations\"", "\"output\"", "\"S1\"", "0", "1.5", "null", "true",
            " ", "\"\\ud800\"", "\"\\u0061\"");
        Prop.ForAll(tokens.ArrayOf().ToArbitrary(), Gen.Elements(Topics).ToArbitrary(),
                (text, topic) => IsSound(DefaultTopics.All[topic], Encoding.UTF8.GetBytes(string.Concat(text))))
            .Check(TestSeed.Config.WithMaxTest(5000));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void Mutated_records_are_split_without_an_exception()
    {
        var mutation = from position in Gen.Choose(0, 1000) from value in Gen.Choose(0, 255) from kind in Gen.Choose(0, 2) select (position, value, kind);
        Prop.ForAll(mutation.ArrayOf().ToArbitrary(), Gen.Elements(Topics).ToArbitrary(), (mutations, topic) =>
        {
            var bytes = Encoding.UTF8.GetBytes(SampleRecords.Wrap(topic, SampleRecords.Item(topic))).ToList();
            foreach (var (position, value, kind) in mutations.Take(4))
            {
                var at = position % bytes.Count;
                if (kind == 0) bytes[at] = (byte)value;
                else if (kind == 1) bytes.Insert(at, (byte)value);
                else if (bytes.Count > 1) bytes.RemoveAt(at);
            }

            return IsSound(DefaultTopics.All[topic], bytes.ToArray());
        }).Check(TestSeed.Config.WithMaxTest(5000));
    }

    [Fact]
    public void Every_list_item_is_in_one_station_event_or_rejected_and_events_have_increasing_indexes()
    {
        var item = Gen.Elements("""{"stationId":"A"}""", """{"stationId":"B"}""", """{"stationId":3}""", """{"stationId":"3"}""", "1", "{}",
            """{"stationId":0}""", """{"stationId":"C","x":1,"stationId":"D"}""");
        Prop.ForAll(item.ArrayOf().ToArbitrary(), items =>
        {
            var split = SampleRecords.Split(DefaultTopics.All[DefaultTopics.Param], DefaultTopics.Bytes($"[{string.Join(',', items)}]"));
            var kept = items.Select((text, index) => (text, index))
                .Where(pair => pair.text.Contains("stationId") && !pair.text.Contains(":0") && !pair.text.Contains("\"x\"")).ToList();
            split.Events.Sum(stationEvent => stationEvent.ItemCount).ShouldBe(kept.Count);
            split.Rejected.Count.ShouldBe(items.Length - kept.Count);
            foreach (var stationEvent in split.Events)
            {
                // 3 and "3" are the same station.
                var mine = kept.Where(pair => pair.text.Replace("\"3\"", "3").Contains($":{stationEvent.StationText}}}")
                    || pair.text.Contains($"\"{stationEvent.StationText}\"")).ToList();
                mine[0].index.ShouldBe(stationEvent.Index);
                split.ItemsOf(stationEvent).ToArray().Select(bytes => Encoding.UTF8.GetString(bytes.Span)).ShouldBe(mine.Select(pair => pair.text));
            }

            return IsIncreasing(split.Events.Select(stationEvent => stationEvent.Index)) && IsIncreasing(split.Rejected.Select(rejected => rejected.Index));
        }).Check(TestSeed.Config);
    }

    private static bool IsSound(TopicConfiguration topic, byte[] bytes)
    {
        var split = SampleRecords.Split(topic, bytes);
        return IsIncreasing(split.Events.Select(stationEvent => stationEvent.Index)) && IsIncreasing(split.Rejected.Select(item => item.Index))
            && split.Events.Select(stationEvent => stationEvent.StationText).Distinct().Count() == split.Events.Count
            && split.Events.All(stationEvent => stationEvent.ItemCount > 0 && (split.IsGlobal || stationEvent.Station.Length > 0))
            && split.Rejected.All(item => item.Reason.Code.Length > 0);
    }

    private static bool IsIncreasing(IEnumerable<int> indexes) => indexes.Zip(indexes.Skip(1)).All(pair => pair.First < pair.Second);
}
