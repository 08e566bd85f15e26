using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Tests.Core.Windows;
using Analytics.Actors.Tests.Workshop.Bench;
using FsCheck;
using FsCheck.Fluent;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>Checks that records are parsed as the .NET JSON reader parses them, regardless of the field names cached from earlier records.</summary>
public class RecordReaderTests
{
    private static readonly TopicConfiguration Meter = DefaultTopics.All[DefaultTopics.Meter];

    private static readonly TopicConfiguration[] Topics =
    [
        .. DefaultTopics.All.Values,
        Meter with { Envelope = [new EnvelopeForm(EnvelopeKind.Member, "a"), new EnvelopeForm(EnvelopeKind.Output), new EnvelopeForm(EnvelopeKind.Member, "b"),
            new EnvelopeForm(EnvelopeKind.List)], OrderField = "sendTime" },
        Meter with { Envelope = [new EnvelopeForm(EnvelopeKind.Output), new EnvelopeForm(EnvelopeKind.Object)], StationPaths = ["output", "a.b", "stationId"] },
        Meter with { Envelope = [new EnvelopeForm(EnvelopeKind.Object), new EnvelopeForm(EnvelopeKind.Member, "a"), new EnvelopeForm(EnvelopeKind.List)],
            StationPaths = ["a", "b", "stationId", "a"] },
    ];

    // These readers keep the field names that they have cached from earlier records.
    private static readonly ConditionalWeakTable<TopicConfiguration, (FastItemReader Item, FieldLocator Locator)[]> Items = new();

    private static readonly string[][] Paths =
    [
        ["stationId"], ["a", "b", "a"], ["a.b", "a", "b.a.stationId", "sendTime"], ["x.y.z", "output.a", "output"], [],
        ["hostCode", "gunPower.gunNo", "gunPower.outputPowerPerGunAvg", "sendTime", "stations"],
    ];

    private static readonly FieldLocator[] Locators = [.. Paths.Select(paths => new FieldLocator(paths))];

    [Fact]
    [Trait("Tier", "Gate")]
    public void Random_records_are_split_as_the_reference_reader_splits_them() => CheckSeeds(4_000, random =>
    {
        var topic = random.Pick(Topics);
        // The cached field names come either from all earlier records or only from the preceding record.
        if (random.Next(2) == 0) topic = topic with { };
        Agree(topic, new RandomJson(random).Record(topic));
        return Agree(topic, new RandomJson(random).Record(topic));
    }).ShouldBeGreaterThan(500);

    [Fact]
    [Trait("Tier", "Gate")]
    public void Mutated_records_are_split_as_the_reference_reader_splits_them() => CheckSeeds(10_000, random =>
    {
        var topic = random.Pick(Topics);
        if (random.Next(2) == 0) topic = topic with { };
        var name = DefaultTopics.All.FirstOrDefault(pair => ReferenceEquals(pair.Value, topic)).Key;
        var record = name is not null && random.Next(2) == 0 ? Encoding.UTF8.GetBytes(SampleRecords.Of(name)) : new RandomJson(random).Record(topic);
        Agree(topic, record);
        for (var i = random.Next(3); i >= 0; i--) record = RandomJson.Mutate(random, record);
        return Agree(topic, record);
    }).ShouldBeGreaterThan(300);

    [Fact]
    [Trait("Tier", "Gate")]
    public void Fields_are_found_where_the_JSON_reader_finds_them() => CheckSeeds(10_000, random =>
    {
        var paths = random.Pick(Paths);
        var json = new RandomJson(random).Object(3);
        Locate(paths, json);
        if (random.Next(2) == 0) json = RandomJson.Mutate(random, json);
        return Locate(paths, json);
    }).ShouldBeGreaterThan(3_000);

