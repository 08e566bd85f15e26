using System.CommandLine;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Workshop;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tests.Manual;

/// <summary>Generates the reference pages from the code and compares them with docs/reference. With ANALYTICS_UPDATE_DOCS=1, it rewrites them.</summary>
public partial class ReferencePageTests
{
    private const string Marker = "<!-- The rest of this page is generated. See CONTRIBUTING.md for how to update it. -->";

    /// <summary>An option with the same description in this many commands is described once, under "Shared options".</summary>
    private const int SharedOptionUsesMin = 4;

    [Theory]
    [InlineData("pipeline", "pipeline")]
    [InlineData("node-configuration", "node")]
    public void The_configuration_reference_matches_the_schema(string page, string schema) =>
        Check(page, new SchemaPage(new ConfigurationSchema(schema)).Render());

    [Fact]
    public void The_command_reference_matches_the_help()
    {
        var commands = Runnable(CommandRoot.Root(CliContext.Default, Workbench.Commands)).ToList();
        var index = Markdown.Table(["Command", "Description"], commands.Select(command => new[] { Markdown.Link(NameOf(command)), FirstSentence(command) }));
        var shared = commands.SelectMany(OwnEntries).Where(entry => entry.Name.StartsWith("--", StringComparison.Ordinal)).CountBy(entry => entry)
            .Where(uses => uses.Value >= SharedOptionUsesMin).OrderByDescending(uses => uses.Value).Select(uses => uses.Key)
            .DistinctBy(OptionName).OrderBy(OptionName, StringComparer.Ordinal).ToList();
        string[] head = ["## Shared options", Table("Option", shared), "## All commands", index];
        Check("commands", string.Join("\n\n", head.Concat(commands.Select(command => Section(command, shared)))));
    }

    [Fact]
    public void The_metric_reference_matches_the_instruments()
    {
        using var metrics = new NodeMetrics();
        // A label appears only after a measurement, so record one with every method that adds series.
        object[] owners = [metrics, metrics.Forecasts, metrics.History, metrics.Questions, metrics.Notifications];
        foreach (var owner in owners)
        {
            var recorders = owner.GetType().GetMethods(BindingFlags.Instance | BindingFlags.Public | BindingFlags.DeclaredOnly)
                .Where(method => method.ReturnType == typeof(void) && !method.IsSpecialName && !Removal().IsMatch(method.Name));
            foreach (var method in recorders) method.Invoke(owner, [.. method.GetParameters().Select(parameter => SampleOf(parameter.ParameterType))]);
        }

        metrics.Guns.Set(new ShardId(0), [new("text", 1)]);
        metrics.History.Lag = () => [new HistoryLag("text", 1, default)];
        metrics.Executors.Loads = () => [default];
        metrics.Modules.Read = () => [new ModuleReading("text", null, () => 1)];
        var rows = Family().Matches(metrics.Text.Render()).Select(family => new[]
        {
            $"`{family.Groups["name"]}`", family.Groups["type"].Value,
            string.Join(", ", Label().Matches(family.Groups["samples"].Value).Select(label => $"`{label.Groups[1]}`").Distinct().Except(["`le`"])),
            family.Groups["help"].Value,
        });
        Check("metrics", Markdown.Table(["Metric", "Type", "Labels", "Description"], rows));
    }

    [Fact]
    public void The_log_event_reference_matches_the_declarations()
    {
        var rows = new[] { typeof(NodeLogEvents), typeof(ModuleLogEvents) }.SelectMany(events => events.Assembly.GetTypes())
            .SelectMany(type => type.GetMethods(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic))
            .SelectMany(method => method.GetCustomAttributes<LoggerMessageAttribute>())
            .Append(new LoggerMessageAttribute(ForwardedLogEvents.AkkaMessage.Id, LogLevel.None, "The message of Akka.NET.") { EventName = "AkkaMessage" })
            .OrderBy(declared => declared.EventId).ThenBy(declared => declared.Message, StringComparer.Ordinal)
            .Select(declared => new[]
            {
                $"`{declared.EventName}`", $"{declared.EventId}", declared.Level == LogLevel.None ? "varies" : $"{declared.Level}",
                declared.Message.ReplaceLineEndings(" "),
            });
        Check("log-events", Markdown.Table(["Event", "Id", "Level", "Message template"], rows));
    }

