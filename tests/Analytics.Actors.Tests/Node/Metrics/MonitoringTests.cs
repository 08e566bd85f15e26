using System.Text.RegularExpressions;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tests.Tool.Cli;
using YamlDotNet.RepresentationModel;

namespace Analytics.Actors.Tests.Node.Metrics;

/// <summary>Checks that the alerts, dashboards and examples in deploy/monitoring use only metrics that a node exports.</summary>
[Trait("Tier", "Component")]
public sealed partial class MonitoringTests
{
    // These metrics come from Prometheus itself and from node_exporter.
    private static readonly HashSet<string> Foreign = ["up", "ALERTS", "node_filesystem_avail_bytes", "node_filesystem_size_bytes"];

    private static readonly string[] Files = ["alerts.yaml", "alerts.test.yaml", "grafana/analytics.json"];

    private static readonly string[] OfHistograms = ["_bucket", "_sum", "_count"];

    [Fact]
    public void Every_metric_that_an_alert_or_the_dashboard_names_is_one_that_a_node_exports()
    {
        using var metrics = new NodeMetrics();
        var exported = ExpositionFormat.Parse(metrics.Text.Render()).Families.Values
            .SelectMany(family => family.Type == "histogram" ? OfHistograms.Select(suffix => family.Name + suffix) : [family.Name]).ToHashSet();
        var asked = Expressions().SelectMany(expression => MetricsOf(expression.Text).Select(metric => (expression.File, Metric: metric))).Distinct().ToList();
        asked.Select(one => one.File).Distinct().Count().ShouldBe(Files.Length, "a file without an expression that could be read");
        asked.Where(one => !exported.Contains(one.Metric) && !Foreign.Contains(one.Metric)).Select(one => $"{one.File}: {one.Metric}")
            .ShouldBeEmpty("correct the name; NodeMetrics has all of them");
    }

    [Fact]
    public async Task Every_alert_names_an_existing_command()
    {
        var commands = ValuesOf("alerts.yaml", "command").ToList();
        commands.Count.ShouldBe(ValuesOf("alerts.yaml", "alert").Count(), "an alert without \"command\" does not say where to begin");
        foreach (var command in commands.Distinct())
        {
            var words = command.Split(" --")[0].Split(' ');
            words[0].ShouldBe("analytics");
            var help = await CommandRun.RunAsync([.. words[1..], "--help"]);
            help.Output.ShouldContain($" {string.Join(' ', words[1..])} [", customMessage: $"{command}: no such verb");
        }
    }

    [Theory]
    [InlineData("sum by (job, topic) (rate(lag{job=\"a\", topic!~\".+[.]x\"}[5m])) > 10000 unless on (job) other == 1", "lag,other")]
    [InlineData("histogram_quantile(0.95, sum by (le) (rate(seconds_bucket[$__rate_interval])))", "seconds_bucket")]
    [InlineData("deriv(sum(a)[10m:1m]) > 24 * 3600 or vector(0)", "a")]
    public void Metric_names_are_extracted_from_an_expression(string expression, string metrics) =>
        string.Join(',', MetricsOf(expression)).ShouldBe(metrics);

    private static IEnumerable<string> MetricsOf(string expression) =>
        Name().Matches(Word().Replace(Within().Replace(expression, " "), " ")).Select(match => match.Value).Distinct();

    private static IEnumerable<(string File, string Text)> Expressions() =>
        from file in Files
        from text in ValuesOf(file, "expr", "series")
        select (file, text);

    // JSON is YAML too.
    private static IEnumerable<string> ValuesOf(string file, params string[] keys)
    {
        using var text = File.OpenText(Path.Combine(Repository.Root, "deploy", "monitoring", file));
        var yaml = new YamlStream();
        yaml.Load(text);
        return [.. yaml.Documents.SelectMany(document => document.AllNodes).OfType<YamlMappingNode>().SelectMany(node => node.Children)
            .Where(field => field.Key is YamlScalarNode { Value: { } key } && keys.Contains(key))
            .Select(field => ((YamlScalarNode)field.Value).Value ?? "")];
    }

    // Matches strings, selectors, ranges and label lists.
    [GeneratedRegex("""
        "[^"]*"|\{(?:"[^"]*"|[^}"])*\}|\[[^\]]*\]|\b(?:by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)
        """)]
    private static partial Regex Within();

    // Matches functions and PromQL keywords.
    [GeneratedRegex(@"\b\w+\s*(?=\()|\b(?:and|or|unless|bool|offset)\b")]
    private static partial Regex Word();

    [GeneratedRegex(@"\b[A-Za-z_:][\w:]*")]
    private static partial Regex Name();
}