    [Fact]
    public void A_value_is_skipped_only_if_the_JSON_reader_accepts_it() => CheckSeeds(20_000, random =>
    {
        var json = new RandomJson(random).Value(3);
        if (random.Next(3) > 0) json = RandomJson.Mutate(random, json);
        var end = JsonScanner.SkipSpace(json, 0);
        end = JsonScanner.SkipValue(json, end, 64);
        var isWhole = end >= 0 && JsonScanner.SkipSpace(json, end) == json.Length;
        isWhole.ShouldBe(IsJson(json) && !JsonText.HasLoneSurrogate(json), Shown(json));
        return isWhole;
    }).ShouldBeGreaterThan(5_000);

    [Theory]
    [InlineData("0", true)]
    [InlineData("-0", true)]
    [InlineData("-0.0e-0", true)]
    [InlineData("12345678901234567890.5E+05", true)]
    [InlineData("01", false)]
    [InlineData("-01", false)]
    [InlineData("1.", false)]
    [InlineData(".1", false)]
    [InlineData("+1", false)]
    [InlineData("-", false)]
    [InlineData("1e", false)]
    [InlineData("1e+", false)]
    [InlineData("1.e1", false)]
    [InlineData("0x1", false)]
    [InlineData("NaN", false)]
    [InlineData("truE", false)]
    [InlineData("truee", false)]
    [InlineData("nul", false)]
    [InlineData("\"\\u00e9\\n\\/\"", true)]
    [InlineData("\"\\u00g9\"", false)]
    [InlineData("\"\\u00e\"", false)]
    [InlineData("\"\\u00e\0\"", false)]
    [InlineData("\"\\x\"", false)]
    [InlineData("\"\u007f\"", true)]
    [InlineData("\"\u0001\"", false)]
    [InlineData("\"0123456789012345678\u001f01234567890123456789\"", false)]
    [InlineData("\"012345678901234567890123456789", false)]
    [InlineData("[1,]", false)]
    [InlineData("[,1]", false)]
    [InlineData("[1 2]", false)]
    [InlineData("[ 1 ,\t[ ] , { } ]\r\n", true)]
    [InlineData("{\"a\":1,}", false)]
    [InlineData("{\"a\" :1}", true)]
    [InlineData("{\"a\"}", false)]
    [InlineData("{a:1}", false)]
    [InlineData("{\"a\":1}}", false)]
    [InlineData("[/**/]", false)]
    public void Values_are_skipped_as_strictly_as_the_JSON_reader_parses_them(string value, bool isJson)
    {
        IsJson(Encoding.UTF8.GetBytes(value)).ShouldBe(isJson);
        var record = Encoding.UTF8.GetBytes($$"""{"stationId":"A","x":{{value}}}""");
        Agree(Meter, Encoding.UTF8.GetBytes("""{"stationId":"A","x":1}"""));
        Agree(Meter, record).ShouldBe(isJson);
    }

    [Theory]
    [InlineData("""{"stationId":"A","x":1,"x":2}""")]
    [InlineData("""{"x":1,"stationId":"A","x":2}""")]
    [InlineData("""{"stationId":"A","stationId":"B"}""")]
    [InlineData("""{"stationId":"A","\u0078":1,"x":2}""")]
    [InlineData("""{"stationId":"A","x":1,"\u0078":2}""")]
    public void A_duplicate_key_is_found_regardless_of_the_cached_names(string record)
    {
        foreach (var neighbour in new[] { record, """{"stationId":"A","x":1}""", """{"x":1,"stationId":"A"}""", """{"y":1,"x":1,"stationId":"A"}""", "{}" })
        {
            var topic = Meter with { Fields = [] };
            Agree(topic, Encoding.UTF8.GetBytes(neighbour));
            Agree(topic, Encoding.UTF8.GetBytes(record)).ShouldBeTrue();
            SampleRecords.Split(topic, Encoding.UTF8.GetBytes(record)).Rejected.ShouldHaveSingleItem().Reason.Code.ShouldBe("duplicate-key");
        }
    }

