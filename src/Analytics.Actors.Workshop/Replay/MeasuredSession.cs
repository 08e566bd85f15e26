using System.Globalization;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>One charging session from a published data set.</summary>
/// <param name="ChargingHours">The hours of the session that were spent charging.</param>
internal sealed record MeasuredSession(string Station, DateTime Start, DateTime End, double ChargingHours, double Kwh)
{
    /// <summary>Reads the sessions of Boulder's chargers in file order. Sessions with a zero or negative duration are skipped.</summary>
    public static IEnumerable<MeasuredSession> Boulder(string directory)
    {
        var table = new DataSetTable(directory, "boulder_sessions.csv.gz");
        int station = table.Column("Station_Name"), start = table.Column("Start_Date___Time"), end = table.Column("End_Date___Time");
        int charging = table.Column("Charging_Time__hh_mm_ss_"), energy = table.Column("Energy__kWh_");
        return table.Rows()
            .Select(row => new MeasuredSession(
                row[station], table.Time(row[start]), table.Time(row[end]), (double)SessionReplay.Hours(row[charging]), Number(table, row[energy])))
            .Where(session => session.End > session.Start);
    }

    /// <summary>Reads the sessions of the EPFL station.</summary>
    public static IEnumerable<MeasuredSession> Epfl(string directory)
    {
        var table = new DataSetTable(directory, "epfl_l3_sessions.csv");
        int start = table.Column("Arrival"), end = table.Column("Departure"), energy = table.Column("Energy (Wh)");
        return table.Rows().Select(row => (Start: table.Time(row[start]), End: table.Time(row[end]), Wh: Number(table, row[energy])))
            .Select(row => new MeasuredSession(SessionReplay.EpflStation, row.Start, row.End, (row.End - row.Start).TotalHours, row.Wh / 1000));
    }

    private static double Number(DataSetTable table, string text) => double.Parse(table.Number(text), CultureInfo.InvariantCulture);
}
