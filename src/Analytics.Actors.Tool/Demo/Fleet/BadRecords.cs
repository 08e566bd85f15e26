using System.Text;

namespace Analytics.Actors.Tool.Demo.Fleet;

/// <summary>The kinds of invalid records that the demo produces.</summary>
internal enum BadRecordKind
{
    NotJson, CutJson, WrongEnvelope, MissingId, NullId, FractionalId, BooleanId, OversizedId, WrongFieldType,
    TooDeep, InvalidUtf8, DuplicateKeys, BadSendTime, ItemNotObject, ZeroId,
}

/// <summary>
/// Generates records that are invalid as a whole or in one item, each with the dead letters that it must cause. In a list envelope, the invalid item
/// sits between valid items, which must still be applied.
/// </summary>
internal sealed class BadRecords(PayloadWriter payloads, FleetOptions options)
{
    private static readonly int KindCount = Enum.GetValues<BadRecordKind>().Length;

    public static BadRecordKind KindOf(int number) => (BadRecordKind)(number % KindCount);

    /// <param name="first">An active station.</param>
    /// <param name="second">Another active station.</param>
    public DemoRecord Make(BadRecordKind kind, SimulatedStation first, SimulatedStation second, long nowMs) => kind switch
    {
        BadRecordKind.NotJson => Whole(kind, ScheduleTopics.Meter, "not-json", "meterPower=12.5;unit=kW"u8, nowMs),
        BadRecordKind.CutJson => Whole(kind, ScheduleTopics.HostDcdc, "not-json", Cut(first, nowMs), nowMs),
        // The list is in a field that the topic does not declare.
        BadRecordKind.WrongEnvelope =>
            Whole(kind, ScheduleTopics.Weather, "wrong-envelope", payloads.List([first], nowMs, "forecasts", payloads.Weather), nowMs),
        BadRecordKind.MissingId =>
            BetweenGoodItems(kind, ScheduleTopics.StationParam, null, "no-id", "{\"gunNum\":2,\"gridCapacity\":630.0}", first, second, nowMs, payloads.Param),
        BadRecordKind.NullId =>
            BetweenGoodItems(kind, ScheduleTopics.Weather, "weather", "invalid-id", "{\"stationId\":null,\"seasonTomorrow\":\"winter\"}", first, second, nowMs,
                payloads.Weather),
        BadRecordKind.FractionalId =>
            Whole(kind, ScheduleTopics.CarOrder, "invalid-id", "{\"stationId\":12.5,\"transactionSerialNo\":\"tx\",\"gunNo\":\"01\",\"soc\":50.5}"u8, nowMs),
        BadRecordKind.BooleanId =>
            BetweenGoodItems(kind, ScheduleTopics.CarPrice, "fee", "invalid-id", "{\"stationId\":true,\"feeNo1\":\"01\"}", first, second, nowMs,
                payloads.Price),
        BadRecordKind.OversizedId =>
            Whole(kind, ScheduleTopics.Meter, "invalid-id", Encoding.UTF8.GetBytes($"{{\"stationId\":\"{new string('x', 10_000)}\",\"meterPower\":1}}"), nowMs),
        BadRecordKind.WrongFieldType => WrongFieldType(first, nowMs),
        BadRecordKind.TooDeep =>
            Whole(kind, ScheduleTopics.Meter, "too-deep",
                Encoding.UTF8.GetBytes($"{{\"stationId\":\"{new string('d', 3)}\",\"meterPower\":{new string('[', 1_000)}{new string(']', 1_000)}}}"), nowMs),
        BadRecordKind.InvalidUtf8 =>
            Whole(kind, ScheduleTopics.Meter, "invalid-utf8", [.. "{\"stationId\":\"S"u8, 0xc3, 0x28, 0xff, .. "\",\"meterPower\":1}"u8], nowMs),
        BadRecordKind.DuplicateKeys =>
            Whole(kind, ScheduleTopics.Meter, "duplicate-key", "{\"stationId\":\"S1\",\"meterPower\":1,\"stationId\":\"S2\"}"u8, nowMs),
        BadRecordKind.BadSendTime => BadSendTime(first, nowMs),
        BadRecordKind.ItemNotObject =>
            BetweenGoodItems(kind, ScheduleTopics.StationParam, null, "item-not-object", "\"x\"", first, second, nowMs, payloads.Param),
        BadRecordKind.ZeroId => Whole(kind, ScheduleTopics.HostAcdc, "invalid-id", "{\"stationId\":0,\"hostCode\":\"H1\",\"acPower\":1}"u8, nowMs),
        _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, null),
    };

    private static DemoRecord Whole(BadRecordKind kind, string topic, string code, ReadOnlySpan<byte> value, long nowMs) =>
        new(topic, null, nowMs, value.ToArray(), Expectation.Rejected(kind, code));

    private byte[] Cut(SimulatedStation station, long nowMs)
    {
        payloads.Dcdc(station, 0, nowMs);
        var whole = payloads.Take();
        return whole[..(whole.Length * 2 / 3)];
    }

    private DemoRecord BetweenGoodItems(
        BadRecordKind kind, string topic, string? field, string code, string badItem,
        SimulatedStation first, SimulatedStation second, long nowMs, Action<SimulatedStation, long> write)
    {
        payloads.BeginList(field);
        write(first, nowMs);
        payloads.Json.WriteRawValue(Encoding.UTF8.GetBytes(badItem), skipInputValidation: true);
        write(second, nowMs);
        payloads.EndList(field);
        return new DemoRecord(topic, null, nowMs, payloads.Take(), new Expectation
        {
            Bad = kind,
            Events = [new ExpectedEvent(first.Id, 0), new ExpectedEvent(second.Id, 2)],
            Rejections = [new ExpectedRejection(1, code)],
        });
    }

    // The record can be routed, but the station's window rejects the item. The station event counts as applied.
    private DemoRecord WrongFieldType(SimulatedStation station, long nowMs)
    {
        payloads.Json.WriteStartObject();
        if (station.IntegerId != 0) payloads.Json.WriteNumber("stationId"u8, station.IntegerId);
        else payloads.Json.WriteString("stationId"u8, station.Id);
        // A plain string could be read as a list of one item, so this uses a nonstandard list format.
        payloads.Json.WriteString("gunNo"u8, "01,02");
        payloads.Json.WriteString("hostCode"u8, "H1");
        payloads.Json.WriteString("status"u8, "idle");
        payloads.Json.WriteEndObject();
        return new DemoRecord(ScheduleTopics.Gun, station.Id, nowMs, payloads.Take(), new Expectation
        {
            Bad = BadRecordKind.WrongFieldType,
            Events = [new ExpectedEvent(station.Id, 0)],
            Rejections = [new ExpectedRejection(0, "wrong-type")],
        });
    }

    // The record contains the whole history, because a push replaces the window. One row within it has an unparsable time.
    private DemoRecord BadSendTime(SimulatedStation station, long nowMs)
    {
        const int rowsAfter = 5;
        payloads.BeginList("realTimeData");
        payloads.Realtime(station, nowMs - rowsAfter * 3_600_000L, options.HoursPerPush - rowsAfter);
        payloads.RealtimeRow(station, nowMs / 3_600_000, "the hour before");
        payloads.Realtime(station, nowMs, rowsAfter);
        payloads.EndList("realTimeData");
        return new DemoRecord(ScheduleTopics.RealtimeData, station.Id, nowMs, payloads.Take(), new Expectation
        {
            Bad = BadRecordKind.BadSendTime,
            Events = [new ExpectedEvent(station.Id, 0)],
            Rejections = [new ExpectedRejection(options.HoursPerPush - rowsAfter, "bad-time")],
        });
    }
}