    [Fact]
    public void The_name_cache_is_bounded_and_does_not_affect_results()
    {
        var topic = Meter with { Fields = [] };
        for (var i = 0; i < 500; i++)
        {
            Agree(topic, Encoding.UTF8.GetBytes($$"""{"stationId":"A","m{{i}}":1,"m{{i + 1}}":2}"""));
            EnvelopePlan.For(topic).RecordNames.Table.Count.ShouldBe(Math.Min(i + 3, FieldNameTable.CountMax));
            SampleRecords.Split(topic, Encoding.UTF8.GetBytes($$"""{"stationId":"A","m{{i}}":1,"\u006d{{i}}":2}"""))
                .Rejected.ShouldHaveSingleItem().Reason.Code.ShouldBe("duplicate-key");
        }

        Agree(topic, Encoding.UTF8.GetBytes($$"""{"stationId":"A","{{new string('x', 100_000)}}":1}""")).ShouldBeTrue();
    }

    [Fact]
    public void The_depth_limit_is_the_same_in_every_envelope()
    {
        foreach (var topic in Topics)
            for (var levels = 58; levels < 70; levels++)
            {
                var deep = new string('[', levels) + new string(']', levels);
                var nested = string.Concat(Enumerable.Repeat("{\"a\":", levels)) + "1" + new string('}', levels);
                foreach (var value in new[] { deep, nested })
                    foreach (var record in new[] { """{"stationId":"A","x":#}""", """{"stationId":"A","output":{"x":#}}""", """[{"stationId":"A","a":#}]""",
                        """{"stationId":"A","a":[{"a":1,"x":#}]}""" })
                        Agree(topic, Encoding.UTF8.GetBytes(record.Replace("#", value)));
                Locate(Paths[2], Encoding.UTF8.GetBytes(nested));
                Locate(Paths[2], Encoding.UTF8.GetBytes("{\"a\":{\"b\":" + deep + "}}"));
            }
    }

    private static readonly byte[][] Numbered = [.. Enumerable.Range(0, 1_000).Select(number => Encoding.UTF8.GetBytes(
        $$$"""{"stationId":"S{{{number}}}","meterPower":{{{number}}}.5,"a":{"b":{{{number + 1}}} } }"""))];

    private static readonly byte[] List = Encoding.UTF8.GetBytes(
        """{"fee":[{"stationId":"A","sendTime":"2025-10-20 00:00:00"},{"stationId":"A","sendTime":"2025-10-21 00:00:00"},{"stationId":"B"},{"stationId":"C"}]}""");

    [Fact]
    public void Records_that_differ_only_in_their_values_cause_no_allocation()
    {
        var split = new SplitRecord();
        var found = new JsonSlice[1];
        // Use copies of the topics, because other tests may have filled the name tables of the shared ones.
        var (meter, price) = (Meter with { }, DefaultTopics.All[DefaultTopics.Price] with { });
        var nested = Meter with { StationPaths = ["a.b", "stationId"] };
        var locator = new FieldLocator(["meterPower"]);
        Allocation.Of(() =>
        {
            for (var number = 0; number < 1_000; number++)
            {
                RecordSplitter.Split(meter, Numbered[number], split);
                locator.TryLocate(split.Items[0].Span, found).ShouldBeTrue();
                RecordSplitter.Split(nested, Numbered[number], split);
                RecordSplitter.Split(price, List, split);
            }
        }).ShouldBe(0);
    }

    /// <summary>
    /// Splits a record, checks that it yields every item that names its own station, and compares the two ways to read an item. Returns true if the record
    /// is well-formed JSON.
    /// </summary>
    private static bool Agree(TopicConfiguration topic, byte[] record)
    {
        var split = new SplitRecord();
        if (!new RecordReader(EnvelopePlan.For(topic), record, split, default).TrySplit()) return false;
        var items = split.Events.SelectMany(stationEvent => IndexesOf(split, stationEvent).Select(index => (index, stationEvent.StationText))).ToHashSet();
        foreach (var item in ReferenceReader.Items(topic, record)) items.ShouldContain(item, Shown(record));
        AgreeOnItem(topic, record, split);
        return true;
    }

    private static IEnumerable<int> IndexesOf(SplitRecord split, SplitEvent stationEvent) =>
        stationEvent.IsScattered ? split.ItemIndexesOf(stationEvent).ToArray() : Enumerable.Range(stationEvent.Index, stationEvent.ItemCount);

