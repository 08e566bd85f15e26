using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Tests.Engine.Stations.Tables;

namespace Analytics.Actors.Tests.Engine.Routing;

/// <summary>Checks that binary keys and headers name their own station or none.</summary>
public class KeyFormatTests
{
    [Theory]
    [InlineData("LongSerializer", "0000000000000131", "305")]
    [InlineData("IntegerSerializer", "000003E9", "1001")]
    [InlineData("ShortSerializer", "3132", "12594")]
    [InlineData("ByteArraySerializer", "00FF", "00ff")]
    [InlineData("StringSerializer", "4350310000000000", "CP1")]
    [InlineData("LongSerializer", "5331", null)]
    [InlineData(null, "0000000000000031", null)]
    [InlineData(null, "31000000", null)]
    [InlineData(null, "0931", null)]
    [InlineData(null, "53303400", "S04")]
    [InlineData(null, "5331", "S1")]
    public void A_key_is_read_in_its_declared_format(string? format, string key, string? station)
    {
        foreach (var transform in (string[])["", """ "transform": "merge(value, {stationId: key})", """])
        {
            var rig = new TableRig(transform + (format is null ? "" : $""" "keyFormat": "{format}" """));
            rig.Node.Append(new TopicPartition("T", 0), Convert.FromHexString(key), """{"kw":7.5}"""u8.ToArray(), null, rig.Node.NowMs);
            rig.Node.Run();
            rig.Windows().Keys.SingleOrDefault().ShouldBe(station);
            if (station is null) ((string)rig.Node.DeadLetters.ShouldHaveSingleItem()["detail"]!).ShouldContain("keyFormat");
        }
    }

    [Fact]
    public void A_dead_letter_keeps_a_binary_key_for_its_replay()
    {
        var rig = new Stations.Devices.LookupRig("""{ "topics": { "T": {} }, "modules": { "m": { "topics": ["T"] } } }""");
        rig.Node.Append(new TopicPartition("T", 0), Convert.FromHexString("00000000000003E9"), """{"kw":7.5}"""u8.ToArray(), null, rig.Node.NowMs);
        rig.Node.Run();
        rig.Node.Restart(TableRig.PipelineOf(""" "keyFormat": "LongSerializer" """));
        rig.ReplayDeadLetters();
        rig.Node.Calls.ShouldHaveSingleItem().Station.ShouldBe("1001");
    }

    [Theory]
    [InlineData("amqp", "A1025331", "S1")]
    [InlineData("amqp", "810000000000000131", "305")]
    [InlineData("amqp", "5331", "S1")]
    [InlineData("text", "A1025331", null)]
    [InlineData("text", "0000000000000031", null)]
    public void A_header_is_read_in_its_declared_format(string format, string header, string? station)
    {
        var pipeline = TableRig.PipelineOf($$""" "headerFormat": "{{format}}", "transform": "{stationId: headers.id}" """);
        var record = new LogRecord(new TopicPartition("T", 0), 0, 0, "{}"u8.ToArray()) { Headers = [new("id", Convert.FromHexString(header))] };
        var split = new SplitRecord();
        new SourceSplitter(pipeline.Sources["T"], 1_000_000).Split(record, split);
        split.Events.Select(found => Encoding.UTF8.GetString(found.Station.Span)).SingleOrDefault().ShouldBe(station);
        if (header.StartsWith("A1", StringComparison.Ordinal) && station is null) split.Rejected.Single().Reason.Detail.ShouldContain("headerFormat");
    }
}
