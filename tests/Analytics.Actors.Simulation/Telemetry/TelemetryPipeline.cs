using System.Collections.Concurrent;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Simulation;

/// <summary>The pipeline of the telemetry workload: sampled grids, a shared source with transforms, lookups and OCPP views.</summary>
internal static class TelemetryPipeline
{
    public const string Telemetry = "telemetry", Frames = "frames", Registry = "registry";
    public const string Grid = "GRID", SiteGrid = "SITE-GRID", Tickets = "TICKETS", Receipts = "RECEIPTS";
    public const long PeriodMs = 60_000, MaxGapMs = 90_000;

    private const string Text = """
        {
          "timeZone": "Z",
          "lookups": {
            "devices": { "source": "registry", "transform": "value.devices[].{id: @, station: $.value.site}", "hold": "6s", "holdItems": 6 },
            "chargers": { "source": "registry", "transform": "value.chargers[].{id: @, station: $.value.site}" }
          },
          "topics": {
            EXTRA
            "GRID": {
              "source": "telemetry", "keyed": KEYED, "start": "earliest", "transform": "value.kind == 'meter' && value", "lateness": "5min",
              "time": "t", "period": "1min", "window": 32, "fill": "missing",
              "shape": { "kind": "grid", "times": "sendTime", "keys": "gunNo", "series": [
                { "from": "kwh", "as": "energy", "kind": "counter" },
                { "from": "kw", "as": "mean", "kind": "gauge", "maxGap": "90s" },
                { "from": "cost", "kind": "delta", "until": "until" },
                { "from": "status", "as": "busy", "kind": "state", "in": ["Charging"] } ] } },
            "LEVELS": { "source": "telemetry", "transform": "value.kind == 'event' && {stationId: key, level: value.name}", "fields": ["level"] },
            "ALARMS": { "source": "telemetry", "transform": "value.kind == 'event' && {stationId: key, alarm: value.name}", "fields": ["alarm"] },
            "SITE-GRID": {
              "source": "telemetry", "transform": "value.kind == 'device' && value", "station": { "lookup": "devices", "by": "gunNo" },
              "time": "t", "period": "1min", "window": 32, "fill": "missing",
              "shape": { "kind": "grid", "times": "sendTime", "keys": "gunNo", "series": [
                { "from": "kwh", "as": "energy", "kind": "counter" },
                { "from": "cost", "kind": "delta", "until": "until" },
                { "from": "status", "as": "busy", "kind": "state", "in": ["Charging"] } ] } },
            "TICKETS": { "source": "telemetry", "transform": "value.kind == 'ticket' && {device: key, ticket: value.name}", "fields": ["ticket"],
              "station": { "lookup": "devices", "by": "device" } },
            "RECEIPTS": { "source": "telemetry", "transform": "value.kind == 'ticket' && {device: key, receipt: value.name}", "fields": ["receipt"],
              "station": { "lookup": "devices", "by": "device" } },
            "POWER": { "source": "frames", "keyed": KEYED, "start": "earliest", "ocpp": "power", "period": "1min", "window": 32, "fill": "missing" },
            "SESSIONS": { "source": "frames", "ocpp": "sessions" },
            "SITE-POWER": { "source": "frames", "ocpp": "power", "period": "1min", "window": 32, "fill": "missing",
              "station": { "lookup": "chargers", "by": "charger" } }
          },
          "modules": {
            "grid": { "topics": ["GRID"], MODULE },
            "event": { "topics": ["LEVELS", "ALARMS"], MODULE },
            "site": { "topics": ["SITE-GRID"], MODULE },
            "ticket": { "topics": ["TICKETS", "RECEIPTS"], MODULE },
            "power": { "topics": ["POWER"], MODULE },
            "sessions": { "topics": ["SESSIONS"], MODULE },
            "site_power": { "topics": ["SITE-POWER"], MODULE }
          }
        }
        """;

    // No call may fail and no batch may time out, because the checkers read the inputs from the uploads.
    private const string Module = """
        "requires": "any", "coalesce": "every", "retries": 10, "callTimeout": "5min",
        "batch": { "kind": "record", "deadline": "10min", "retention": "1s" }
        """;

    // Every second version has another reader in front of the others, which changes the indexes of their items.
    private const string Extra = """
        "NOTES": { "source": "telemetry", "transform": "value.kind == 'event' && {stationId: key, note: value.name}", "fields": ["note"] },
        """;

    private static readonly ConcurrentDictionary<(bool, bool, string, string), PipelineConfiguration> Known = new();

    /// <summary>Returns a version of the pipeline. A planted bug can replace one piece of its text.</summary>
    public static PipelineConfiguration Of(long version, bool isKeyed, string piece = "", string replacement = "") =>
        Known.GetOrAdd((version % 2 == 0, isKeyed, piece, replacement), _ =>
        {
            if (!Text.Contains(piece, StringComparison.Ordinal)) throw new ArgumentException($"The pipeline does not contain {piece}.", nameof(piece));
            var text = (piece.Length == 0 ? Text : Text.Replace(piece, replacement, StringComparison.Ordinal))
                .Replace("EXTRA", version % 2 == 0 ? Extra : "", StringComparison.Ordinal)
                .Replace("KEYED", isKeyed ? "true" : "false", StringComparison.Ordinal)
                .Replace("MODULE", Module, StringComparison.Ordinal);
            var read = ChargingPipeline.Read(Encoding.UTF8.GetBytes(text), "simulation");
            return read.Configuration ?? throw new InvalidOperationException(string.Join("\n", read.Problems));
        });
}
