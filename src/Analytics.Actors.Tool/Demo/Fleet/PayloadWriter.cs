using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;

namespace Analytics.Actors.Tool.Demo.Fleet;

/// <summary>
/// Writes the JSON payloads of the simulated stations in the format of real stations. All records share one buffer and one JSON writer, so
/// only the finished bytes are allocated.
/// </summary>
internal sealed class PayloadWriter
{
    // The end time of a session that is still charging, as in the orders of real platforms.
    private const string NotEnded = "2070-01-02 08:00:01";

    private static readonly byte[][] FeeNo =
        [.. Enumerable.Range(1, 48).Select(position => Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"feeNo{position}")))];

    // The tariff kind of each half hour of the day, in the codes of the bundled pipeline: 00 sharp, 01 peak, 02 flat, 03 ebb, 04 other.
    private static readonly string[] Tariff =
    [
        .. Enumerable.Repeat("03", 14), .. Enumerable.Repeat("02", 4), .. Enumerable.Repeat("01", 4), .. Enumerable.Repeat("00", 4),
        .. Enumerable.Repeat("02", 6), .. Enumerable.Repeat("01", 6), .. Enumerable.Repeat("00", 4), .. Enumerable.Repeat("02", 4),
        .. Enumerable.Repeat("04", 2),
    ];

    private static readonly string[] Skies = ["sunny", "cloudy", "overcast", "rain", "storm"];
    private static readonly string[] Seasons = ["winter", "spring", "summer", "autumn"];

    private readonly ArrayBufferWriter<byte> buffer = new();
    private readonly Utf8JsonWriter json;

    // A sum has as many decimals as its longer operand, so adding this zero pads a number.
    private readonly decimal zero;

    /// <param name="decimals">The minimum number of decimals of floating-point numbers, which gives them a uniform size.</param>
    public PayloadWriter(byte decimals = 0)
    {
        json = new Utf8JsonWriter(buffer, ReadableJson.Writer);
        zero = new decimal(0, 0, 0, isNegative: false, decimals);
    }

    /// <summary>The underlying writer, for unusual payloads. Finish the payload with <see cref="Take"/>.</summary>
    public Utf8JsonWriter Json => json;

    /// <summary>Returns the bytes written since the last call.</summary>
    public byte[] Take()
    {
        json.Flush();
        var payload = buffer.WrittenSpan.ToArray();
        buffer.ResetWrittenCount();
        json.Reset();
        return payload;
    }

    public byte[] SingleItem(SimulatedStation station, long nowMs, Action<SimulatedStation, long> write)
    {
        write(station, nowMs);
        return Take();
    }

    /// <summary>
    /// Writes a list with one object per station. If <paramref name="field"/> is given, the list is in that field of an object.
    /// </summary>
    public byte[] List(IEnumerable<SimulatedStation> stations, long nowMs, string? field, Action<SimulatedStation, long> write)
    {
        BeginList(field);
        foreach (var station in stations) write(station, nowMs);
        EndList(field);
        return Take();
    }

    public void BeginList(string? field)
    {
        if (field is null)
        {
            json.WriteStartArray();
            return;
        }

        json.WriteStartObject();
        json.WriteStartArray(Encoding.UTF8.GetBytes(field));
    }

    public void EndList(string? field)
    {
        json.WriteEndArray();
        if (field is not null) json.WriteEndObject();
    }

    public void Param(SimulatedStation station, long nowMs)
    {
        BeginItem(station);
        json.WriteString("stationName"u8, "demo");
        WriteFloat("stationLng"u8, station.Longitude);
        WriteFloat("stationLat"u8, station.Latitude);
        json.WriteNumber("gunNum"u8, station.Guns.Count);
        WriteFloat("gridCapacity"u8, station.GridCapacityKw);
        json.WriteString("meterId"u8, station.MeterId);
        json.WriteNumber("powerNum"u8, station.Hosts.Count);
        WriteFloat("normalCap"u8, 186.8);
        WriteFloat("normalClap"u8, 0.5);
        json.WriteStartArray("hostCode"u8);
        foreach (var host in station.Hosts) json.WriteStringValue(host);
        json.WriteEndArray();
        json.WriteStartObject("power"u8);
        json.WriteStartArray("powerIds"u8);
        json.WriteStringValue("p1");
        json.WriteEndArray();
        json.WriteEndObject();
        json.WriteEndObject();
    }

    /// <summary>Writes <paramref name="hours"/> list items, one per hour, up to the current hour.</summary>
    public void Realtime(SimulatedStation station, long nowMs, int hours)
    {
        var newest = nowMs / 3_600_000;
        for (var hour = newest - hours + 1; hour <= newest; hour++) RealtimeRow(station, hour, null);
    }

    /// <param name="sendTime">Replaces the hour, to create a row with an unparsable time.</param>
    public void RealtimeRow(SimulatedStation station, long hour, string? sendTime)
    {
        var usual = station.TypicalLoad(hour * 3_600_000);
        BeginItem(station);
        json.WriteString("hostCode"u8, station.Hosts[0]);
        if (sendTime is null) WriteTime("sendTime"u8, station.LocalTime(hour * 3_600_000));
        else json.WriteString("sendTime"u8, sendTime);
        json.WriteStartObject("gunPower"u8);
        json.WriteStartArray("gunNo"u8);
        for (var gun = 0; gun < station.Guns.Count; gun++) json.WriteStringValue(station.Guns[gun].Number);
        json.WriteEndArray();
        var average = 0.0;
        var peak = 0.0;
        Span<double> peaks = stackalloc double[station.Guns.Count];
        json.WriteStartArray("outputPowerPerGunAvg"u8);
        for (var gun = 0; gun < peaks.Length; gun++)
        {
            (var power, peaks[gun]) = station.HourOfGun(gun, hour, usual);
            average += power;
            peak += peaks[gun];
            json.WriteNumberValue(Padded(power));
        }

        json.WriteEndArray();
        json.WriteStartArray("outputPowerPerGunMax"u8);
        foreach (var power in peaks) json.WriteNumberValue(Padded(power));
        json.WriteEndArray();
        json.WriteEndObject();
        // A few stations omit the totals. Their series must then be absent and not zero.
        if (station.Index % 10 != 4)
        {
            WriteFloat("outputPowerPerStationAvg"u8, station.Rounded(average));
            WriteFloat("outputPowerPerStationMax"u8, station.Rounded(peak));
        }

        json.WriteEndObject();
    }

    public byte[] Calendar(DateTime today)
    {
        BeginList("calendar");
        for (var day = -7; day <= 2; day++)
        {
            var date = today.Date.AddDays(day);
            var isWeekend = date.DayOfWeek is DayOfWeek.Saturday or DayOfWeek.Sunday;
            json.WriteStartObject();
            json.WriteString("date"u8, date.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture));
            json.WriteNumber("isHoliday"u8, date is { Day: 1, Month: 1 or 5 or 10 } ? 1 : 0);
            json.WriteNumber("isWeekend"u8, isWeekend ? 1 : 0);
            json.WriteEndObject();
        }

        EndList("calendar");
        return Take();
    }

    public void Weather(SimulatedStation station, long nowMs)
    {
        BeginItem(station);
        json.WriteString("weatherSituationYesterday"u8, Skies[(int)(station.Drift(nowMs - 86_400_000, 1, 86_400_000) * 4.99)]);
        json.WriteString("seasonTomorrow"u8, Seasons[station.LocalTime(nowMs + 86_400_000).Month % 12 / 3]);
        json.WriteString("weatherSituationTomorrow"u8, Skies[(int)(station.Drift(nowMs + 86_400_000, 1, 86_400_000) * 4.99)]);
        // Only some weather services report irradiance. They report it up to a day ahead.
        if (station.Index % 5 != 3)
        {
            var last = nowMs / 3_600_000 + 24;
            Hours("directIrradiance"u8, last, hour => station.Sun(hour).Direct);
            Hours("diffuseIrradiance"u8, last, hour => station.Sun(hour).Diffuse);
            WriteTime("irradianceTime"u8, station.LocalTime(last * 3_600_000));
        }

        json.WriteEndObject();
    }

    /// <summary>Writes the record of one device of a station.</summary>
    /// <param name="choice">Selects the device if the station has several.</param>
    public void Device(string topic, SimulatedStation station, int choice, long nowMs)
    {
        switch (topic)
        {
            case ScheduleTopics.HostDcdc:
                Dcdc(station, choice % station.Hosts.Count, nowMs);
                break;
            case ScheduleTopics.HostAcdc:
                Acdc(station, choice % station.Hosts.Count, nowMs);
                break;
            case ScheduleTopics.Storage:
                Storage(station, choice % station.Storages.Count, nowMs);
                break;
            case ScheduleTopics.Gun:
                Gun(station, nowMs);
                break;
            case ScheduleTopics.Meter:
                Meter(station, nowMs);
                break;
            case ScheduleTopics.Error:
                Error(station, nowMs);
                break;
            default:
                Pv(station, nowMs);
                break;
        }
    }

    public void Meter(SimulatedStation station, long nowMs)
    {
        BeginItem(station);
        json.WriteString("meterId"u8, station.MeterId);
        WriteFloat(
            "meterPower"u8, station.Rounded(station.InstalledKw * station.TypicalLoad(nowMs) * (0.7 + 0.6 * station.Drift(nowMs, 2))));
        json.WriteNumber("rmeterLimitPower"u8, (long)station.GridCapacityKw);
        json.WriteEndObject();
    }

    public void Gun(SimulatedStation station, long nowMs)
    {
        BeginItem(station);
        WriteTime("sendTime"u8, station.LocalTime(nowMs));
        json.WriteStartArray("gunNo"u8);
        for (var gun = 0; gun < station.Guns.Count; gun++) json.WriteStringValue(station.Guns[gun].Number);
        json.WriteEndArray();
        json.WriteStartArray("hostCode"u8);
        foreach (var gun in station.Guns) json.WriteStringValue(gun.Host);
        json.WriteEndArray();
        json.WriteStartArray("status"u8);
        foreach (var gun in station.Guns)
            json.WriteStringValue(
                gun.Session is not null ? "charging" : station.Drift(nowMs, 20 + gun.Index, 60_000) > 0.93 ? "fault" : "idle");
        json.WriteEndArray();
        json.WriteEndObject();
    }

    public void Error(SimulatedStation station, long nowMs)
    {
        BeginItem(station);
        Errors("hostError"u8, 10);
        Errors("acError"u8, 11);
        Errors("dcError"u8, 12);
        Errors("terminalError"u8, 13);
        // Some stations lack this newer field.
        if (station.Index % 5 != 0) Errors("storageError"u8, 14);
        json.WriteEndObject();

        void Errors(ReadOnlySpan<byte> name, int channel)
        {
            json.WriteStartArray(name);
            var value = station.Drift(nowMs, channel, 30_000);
            if (value > 0.7) json.WriteStringValue(value > 0.85 ? "E12" : "E03");
            json.WriteEndArray();
        }
    }

    public void Dcdc(SimulatedStation station, int host, long nowMs)
    {
        var load = station.TypicalLoad(nowMs);
        Span<double> powers = stackalloc double[station.ModulesPerHost];
        for (var module = 0; module < powers.Length; module++)
            powers[module] = station.Rounded(Math.Clamp(load * 1.6 - station.Drift(nowMs, 100 + host * 16 + module) * 0.8, 0, 1) * 40);
        BeginItem(station);
        json.WriteString("hostCode"u8, station.Hosts[host]);
        json.WriteStartArray("dcWorkStatus"u8);
        foreach (var power in powers) json.WriteStringValue(power > 0 ? "01" : "00");
        json.WriteEndArray();
        json.WriteStartArray("dcdcPower"u8);
        foreach (var power in powers) json.WriteNumberValue(Padded(power));
        json.WriteEndArray();
        json.WriteEndObject();
    }

    public void Acdc(SimulatedStation station, int host, long nowMs)
    {
        BeginItem(station);
        json.WriteString("hostCode"u8, station.Hosts[host]);
        WriteFloat("acPower"u8,
            station.Rounded(
                station.InstalledKw / station.Hosts.Count * station.TypicalLoad(nowMs) * (0.8 + 0.4 * station.Drift(nowMs, 80 + host))));
        json.WriteEndObject();
    }

    /// <summary>Writes the state of a battery that charges at night and discharges in the evening.</summary>
    public void Storage(SimulatedStation station, int storage, long nowMs)
    {
        var hour = station.LocalTime(nowMs).Hour;
        var power = hour < 7 ? -30 : hour is >= 17 and < 22 ? 45 : 0;
        var soc = hour < 7 ? 20 + hour * 10 : hour < 17 ? 90 : Math.Max(15, 90 - (hour - 16) * 13);
        BeginItem(station);
        json.WriteString("storageCode"u8, station.Storages[storage]);
        json.WriteString("hostCode"u8, station.Hosts[storage % station.Hosts.Count]);
        WriteFloat("batteryGroupElectric"u8, station.Rounded(power / 0.72 + station.Drift(nowMs, 60 + storage)));
        json.WriteNumber("batteryGroupOutPower"u8, power);
        json.WriteNumber("batteryGroupSoc"u8, soc);
        json.WriteNumber("batteryGroupSoh"u8, 97 - station.Index % 9);
        WriteFloat("maxTemperature"u8, station.Rounded(28 + 12 * station.Drift(nowMs, 64 + storage, 60_000)));
        WriteFloat("minTemperature"u8, station.Rounded(18 + 8 * station.Drift(nowMs, 68 + storage, 60_000)));
        json.WriteEndObject();
    }

    /// <summary>Writes the hourly PV power of a week, up to the current hour.</summary>
    public void Pv(SimulatedStation station, long nowMs)
    {
        BeginItem(station);
        json.WriteString("pvId"u8, "PV1");
        Hours("pvPreDcPower"u8, nowMs / 3_600_000, station.PvPower);
        WriteTime("sendTime"u8, station.LocalTime(nowMs / 3_600_000 * 3_600_000));
        json.WriteEndObject();
    }

    // Writes a week of hourly values that ends with the given hour.
    private void Hours(ReadOnlySpan<byte> name, long last, Func<long, double> value)
    {
        json.WriteStartArray(name);
        for (var hour = last - 167; hour <= last; hour++) json.WriteNumberValue(Padded(value(hour)));
        json.WriteEndArray();
    }

    public void Price(SimulatedStation station, long nowMs)
    {
        var level = 1 + station.Index % 7 * 0.03;
        BeginItem(station);
        json.WriteString("dialNo"u8, "2100");
        json.WriteString("hostCode"u8, station.Hosts[0]);
        json.WriteNumber("lossRate"u8, 1);
        WriteTime("sendTime"u8, station.LocalTime(nowMs));
        json.WriteString("startTime"u8, "00:00");
        json.WriteString("endTime"u8, "24:00");
        WriteFloat("ebbElectricFee"u8, Math.Round(0.32 * level, 4));
        WriteFloat("ebbServerFee"u8, 0.30);
        WriteFloat("flatElectricFee"u8, Math.Round(0.66 * level, 4));
        WriteFloat("flatServerFee"u8, 0.40);
        WriteFloat("peakElectricFee"u8, Math.Round(1.08 * level, 4));
        WriteFloat("peakServerFee"u8, 0.55);
        WriteFloat("sharpElectricFee"u8, Math.Round(1.32 * level, 4));
        WriteFloat("sharpServerFee"u8, 0.60);
        json.WriteNumber("otherElectricFee"u8, 0);
        json.WriteNumber("otherServerFee"u8, 0);
        for (var position = 0; position < FeeNo.Length; position++)
        {
            // Some stations omit positions. Those must remain missing values and must not shift the others.
            if (station.Index % 11 == 7 && position is 5 or 30) continue;
            json.WriteString(FeeNo[position], Tariff[(position + station.Index % 3) % Tariff.Length]);
        }

        json.WriteEndObject();
    }

    /// <summary>The number of days that <see cref="PastOrders"/> covers, with one order per day.</summary>
    public const int PastDays = 40;

    /// <summary>
    /// Writes the history that a platform has when a station is connected: sessions that ended on previous days, mostly in the station's
    /// busy hours.
    /// </summary>
    public void PastOrders(SimulatedStation station, long nowMs)
    {
        for (var day = PastDays; day > 0; day--)
        {
            var beginsMs = Enumerable.Range(1, 20).Select(hour => nowMs - day * 86_400_000L + hour * 3_600_000L)
                .MaxBy(hour => station.TypicalLoad(hour) * station.Drift(hour, 30));
            var gun = station.Guns[day % station.Guns.Count];
            var serial = string.Create(CultureInfo.InvariantCulture, $"past{station.Index:00000}{day:000}");
            var session = new ChargingSession(
                serial, beginsMs, Math.Round(10 + 40 * station.Drift(beginsMs, 31)), 80, 60, gun.RatedKw * 0.6);
            Order(gun, session, session.TargetSoc, ended: true,
                beginsMs + (long)((80 - session.BeginSoc) / 100 * 60 / session.PowerKw * 3_600_000));
        }
    }

    /// <summary>Writes the state of one car, with the fields of the reference's orders and those that chargers add.</summary>
    public void Order(SimulatedGun gun, ChargingSession session, double soc, bool ended, long nowMs)
    {
        var power = gun.Station.Rounded(ended ? 0 : session.PowerAt(soc) * (0.97 + 0.03 * gun.Station.Drift(nowMs, 40 + gun.Index)));
        var voltage = gun.Station.Rounded(330 + soc * 1.1);
        BeginItem(gun.Station);
        json.WriteString("hostCode"u8, gun.Host);
        json.WriteString("transactionSerialNo"u8, session.Serial);
        json.WriteString("gunNo"u8, gun.Number);
        WriteFloat("beginSOC"u8, session.BeginSoc);
        WriteFloat("soc"u8, gun.Station.Rounded(soc));
        WriteFloat("outputPower"u8, power);
        WriteFloat("outputVoltage"u8, voltage);
        WriteFloat("outputCurrent"u8, gun.Station.Rounded(power * 1000 / voltage));
        WriteFloat("batteryNominalTotalCapacity"u8, session.BatteryKwh);
        WriteFloat("chargedEnergy"u8, Math.Round((soc - session.BeginSoc) / 100 * session.BatteryKwh, 2));
        WriteTime("startChargeTime"u8, gun.Station.LocalTime(session.StartMs));
        if (ended) WriteTime("endChargeTime"u8, gun.Station.LocalTime(nowMs));
        else json.WriteString("endChargeTime"u8, NotEnded);
        WriteTime("sendTime"u8, gun.Station.LocalTime(nowMs));
        json.WriteEndObject();
    }

    private void WriteFloat(ReadOnlySpan<byte> name, double value) => json.WriteNumber(name, Padded(value));

    // The result has at most six decimals.
    private decimal Padded(double value) => (long)Math.Round(value * 1_000_000) / 1_000_000m + zero;

    // Stations write 2025-11-04 08:00:00, which is the format "u" without its trailing Z.
    private void WriteTime(ReadOnlySpan<byte> name, DateTime time)
    {
        Span<byte> text = stackalloc byte[20];
        time.TryFormat(text, out _, "u", CultureInfo.InvariantCulture);
        json.WriteString(name, text[..^1]);
    }

    private void BeginItem(SimulatedStation station)
    {
        json.WriteStartObject();
        if (station.IntegerId != 0) json.WriteNumber("stationId"u8, station.IntegerId);
        else json.WriteString("stationId"u8, station.Id);
    }
}
