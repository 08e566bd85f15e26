namespace Analytics.Actors.Tool.Suggest;

/// <summary>Finds the cases in which a sample does not show its station or its time. A wrong guess would give plausible but wrong windows.</summary>
internal static class OpenChoices
{
    // No platform numbers the connectors of a whole fleet only up to this number.
    private const int ConnectorNumberMax = 20;
    private const int CandidatesMax = 8;

    /// <summary>Leaves <c>station</c> open if its best field is only the number of a connector. Returns true if it has.</summary>
    public static bool TryLeaveStation(Declaration declaration, RecordSample whole, FieldProfile best)
    {
        var isConnectorNumber = ChargingHints.IsGun(best.Path) && best.Distinct <= ConnectorNumberMax && best.Max <= ConnectorNumberMax && best.HasRange;
        if (!isConnectorNumber) return false;
        var advice = whole.Encoded.AdviseKeys(whole.Records);
        var candidates = CandidatesOf(whole, best.Path);
        if (advice is not null) candidates.Insert(0, "the record key");
        candidates.Add($"{best.Path} (if all records come from one site)");
        declaration.LeaveOpen("station", candidates, $"{best.Path} numbers the connectors within a station, and no field name suggests a station id.{advice}");
        return true;
    }

    /// <summary>Leaves <c>time</c> open if another field is as likely as the best one, and has other values. Returns true if it has.</summary>
    public static bool TryLeaveTime(Declaration declaration, IEnumerable<FieldProfile> times, FieldProfile best, IReadOnlyList<SampleItem> items)
    {
        var rank = FieldNameHints.TimeRank(best.Path);
        var rivals = times.Where(other => rank > 0 && other != best && other.Count == best.Count && FieldNameHints.TimeRank(other.Path) == rank
            && items.Any(item => Readings.TimeOf(item, other) != Readings.TimeOf(item, best))).Select(other => other.Path).ToList();
        if (rivals.Count == 0) return false;
        declaration.LeaveOpen("time", [best.Path, .. rivals, "record"], "Several fields may be the event time.");
        return true;
    }

    // A station id is a text or an integer that most records have, and that repeats.
    private static List<string> CandidatesOf(RecordSample whole, string except) =>
    [
        .. whole.Fields.Where(found => found.IsScalar && found.Values.Count * 2 > whole.Documents.Count && found.Expression != $"value.{except}")
            .Where(found => found.Distinct < found.Values.Count && !FieldProfile.IsTime(found.Name, found.First))
            .Where(found => found.First.ValueKind == System.Text.Json.JsonValueKind.String || FieldNameHints.StationRank(found.Name) > 0)
            .OrderByDescending(found => found.Distinct).Take(CandidatesMax)
            .Select(found => $"{(found.IsInValue ? found.Expression["value.".Length..] : found.Expression)} ({found.Distinct:#,0} distinct)"),
    ];
}
