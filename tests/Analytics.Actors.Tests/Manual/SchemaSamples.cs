namespace Analytics.Actors.Tests.Manual;

/// <summary>Valid configurations that use the sections of the schemas which the shipped files do not use.</summary>
internal static class SchemaSamples
{
    public const string Pipeline = """
        {
          "timeZone": "+08:00",
          "stationTimeZone": { "topic": "A", "member": "zone" },
          "lookups": {
            "sites": { "source": "SITES", "transform": "value.chargers[].{id: id, station: site}", "unwrap": "connect" },
            "table": { "file": "sites.csv", "entries": { "CP1": "S1", "CP2": 7 }, "hold": "1h" }
          },
          "fleet": { "chargersRows": [[1, "charger"], [2, "CP1"]] },
          "sources": { "FRAMES": { "format": "log", "chargerPattern": "id=(\\w+)" } },
          "topics": {
            "A": { "envelope": [{ "member": "list" }, { "single": "output" }], "shape": { "kind": "fields" }, "window": 3, "fields": [{ "from": "x", "min": 0 }] },
            "B": { "shape": { "kind": "flat" }, "unwrap": ["gzip", "connect"] },
            "C": { "period": "1h", "shape": { "kind": "grid", "times": "t", "rowSeries": [{ "from": "x", "none": [1] }] } },
            "D": {},
            "E": {
              "source": "METERS", "transform": "value.samples", "station": { "lookup": "sites", "by": "meter" }, "time": "t", "period": "1h",
              "id": "sample", "triggers": "period",
              "shape": { "kind": "grid", "times": "t", "rowSeries": [
                { "from": "w", "kind": "gauge", "aggregate": "max" }, { "from": "wh", "kind": "counter", "aggregate": "rate" },
                { "from": "kwh", "kind": "delta", "until": "end" }, { "from": "status", "kind": "state", "in": ["Charging", 3] } ] }
            },
            "F": { "source": "FRAMES", "ocpp": "power", "station": { "lookup": "table" } },
            "G": { "source": "FRAMES", "ocpp": "sessions" },
            "MODULE-OUTPUT-M": {}
          },
          "modules": {
            "m": { "topics": ["A"], "onIncomplete": { "call": "1s" }, "batch": { "kind": "window", "length": "1min" } },
            "n": { "topics": ["A"], "trigger": { "window": "1min", "late": { "correct": "1h" } }, "vectorized": { "maxStations": 9 } },
            "o": { "topics": ["A"], "trigger": { "interval": "1min" }, "batch": {}, "dependsOn": [{ "module": "m" }] }
          }
        }
        """;

    public const string Node = """
        {
          "kafka": { "bootstrapServers": "a:1", "common": { "security.protocol": "SASL_SSL" }, "token": { "file": "token" } },
          "store": { "path": "a.db" },
          "history": { "path": "b.db" },
          "pools": { "heavy": { "processes": 2 } },
          "http": {
            "tokens": [{ "name": "ops", "token": "0123456789abcdef", "rights": "read" }],
            "jwt": { "issuer": "i", "audience": "a", "jwks": "https://login.example.org/keys" },
            "tls": { "certificate": "c.pem", "key": "k.pem" },
            "cors": { "origins": ["https://console.example.org"] },
            "rateLimit": { "requestsPerSecond": 5 }
          },
          "cluster": {},
          "telemetry": {},
          "notifications": { "ops": { "url": "https://hooks.example.com/a", "format": "slack" } }
        }
        """;
}