    private static void Check(string page, string generated)
    {
        var file = Path.Combine(Repository.Root, "docs", "reference", $"{page}.md");
        var text = File.ReadAllText(file);
        var expected = $"{text.Split(Marker)[0]}{Marker}\n\n{generated}\n";
        if (Environment.GetEnvironmentVariable("ANALYTICS_UPDATE_DOCS") == "1") File.WriteAllText(file, text = expected);
        text.Split('\n').ShouldBe(expected.Split('\n'), $"Run this test with ANALYTICS_UPDATE_DOCS=1 to update docs/reference/{page}.md.");
    }

    private static IEnumerable<Command> Runnable(Command parent) =>
        parent.Subcommands.Where(command => !command.Hidden).SelectMany(command => command.Action is null ? Runnable(command) : Runnable(command).Prepend(command));

    private static string NameOf(Command command) => string.Join(' ', HelpText.Names(command));

    private static string FirstSentence(Command command) => $"{command.Description!.Split(". ")[0].TrimEnd('.')}.";

    private static string OptionName((string Name, string Description) entry) => entry.Name.Split(' ')[0];

    private static string Table(string subject, IEnumerable<(string Name, string Description)> entries) =>
        Markdown.Table([subject, "Description"], entries.Select(entry => new[] { $"`{entry.Name}`", entry.Description }));

    // The page's introduction describes the connection options.
    private static IEnumerable<(string Name, string Description)> OwnEntries(Command command) => HelpText.Entries(command)
        .Where(entry => !command.Options.Any(option => NodeClient.IsAccess(option) && option.Name == OptionName(entry)));

    private static string Section(Command command, List<(string Name, string Description)> shared)
    {
        List<string> parts = [$"## {NameOf(command)}", Markdown.Escape(command.Description!)];
        if (command.Arguments.Count > 0) parts.Add($"```text\n{HelpText.Usage(command)}\n```");
        var entries = OwnEntries(command).ToLookup(shared.Contains);
        if (entries.Contains(false)) parts.Add(Table("Argument or option", entries[false]));
        var others = entries[true].Select(entry => $"`{OptionName(entry)}`").ToList();
        if (command.Options.Any(NodeClient.IsAccess)) others.Add("the [connection options](#connection-options)");
        var lines = others.Chunk(5).Select(line => string.Join(", ", line));
        if (others.Count > 0) parts.Add($"[Shared options](#shared-options): {string.Join(",\n", lines)}.");
        var more = command.Options.Select(option => option.Action).OfType<HelpWithExamples>().Select(help => help.Text);
        parts.AddRange(more.SelectMany(text => text.Split("\n\n", StringSplitOptions.RemoveEmptyEntries))
            .Select(part => part.Contains("\n  ", StringComparison.Ordinal) ? $"```text\n{part.TrimEnd()}\n```" : Markdown.Escape(part.TrimEnd())));
        return string.Join("\n\n", parts);
    }

    private static object? SampleOf(Type type) =>
        type.IsByRef ? SampleOf(type.GetElementType()!)
        : type == typeof(string) ? "text"
        : type == typeof(TopicPartition) ? new TopicPartition("text", 0)
        : type == typeof(DataQuality)
            ? new DataQuality { AvailableTopics = [], MissingTopics = [], FailedTopics = [], TotalTopics = 1, AgeSeconds = [], Overwritten = [] }
        : type.IsPrimitive ? Convert.ChangeType(1, type, null)
        : type.IsValueType ? RuntimeHelpers.GetUninitializedObject(type)
        : null;

    [GeneratedRegex("Lost|Dispose|Started")]
    private static partial Regex Removal();

    [GeneratedRegex(@"# HELP (?<name>\S+) (?<help>.*)\n# TYPE \S+ (?<type>\w+)\n(?<samples>[^#]*)")]
    private static partial Regex Family();

    [GeneratedRegex(@"(\w+)=""")]
    private static partial Regex Label();
}
