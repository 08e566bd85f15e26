using System.Buffers;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Writes a report as JSON.</summary>
internal static class ReportJson
{
    private const int PieceBytes = 64 * 1024;

    public static void Write(FleetReport report, TextWriter output)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer, new JsonWriterOptions { Indented = true });
        json.WriteStartObject();
        json.WriteString("from", ReportFormat.Utc(report.FromMs));
        json.WriteString("to", ReportFormat.Utc(report.ToMs));
        json.WriteString("timeZone", report.Zone.Text);
        json.WriteString("rule", report.HasStatuses ? report.Rule.Name : null);
        WriteNumber(json, "target", report.HasStatuses ? report.Target : null);
        WriteNumber(json, "gunsBelowTarget", report.HasStatuses ? report.CountBelowTarget(report.Guns) : null);
        json.WriteStartObject("fleet");
        WriteTotals(json, report, report.Fleet);
        json.WriteEndObject();
        WriteList("halves", report.Halves() is { } halves ? [(report.FromMs, halves.First), (halves.MiddleMs, halves.Second)] : [],
            ((long FromMs, Totals Totals) half) => WriteSums("from", ReportFormat.Utc(half.FromMs), half.Totals));
        WriteList("days", report.ByDay(), day => WriteSums("date", ReportFormat.Local(day.Key, LocalClock.Utc, "yyyy-MM-dd"), day.Value));
        WriteList("sites", report.Sites, site => WriteGroup(json, report, "site", site));
        json.WriteString("groupBy", report.GroupColumn);
        WriteList("groups", report.Groups, group => WriteGroup(json, report, "value", group));
        WriteList("guns", report.Guns, gun => WriteGun(json, report, gun));
        WriteList("chargers",
            report.Chargers.Where(charger => charger.Basis is not null).OrderBy(charger => charger.Station, StringComparer.Ordinal),
            charger => WriteCharger(json, charger, report.WarningsOf(charger)));
        WriteList("outages", report.Outages, entry => WriteOutage(json, entry.Gun, entry.Outage));
        WriteList("excludedPeriods", report.Excluded, applied => WritePeriod(json, applied));
        WriteList("warnings", report.Warnings, json.WriteStringValue);
        json.WriteEndObject();
        Flush();
        output.WriteLine();

        void WriteSums(string name, string value, Totals totals)
        {
            json.WriteStartObject();
            json.WriteString(name, value);
            WriteTotals(json, report, totals);
            json.WriteEndObject();
        }

        void WriteList<T>(string name, IEnumerable<T> entries, Action<T> write)
        {
            json.WriteStartArray(name);
            foreach (var entry in entries)
            {
                write(entry);
                if (json.BytesPending + buffer.WrittenCount > PieceBytes) Flush();
            }

            json.WriteEndArray();
        }

        void Flush()
        {
            json.Flush();
            output.Write(Encoding.UTF8.GetString(buffer.WrittenSpan));
            buffer.ResetWrittenCount();
        }
    }

    private static void WriteTotals(Utf8JsonWriter json, FleetReport report, Totals totals)
    {
        WriteNumber(json, "energyKwh", report.HasActivity ? Math.Round(totals.EnergyKwh, 3) : null);
        WriteNumber(json, "sessions", report.HasActivity ? totals.Sessions : null);
        WriteNumber(json, "attempts", report.HasStatuses && report.HasActivity ? totals.Attempts : null);
        WriteNumber(json, "failedAttempts", report.HasStatuses ? totals.FailedAttempts : null);
        WriteNumber(json, "uptime", ReportFormat.Uptime(totals));
        WriteNumber(json, "adjustedUptime", ReportFormat.AdjustedUptime(totals));
        WriteNumber(json, "excludedMinutes", report.HasStatuses ? (double)ReportFormat.Minutes((totals.PortTime ?? totals.Adjusted).ExcludedMs) : null);
        json.WriteBoolean("mostlyUnknown", totals.IsMostlyUnknown);
        if (report.HasStatuses) return;
        json.WriteNumber("sessionMinutes", (double)ReportFormat.Minutes(totals.SessionMs));
        WriteNumber(json, "revenue", report.CostColumn is null ? null : Math.Round(totals.Revenue, 4));
    }

    private static void WriteGroup(Utf8JsonWriter json, FleetReport report, string key, SiteReport site)
    {
        json.WriteStartObject();
        json.WriteString(key, site.Name);
        WriteTexts(json, "stations", site.Chargers.Select(charger => charger.Station));
        WriteNumber(json, "gunsBelowTarget", report.HasStatuses ? report.CountBelowTarget(site.Guns) : null);
        WriteTotals(json, report, site.Totals);
        json.WriteEndObject();
    }

    private static void WriteGun(Utf8JsonWriter json, FleetReport report, GunReport gun)
    {
        var totals = gun.Totals;
        json.WriteStartObject();
        json.WriteString("station", gun.Station);
        json.WriteString("gun", gun.Gun);
        WriteTotals(json, report, totals);
        if (gun.HasStatuses)
        {
            json.WriteStartObject("minutes");
            foreach (var (state, minutes) in Totals.States.Zip(ReportFormat.MinutesByState(totals)))
                json.WriteNumber(ReliabilityJson.NameOf(state), (double)minutes);
            json.WriteEndObject();
        }
        else
        {
            json.WriteNull("minutes");
        }

        json.WriteEndObject();
    }

    private static void WriteCharger(Utf8JsonWriter json, ChargerReport charger, IEnumerable<string> warnings)
    {
        var basis = charger.Basis!;
        json.WriteStartObject();
        json.WriteString("station", charger.Station);
        json.WriteNumber("offlineAfterMinutes", (double)ReportFormat.Minutes(basis.OfflineAfterMs));
        json.WriteString("offlineAfterSource", ReliabilityJson.NameOf(basis.Source));
        WriteTexts(json, "warnings", warnings);
        json.WriteEndObject();
    }

    private static void WriteOutage(Utf8JsonWriter json, GunReport gun, Outage outage)
    {
        json.WriteStartObject();
        json.WriteString("station", gun.Station);
        json.WriteString("gun", gun.Gun);
        json.WriteString("start", ReportFormat.Utc(outage.StartMs));
        json.WriteString("end", outage.EndMs is { } endMs ? ReportFormat.Utc(endMs) : null);
        json.WriteNumber("minutes", (double)ReportFormat.OutageMinutes(outage.DownMs));
        json.WriteString("cause", outage.Causes.First());
        WriteTexts(json, "causes", outage.Causes);
        json.WriteErrorCodes(outage.ErrorCodes);
        json.WriteNumber("excludedMinutes", (double)ReportFormat.Minutes(gun.ExcludedMsOf(outage)));
        json.WriteEndObject();
    }

    private static void WritePeriod(Utf8JsonWriter json, AppliedPeriod applied)
    {
        var period = applied.Period;
        json.WriteStartObject();
        json.WriteString("from", ReportFormat.Utc(period.Time.FromMs));
        json.WriteString("until", applied.UntilMs is { } untilMs ? ReportFormat.Utc(untilMs) : null);
        json.WriteString("site", period.Site);
        json.WriteString("charger", period.Charger);
        json.WriteString("connector", period.Gun);
        json.WriteString("reason", period.Reason);
        json.WriteString("source", period.Place);
        json.WriteNumber("guns", applied.Guns);
        json.WriteNumber("excludedMinutes", (double)ReportFormat.Minutes(applied.ExcludedMs));
        json.WriteEndObject();
    }

    private static void WriteTexts(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts) json.WriteStringValue(text);
        json.WriteEndArray();
    }

    private static void WriteNumber(Utf8JsonWriter json, string name, double? number)
    {
        if (number is { } known) json.WriteNumber(name, known);
        else json.WriteNull(name);
    }
}
