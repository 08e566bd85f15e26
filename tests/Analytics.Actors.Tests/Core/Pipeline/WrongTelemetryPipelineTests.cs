using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Tests.Core.Windows.Samples;

namespace Analytics.Actors.Tests.Core.Pipeline;

/// <summary>Checks that wrong uses of sampled series, sources and lookups are rejected with their path and rule.</summary>
public class WrongTelemetryPipelineTests
{
    [Theory]
    [InlineData(""" "kind": "meter" """, "kind", "\"counter\"")]
    [InlineData(""" "aggregate": "max" """, "aggregate", "requires the \"kind\"")]
    [InlineData(""" "kind": "gauge", "aggregate": "rate" """, "aggregate", "\"mean\"")]
    [InlineData(""" "kind": "counter", "aggregate": "sum" """, "aggregate", "\"increase\"")]
    [InlineData(""" "kind": "delta", "aggregate": "max" """, "aggregate", "\"sum\"")]
    [InlineData(""" "kind": "state", "in": ["On"], "aggregate": "max" """, "aggregate", "requires the \"kind\"")]
    [InlineData(""" "kind": "gauge", "maxGap": "0s" """, "maxGap", "positive duration")]
    [InlineData(""" "kind": "counter", "maxGap": "1h" """, "maxGap", "applies only to")]
    [InlineData(""" "kind": "gauge", "until": "end" """, "until", "applies only to")]
    [InlineData(""" "kind": "delta", "until": "a..b" """, "until", "path")]
    [InlineData(""" "kind": "gauge", "in": ["On"] """, "in", "applies only to")]
    [InlineData(""" "kind": "state" """, "in", "a list of the states")]
    [InlineData(""" "kind": "state", "in": [] """, "in", "a list of the states")]
    [InlineData(""" "kind": "state", "in": "On" """, "in", "a list of the states")]
    [InlineData(""" "kind": "state", "in": [["On"]] """, "in[0]", "must be a string")]
    [InlineData(""" "kind": "state", "in": ["On"], "scale": 2 """, "scale", "does not apply")]
    [InlineData(""" "kind": "counter", "scale": -1 """, "scale", "must be positive")]
    [InlineData(""" "kind": "counter", "max": 0 """, "max", "must be positive")]
    public void A_wrong_series_is_rejected(string keys, string key, string rule) =>
        AssertRejected(StoredSampleWindow.PipelineOf($$"""{ "from": "v", {{keys}} }"""), $"topics.T.shape.series[0].{key}", rule);

    [Theory]
    [InlineData(""" "lateness": 24 """, "lateness", "not a bare number")]
    [InlineData(""" "lateness": "-1h" """, "lateness", "duration")]
    [InlineData(""" "openPeriod": "yes" """, "openPeriod", "true or false")]
    [InlineData(""" "id": "a..b" """, "id", "path")]
    [InlineData(""" "triggers": "hour" """, "triggers", "\"period\", \"clock\", true or false")]
    [InlineData(""" "mode": "replace" """, "mode", "must be \"merge\"")]
    [InlineData(""" "align": "newest" """, "align", "must be \"period\"")]
    [InlineData(""" "scope": "global" """, "scope", "must be \"station\"")]
    public void A_wrong_sampled_topic_is_rejected(string keys, string key, string rule) =>
        AssertRejected(StoredSampleWindow.PipelineOf("""{ "from": "v", "kind": "gauge" }""", keys), $"topics.T.{key}", rule);

