using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Converts charging sessions into SCHEDULE-CAR-ORDER records, with one order per record at the end of the session. The files are not sorted by end
/// time, so the sessions are sorted in memory. They are at most 26,000 short rows.
/// </summary>
/// <remarks><list type="bullet"> <item>EPFL: the station is <c>epfl-l3</c>. <c>outputPower</c> is the session's peak power in kW, and
/// <c>batteryNominalTotalCapacity</c> is the car's total capacity in kWh. Both are converted exactly from W and Wh. The first record is the station's
/// SCHEDULE-STATION-PARAM, with two guns and 172.5 kW.</item> <item>Boulder: the station ID is the name in the file. Sessions name no plug, so
/// <c>gunNo</c> is <c>01</c>. <c>outputPower</c> is energy / charging time, rounded to a watt, and is absent if the charging time is zero. Sessions
/// that end before they start are skipped.</item> </list></remarks>
internal static class SessionReplay
{
    public const string EpflStation = "epfl-l3";

    public static IEnumerable<ReplayRecord> Epfl(string directory, ReplayOptions options)
    {
        var table = new DataSetTable(directory, "epfl_l3_sessions.csv");
        int session = table.Column("Session"), plug = table.Column("CCS"), arrival = table.Column("Arrival");
        int departure = table.Column("Departure"), peak = table.Column("Pmax (W)"), capacity = table.Column("TotalCapacity");
        int before = table.Column("SOC arrival"), after = table.Column("SOC departure");
        var parameters = true;
        foreach (var (end, row) in ByEnd(table, arrival, departure, options))
        {
            if (parameters)
            {
                yield return Record("SCHEDULE-STATION-PARAM", EpflStation, end, options, writer =>
                {
                    writer.WriteStartArray();
                    writer.WriteStartObject();
                    writer.WriteString("stationId", EpflStation);
                    writer.WriteNumber("gunNum", 2);
                    writer.WriteNumber("gridCapacity", 172.5m);
                    writer.WriteEndObject();
                    writer.WriteEndArray();
                });
                parameters = false;
            }

            yield return Order(EpflStation, row[session], row[plug], table.Time(row[arrival]), end, options, writer =>
            {
                writer.WritePropertyName("beginSOC");
                writer.WriteRawValue(table.Number(row[before]));
                writer.WritePropertyName("soc");
                writer.WriteRawValue(table.Number(row[after]));
                writer.WriteNumber("outputPower", Kilo(table.Number(row[peak])));
                writer.WriteNumber("batteryNominalTotalCapacity", Kilo(table.Number(row[capacity])));
            });
        }
    }

    public static IEnumerable<ReplayRecord> Boulder(string directory, ReplayOptions options)
    {
        var table = new DataSetTable(directory, "boulder_sessions.csv.gz");
        int station = table.Column("Station_Name"), id = table.Column("ObjectId"), energy = table.Column("Energy__kWh_");
        int start = table.Column("Start_Date___Time"), finish = table.Column("End_Date___Time");
        var charging = table.Column("Charging_Time__hh_mm_ss_");
        foreach (var (end, row) in ByEnd(table, start, finish, options))
        {
            yield return Order(row[station], row[id], "01", table.Time(row[start]), end, options, writer =>
            {
                var hours = Hours(row[charging]);
                if (hours > 0)
                    writer.WriteNumber(
                        "outputPower", Math.Round(decimal.Parse(table.Number(row[energy]), NumberStyles.Float, CultureInfo.InvariantCulture) / hours, 3));
            });
        }
    }

    // OrderBy is stable, so sessions that end at the same time stay in file order.
    private static IEnumerable<(DateTime End, string[] Row)> ByEnd(DataSetTable table, int start, int end, ReplayOptions options) =>
        table.Rows()
            .Select(row => (Start: table.Time(row[start]), End: table.Time(row[end]), Row: row))
            .Where(session => session.End >= session.Start && session.End >= options.From && session.End < options.To)
            .OrderBy(session => session.End)
            .Select(session => (session.End, session.Row));

    private static ReplayRecord Order(
        string station, string serial, string gun, DateTime start, DateTime end, ReplayOptions options, Action<Utf8JsonWriter> write) =>
        Record("SCHEDULE-CAR-ORDER", station, end, options, writer =>
        {
            writer.WriteStartObject();
            writer.WriteString("stationId", station);
            writer.WriteString("transactionSerialNo", serial);
            writer.WriteString("gunNo", gun);
            writer.WriteString("startChargeTime", options.Text(start));
            writer.WriteString("endChargeTime", options.Text(end));
            write(writer);
            writer.WriteEndObject();
        });

    private static ReplayRecord Record(string topic, string key, DateTime time, ReplayOptions options, Action<Utf8JsonWriter> write)
    {
        var buffer = new ArrayBufferWriter<byte>(512);
        using (var writer = new Utf8JsonWriter(buffer)) write(writer);
        return new ReplayRecord(topic, Encoding.UTF8.GetBytes(key), options.TimestampMs(time), buffer.WrittenSpan.ToArray());
    }

    private static decimal Kilo(string text) => decimal.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture) / 1000;

    /// <summary>Converts a duration in Boulder's format, h:mm:ss, to hours. Returns 0 if the text is invalid.</summary>
    internal static decimal Hours(string text) =>
        text.Split(':') is [var hours, var minutes, var seconds]
        && int.TryParse(hours, CultureInfo.InvariantCulture, out var h)
        && int.TryParse(minutes, CultureInfo.InvariantCulture, out var m)
        && int.TryParse(seconds, CultureInfo.InvariantCulture, out var s)
            ? h + m / 60m + s / 3600m
            : 0;
}
