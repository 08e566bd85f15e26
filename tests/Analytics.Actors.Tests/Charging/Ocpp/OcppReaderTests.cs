using System.Text;
using Analytics.Actors.Charging.Ocpp;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

public sealed class OcppReaderTests
{
    private const string Power = "'measurand':'Power.Active.Import'";
    private const double None = double.NaN;

    [Theory]
    [InlineData("{'value':'1234'}", 1.234, None)]
    [InlineData("{'value':'1.5','unit':'kWh'},{'value':'7','unit':'kW'," + Power + "}", 1.5, 7)]
    [InlineData("{'value':12,'unitOfMeasure':{'multiplier':3}},{'value':75,'unitOfMeasure':{'unit':'kW','multiplier':-1}," + Power + "}", 12, 7.5)]
    [InlineData("{'value':'1000','phase':'L1'," + Power + "},{'value':'2000','phase':'L2-N'," + Power + "},{'value':'9','phase':'N'," + Power + "}", None, 3)]
    [InlineData("{'value':'1000','phase':'L1'},{'value':'3000'}", 3, None)]
    [InlineData("{'value':'0','phase':'L1'},{'value':'3000'}", 3, None)]
    [InlineData("{'value':'1000','phase':'L1'," + Power + "},{'value':'0'," + Power + "}", None, 1)]
    [InlineData("{'value':'1000','context':'Transaction.Begin'},{'value':'5000','context':'Sample.Periodic'}", 5, None)]
    [InlineData("{'value':'9000','location':'Inlet'},{'value':'5000','location':'Outlet'}", 5, None)]
    [InlineData("{'value':'9000','measurand':'Energy.Active.Export.Register'},{'value':'-500'," + Power + "}", None, 0, 9)]
    [InlineData("{'value':'AB12','format':'SignedData'},{'value':'OCMF|{}|{}'},{'value':'5000'}", 5, None)]
    [InlineData("{'value':5000,'signedMeterValue':{'signedMeterData':'AB12','value':1}}", 5, None)]
    [InlineData("{'value':'NaN'," + Power + "},{'value':''},{'value':'5000'}", 5, None)]
    public void Sampled_values_reduce_to_a_register_and_a_power(string values, double kwh, double kw, double exportKwh = None)
    {
        var message = Read(Meter(0, 1, 7, values));

        message.Readings.ShouldBe([new MeterReading(OriginMs, kwh, kw, ExportKwh: exportKwh)]);
        message.Problem.ShouldBeNull();
    }

    [Fact]
    public void Elements_of_one_time_form_one_reading() =>
        Read(Call("MeterValues", $"'connectorId':1,'meterValue':[{Element(0, Watts(1000, ",'phase':'L1'"))},{Element(0, Watts(500, ",'phase':'L2'"))}]"))
            .Readings.ShouldHaveSingleItem().PowerKw.ShouldBe(1.5);

    [Fact]
    public void A_meter_value_without_its_list_is_accepted() =>
        Read(Call("MeterValues", $"'meterValue':{Element(0, Wh(2000))},'connectorId':1")).Readings.ShouldHaveSingleItem().EnergyKwh.ShouldBe(2);

    [Fact]
    public void An_OCPP_2_1_SEND_frame_is_read_like_a_call() => Read("[6" + Meter(0, 2, null, Wh(1))[2..]).Gun.ShouldBe(2);

    [Theory]
    [InlineData("{}", "bad-ocpp")]
    [InlineData("[7,'m','MeterValues',{}]", "bad-ocpp")]
    [InlineData("[2,'m','MeterValues',[]]", "bad-ocpp")]
    [InlineData("[2,'m','StartTransaction',{'connectorId':-1}]", "bad-ocpp")]
    [InlineData("[2,'m','StatusNotification',{'connectorId':1}]", "bad-ocpp")]
    [InlineData("[2,'m','TransactionEvent',{'eventType':'Ended'}]", "bad-ocpp")]
    [InlineData("[2,'m','StopTransaction',{'timestamp':'noon'}]", "bad-ocpp")]
    [InlineData("[2,'m','MeterValues',{'connectorId':", "not-json")]
    public void An_invalid_frame_is_rejected(string frame, string reason) => (new OcppReader().Read(Bytes(frame))?.Code).ShouldBe(reason);