    // Checks that a record that the fast path accepts is a single item, and that its fields are where the general reader finds them.
    private static int AgreeOnItem(TopicConfiguration topic, byte[] record, SplitRecord general)
    {
        var read = 0;
        foreach (var (item, locator) in Items.GetValue(topic, static topic => [.. Locators.Select(locator => (new FastItemReader(topic, locator), locator))]))
        {
            if (!item.TryRead(record, out var id)) continue;
            read++;
            general.Rejected.ShouldBeEmpty(Shown(record));
            var stationEvent = general.Events.ShouldHaveSingleItem(Shown(record));
            stationEvent.Station.Span.SequenceEqual(id).ShouldBeTrue(Shown(record));
            general.ItemsOf(stationEvent).ToArray().ShouldHaveSingleItem().Span.SequenceEqual(record).ShouldBeTrue(Shown(record));
            var (expected, found) = (new JsonSlice[locator.SlotCount], new JsonSlice[locator.SlotCount]);
            locator.TryLocate(record, expected).ShouldBeTrue(Shown(record));
            item.TryLocate((byte[])record.Clone(), found).ShouldBeFalse("these are other bytes");
            item.TryLocate(record, found).ShouldBe(locator.Flat is not null);
            if (locator.Flat is not null) found.ShouldBe(expected, Shown(record));
            item.Release();
            item.TryLocate(record, found).ShouldBeFalse("they may be others now");
        }

        return read;
    }

    [Theory]
    [InlineData(""" {"stationId":"A","x":"0123456789012345678901234567890123456789","y":123.45,"z":[1,2,"a"],"sendTime":null}""")]
    [InlineData("""{"stationId":"A","x":"0123456789012345678901234567890123456789","y":123.45,"z":[1,2,"a"],"sendTime":null}""")]
    [InlineData("""{"stationId":"A","sendTime":-1e5,"a":0,"x":{"y":[]}, "y" : "\u00e9"}""")]
    [InlineData("""{"sendTime":"2025-10-20 00:00:00","a":0.5,"stationId":12345678901234567890}""")]
    public void An_object_that_is_the_item_itself_is_read_in_one_pass(string text)
    {
        var record = Encoding.UTF8.GetBytes(text);
        var general = SampleRecords.Split(Meter, record);
        AgreeOnItem(Meter, record, general).ShouldBe(Locators.Length);
        AgreeOnItem(Meter, record, general).ShouldBe(Locators.Length);
    }

    private static bool Locate(string[] paths, byte[] json)
    {
        var locator = new FieldLocator(paths);
        var found = new JsonSlice[locator.SlotCount];
        var isObject = locator.TryLocate(json, found);
        // The locator does not inspect the bytes after the object.
        if (!IsJson(json) || !Utf8.IsValid(json)) return false;
        isObject.ShouldBe(!JsonText.HasLoneSurrogate(json) && ItemValidator.Kind(json) == JsonTokenType.StartObject, Shown(json));
        if (!isObject || ReferenceReader.HasRepeat(json)) return false;
        for (var path = 0; path < paths.Length; path++)
            Encoding.UTF8.GetString(found[locator.Slots[path]].Of(json)).ShouldBe(ReferenceReader.Field(json, paths[path]), $"{paths[path]} of {Shown(json)}");
        return true;
    }

    private static bool IsJson(byte[] json)
    {
        try
        {
            var reader = new Utf8JsonReader(json);
            while (reader.Read())
            {
            }

            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static string Shown(byte[] json) => $"{Encoding.UTF8.GetString(json)} = {Convert.ToHexString(json)}";

    /// <summary>Runs a check with the given number of seeds and returns how often it was true.</summary>
    private static int CheckSeeds(int count, Func<Random, bool> check)
    {
        var taken = 0;
        Prop.ForAll(Gen.Choose(0, int.MaxValue).ToArbitrary(), seed =>
        {
            if (check(new Random(seed))) taken++;
        }).Check(TestSeed.Config.WithMaxTest(count));
        return taken;
    }
}
