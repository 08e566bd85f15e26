using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Charging;

/// <summary>
/// Reads the key <c>ocpp</c>. Each view supplies the defaults of a declaration, with the input fields of its default topic if it has one.
/// </summary>
internal static class OcppPresets
{
    public const string ChargerField = "charger";
    public const double DefaultMaxPowerKw = 1_000;

    private static readonly Dictionary<OcppView, JsonElement> Defaults = new()
    {
        [OcppView.Power] = JsonElement.Parse("""
            { "time": "sendTime", "period": "1h", "window": 168, "shape": { "kind": "grid", "times": "sendTime", "keys": "gunNo", "series": [
              { "from": "energyKwh", "as": "outputPowerPerGunAvg", "kind": "counter", "aggregate": "rate" },
              { "from": "powerKw", "as": "outputPowerPerGunMax", "kind": "gauge", "aggregate": "max" },
              { "from": "intervalKwh", "kind": "delta", "aggregate": "rate" },
              { "from": "exportKwh", "as": "exportPowerPerGunAvg", "kind": "counter", "aggregate": "rate" } ] } }
            """),
        [OcppView.Sessions] = JsonElement.Parse("""{ "mode": "second", "window": 2, "shape": { "kind": "orders", "member": "car_order" } }"""),
        [OcppView.Status] = JsonElement.Parse("""
            { "time": "sendTime", "mode": "merge", "shape": { "kind": "aligned", "keys": "gunNo", "times": "sendTime", "series": [
              { "from": "hostCode", "default": "" }, { "from": "status", "default": "unknown" } ] } }
            """),
        [OcppView.Errors] = JsonElement.Parse("""
            { "absent": "null",
              "fields": ["stationId", "hostError", "acError", "dcError", "terminalError", "storageError", { "from": "hostCode", "as": "errorHost" }] }
            """),
        [OcppView.Availability] = JsonElement.Parse("""{ "shape": { "kind": "fields", "member": "availability" } }"""),
        [OcppView.Attempts] = JsonElement.Parse("""{ "window": 100, "shape": { "kind": "fields", "member": "attempts" } }"""),
    };

    /// <summary>Returns the view, and adds its defaults to the section.</summary>
    public static OcppView? Read(ConfigurationObject section)
    {
        var view = section.Find("ocpp")?.Choice(
            ("power", OcppView.Power), ("sessions", OcppView.Sessions), ("status", OcppView.Status), ("errors", OcppView.Errors),
            ("availability", OcppView.Availability), ("attempts", OcppView.Attempts));
        section.Forbid("offlineAfter", view != OcppView.Availability, "applies only to \"ocpp\": \"availability\"");
        section.Forbid("idTag", view != OcppView.Sessions, "applies only to \"ocpp\": \"sessions\"");
        foreach (var key in (string[])["maxPower", "export"])
            section.Forbid(key, view != OcppView.Power, "applies only to \"ocpp\": \"power\"");
        if (view is not { } known) return null;

        foreach (var key in (string[])["envelope", "scope", "id"]) section.Forbid(key, true, "does not apply to an OCPP view");
        foreach (var key in (string[])["shape", "time"])
            section.Forbid(key, known == OcppView.Power, "is defined by the OCPP view \"power\"");
        foreach (var key in (string[])["shape", "time", "mode", "fields", "absent", "pad", "fill", "orderBy", "ttl"])
            section.Forbid(key, known is OcppView.Availability or OcppView.Attempts,
                "does not apply to the OCPP views \"availability\" and \"attempts\"");
        section.Forbid("window", known == OcppView.Availability, "does not apply to the OCPP view \"availability\", which keeps 400 days");
        section.AddDefaults(Defaults[known]);
        return known;
    }

    /// <inheritdoc cref="ProtocolView.Complete"/>
    public static TopicConfiguration Complete(DeclaredView view, TopicConfiguration topic, ConfigurationObject section)
    {
        topic = topic with
        {
            StationPaths = [ChargerField],
            View = view with
            {
                OfflineAfterMs = section.Find("offlineAfter")?.Duration(),
                IncludesIdTag = section.Find("idTag")?.Flag() ?? topic.Fields.Any(field => field.Source == "idTag"),
            },
        };
        if (topic is not { Ocpp: OcppView.Power, Grid: { } grid }) return topic;
        if (grid.KeyedSeries is not [var energy, var power, var interval, var export]
            || grid.KeyedSeries.Any(series => series.Sampling is null)) return topic;

        // A period takes its mean from the register, else from interval energy, else from power samples.
        energy = energy with { Numbers = new NumberRules(null, section.Find("maxPower")?.Number(1, 1_000_000) ?? DefaultMaxPowerKw, [], 1) };
        var withoutRegister = With(interval, SeriesAggregate.Rate, With(power, SeriesAggregate.Mean, null));
        var peak = With(power, SeriesAggregate.Max, With(energy, SeriesAggregate.Max, withoutRegister));
        List<FieldSelection> shown = [With(energy, SeriesAggregate.Rate, withoutRegister), peak];
        // No item has this gauge, so its mean is 0 whenever the charger is online.
        var online = With(power with { Source = "exportKw" }, SeriesAggregate.Mean, null);
        if (section.Find("export")?.Flag() == true) shown.Add(With(export, SeriesAggregate.Rate, online));
        return topic with { Grid = grid with { KeyedSeries = [.. shown] } };
    }

    private static FieldSelection With(FieldSelection series, SeriesAggregate aggregate, FieldSelection? fallback) =>
        series with { Sampling = series.Sampling! with { Aggregate = aggregate, Fallback = fallback } };
}