    [Fact]
    public void A_damaged_frame_never_throws_and_never_affects_the_next_frame()
    {
        var (random, reader, rejected) = (TestSeed.Random(1), new OcppReader(), 0);
        var valid = Bytes(Meter(0, 1, 7, Wh(5000), Watts(2000)));
        for (var round = 0; round < 20_000; round++)
        {
            if (reader.Read(Damage(random)) is not null) rejected++;
            reader.Read(valid).ShouldBeNull();
            reader.Message.Readings.ShouldHaveSingleItem().ShouldBe(new MeterReading(OriginMs, 5, 2));
        }

        rejected.ShouldBeInRange(2_000, 18_000);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void Damaged_frames_cause_only_documented_dead_letters()
    {
        var (random, charger) = (TestSeed.Random(2), new OcppNode());
        for (var round = 0; round < 2_000; round++) charger.At(round / 20.0, Encoding.UTF8.GetString(Damage(random)));
        charger.At(2_000);

        charger.Node.DeadLetterReasons.ShouldContain("bad-ocpp");
        charger.Node.DeadLetters.Where(deadLetter => deadLetter["reason"]!.ToString() is not
                ("bad-ocpp" or "not-json" or "no-id" or "late-sample" or "unknown-transaction"))
            .Select(deadLetter => deadLetter.ToJsonString()).ShouldBeEmpty();
    }

    private static readonly string[] Frames =
    [
        Start(0, 1, 1000), Result(7), Meter(5, 1, 7, Wh(2000, ",'unit':'Wh'"), Watts(1, ",'phase':'L1'")), Meter(6, 0, null, IntervalWh(10)),
        Stop(9, 7, 3000, $",'transactionData':[{Element(8, Wh(2500))}]"), Status(3, 1, "Faulted", "GroundFailure"), "[4,'s','InternalError','',{}]",
        Event("Started", 1, "t", 2, "{'value':1,'unitOfMeasure':{'unit':'Wh','multiplier':3}}"), Event("Ended", 7, "t", null, Watts(9)),
        Call("NotifyEvent", "'eventData':[{'component':{'name':'EVSE','evse':{'id':1}},'variable':{'name':'Problem'},'actualValue':'true'}]"),
    ];

    private static readonly string[] Values = ["null", "[]", "{}", "true", "-1", "0", "1e308", "1e999", "''", "'\\ud800'", "[[{}]]", "'1970-01-01T00:00:09Z'"];

    // Replaces a JSON value, changes a byte, or cuts the frame short.
    private static byte[] Damage(Random random)
    {
        var frame = Frames[random.Next(Frames.Length)];
        var start = frame.IndexOf("':", random.Next(frame.Length), StringComparison.Ordinal) + 2;
        if (start > 1 && random.Next(4) > 0 && frame[start] is not ('[' or '{'))
            return Bytes(frame[..start] + Values[random.Next(Values.Length)] + frame[frame.IndexOfAny([',', '}'], start)..]);
        var bytes = Bytes(frame);
        bytes[random.Next(1, bytes.Length)] = (byte)random.Next(256);
        return random.Next(4) == 0 ? bytes[..random.Next(1, bytes.Length)] : bytes;
    }

    private static byte[] Bytes(string frame) => Encoding.UTF8.GetBytes(frame.Replace('\'', '"'));

    private static OcppMessage Read(string frame)
    {
        var reader = new OcppReader();
        reader.Read(Bytes(frame)).ShouldBeNull();
        return reader.Message;
    }
}