    [Theory]
    [InlineData(""" "T": { "lateness": "1h" } """, "T.lateness", "a series that has a \"kind\"")]
    [InlineData(""" "T": { "id": "id" } """, "T.id", "a series that has a \"kind\"")]
    [InlineData(""" "T": { "openPeriod": true } """, "T.openPeriod", "a series that has a \"kind\"")]
    [InlineData(""" "T": { "triggers": "period" } """, "T.triggers", "a series that has a \"kind\"")]
    [InlineData(""" "T": { "fields": [{ "from": "v", "kind": "gauge" }] } """, "T.fields[0].kind", "series of a grid")]
    [InlineData(""" "T": { "source": "a b" } """, "T.source", "Kafka's naming rule")]
    [InlineData(""" "T": { "source": "MODULE-OUTPUT-M" } """, "T.source", "dependsOn")]
    [InlineData(""" "T": { "transform": 5 } """, "T.transform", "JMESPath")]
    [InlineData(""" "T": { "transform": "" } """, "T.transform", "JMESPath")]
    [InlineData(""" "T": {}, "MODULE-OUTPUT-M": { "transform": "value" } """, "MODULE-OUTPUT-M.transform", "output topic")]
    [InlineData(""" "T": { "source": "U" }, "U": { "source": "raw" } """, "T.source", "Rename that declaration")]
    [InlineData(""" "T": {}, "U": { "source": "T", "scope": "global" } """, "U.scope", "cannot share its source")]
    [InlineData(""" "T": { "start": "earliest" }, "U": { "source": "T", "start": "latest" } """, "U.start", "must be the same as in topics.T")]
    [InlineData(""" "T": { "keyed": true }, "U": { "source": "T", "keyed": false } """, "U.keyed", "must be the same as in topics.T")]
    [InlineData(""" "T": { "station": { "lookup": "site", "by": "id" } } """, "T.station.lookup", "Did you mean \"sites\"?")]
    [InlineData(""" "T": { "station": { "lookup": "sites" } } """, "T.station.by", "path of the device id")]
    [InlineData(""" "T": { "station": { "by": "id" } } """, "T.station.lookup", "entry of \"lookups\"")]
    [InlineData(""" "T": { "ocpp": "energy" } """, "T.ocpp", "\"power\"")]
    [InlineData(""" "T": { "ocpp": "status", "station": "site" } """, "T.station", "for an OCPP view")]
    [InlineData(""" "T": { "ocpp": "status", "station": { "lookup": "sites", "by": "id" } } """, "T.station.by", "must be \"charger\"")]
    [InlineData(""" "T": { "triggers": "periods" } """, "T.triggers", "\"period\"")]
    [InlineData(""" "T": { "station": { "lookup": "other", "by": "id" } } """, "T.station.lookup", "The lookups are \"sites\"")]
    public void A_wrong_declaration_is_rejected(string topics, string path, string rule) =>
        AssertRejected(PipelineOf(topics, """ "source": "info" """), $"topics.{path}", rule);

    [Theory]
    [InlineData("", "source", "must have either")]
    [InlineData(""" "source": "info", "entries": {} """, "source", "must have either")]
    [InlineData(""" "file": "sites.csv" """, "file", "has not been loaded")]
    [InlineData(""" "entries": {}, "transform": "value" """, "transform", "only to a lookup with a \"source\"")]
    [InlineData(""" "entries": { "C1": [] } """, "entries.C1", "id of a station")]
    [InlineData(""" "entries": { "C1": "S1", "C1 ": "S2" } """, "entries[", "already has an entry")]
    [InlineData(""" "source": "info", "transform": "value..a" """, "transform", "position 7")]
    [InlineData(""" "source": "info", "hold": "0s" """, "hold", "positive duration")]
    [InlineData(""" "source": "info", "holdItems": 0 """, "holdItems", "from 1")]
    [InlineData(""" "source": "info", "holds": "1h" """, "holds", "Did you mean \"hold\"?")]
    public void A_wrong_lookup_is_rejected(string keys, string path, string rule) =>
        AssertRejected(PipelineOf(""" "T": { "station": { "lookup": "sites", "by": "id" } } """, keys), $"lookups.sites.{path}", rule);

    [Theory]
    [InlineData("delta", false)]
    [InlineData("counter", true)]
    public void A_row_series_with_a_lookup_and_keys_is_refused_unless_it_is_a_delta(string kind, bool isRefused)
    {
        var run = PipelineFiles.Check(PipelineOf($$"""
            "T": { "station": { "lookup": "sites", "by": "id" }, "period": "1h", "shape": { "kind": "grid", "times": "t", "keys": "gun",
              "series": [{ "from": "v", "kind": "gauge" }], "rowSeries": [{ "from": "d", "kind": "{{kind}}" }] } }
            """, """ "source": "info" """));
        run.ExitCode.ShouldBe(isRefused ? 2 : 0, run.Error);
        run.Error.Contains("overwrite each other", StringComparison.Ordinal).ShouldBe(isRefused, run.Error);
    }

    private static string PipelineOf(string topics, string lookup) =>
        $$"""{ "timeZone": "+08:00", "lookups": { "sites": { {{lookup}} } }, "topics": { {{topics}} }, "modules": { "m": { "topics": ["T"] } } }""";

    private static void AssertRejected(string pipeline, string path, string rule)
    {
        var problems = ChargingPipeline.Read(Encoding.UTF8.GetBytes(pipeline), "pipeline.json").Problems;
        problems.Any(problem => problem.Path.StartsWith(path, StringComparison.Ordinal) && problem.Rule.Contains(rule, StringComparison.Ordinal))
            .ShouldBeTrue(string.Join(Environment.NewLine, problems));
    }
}
