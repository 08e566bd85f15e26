using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Kafka;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Logging;
using Analytics.Actors.Tests.Tidy;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tests.Node.Logging;

/// <summary>Operators filter and alert on the names of log events, so ids and names are unique and stable, and every JSON line carries its name.</summary>
public partial class LogEventTests
{
    // Add new events here. Never change an entry. Move the entry of a removed event to Retired.
    private const string Released = """
        1=BatchOpened 2=BatchAnswer 3=BatchTimedOut 4=GlobalCached 5=GlobalApplied 6=RecordsFetched 7=CallFailed 8=DeadLetter 9=RecordMissing
        10=AnswerLate 11=ShardReleased 12=SourcePositioned 13=PartitionStopped 14=Gap 15=LoopFailed 16=NewPartition 20=BatchRevised 21=BatchForgotten
        22=OutputTakenBack 24=DeadLetterClosed 25=StationSteered 26=RecordMisplaced 27=HandlerFailed 28=HandlerFinished
        30=ConfigurationTakenOver 31=ConfigurationApplied 32=ShardTakenOver
        33=ShardFenced 34=EntriesNoticed 40=ModuleLoaded 41=ModuleOutput 42=ModuleRaised 43=RecordStoppedNode 44=ShardFailed 50=MemoryReturned
        51=RuntimeSettings 60=Warming 61=WarmingFinished 62=SourceSilent 63=SourceResumed
        64=RecordsOutOfOrder 65=ResultsNotAwaited 66=InputStalled 67=TableAfterHistory 100=NodeStarted
        101=NodeLeaving 102=NodeStopped 103=NodeWaits 104=NodeWarning 105=LoopHangs 106=StoreUpgraded 107=Reshard 108=TelemetryNotSent 109=CommitsLost 110=EmbeddedNodeFailed
        200=DeadLettersOrdered 201=TopicFound 300=ModuleWithoutCode 301=ModuleReloaded 302=ModuleNotDeclared 303=ModuleSuspended
        304=ModuleResumed 305=CallsLost 306=ModuleRolledBack 400=EffectiveConfiguration
        401=ConfigurationDiffers 403=LargeRecords 404=PipelineReloaded 405=PipelineNotReloaded 500=NodeJoining
        501=JoinWaitsForStore 502=MemberRemoved 503=MembershipFailed 504=NodeWithoutStore 505=NodeDown 506=NodeDismissed 507=NodeVanished
        508=StrangerRefused 509=HeartbeatFailed 510=HeartbeatNotStored 511=LeaveNotStored 512=ClocksDiffer 513=MemberEnded 514=PeerUnreachable 515=ClockStepped
        516=MemberUnreachable 600=HttpStarted 601=GrpcNotStarted 602=TokensWithoutTls
        603=AccessRefused 604=JwtKeysUnavailable 605=PeerRefused 606=Steered 607=RequestFailed 700=KafkaClientMessage 701=AkkaMessage
        800=HistoryFeedStarted 801=HistoryFailed 802=HistoryRecovered 803=HistoryRepositioned 804=HistoryRecordSkipped
        900=NotificationSent 901=NotificationFailed 902=UploadDivided 1000=ClientWarning
        """;

    private const string Retired = "402=SettingsWithoutEffect "
        + "520=RelayConnected 521=RelayInterrupted 522=RelayMismatch 523=RelayDataInvalid 524=RelayMessageTooLarge 525=RelayFailed";

    // Each template of these events is a method of its own, with the same id and name.
    private static readonly string[] EventsWithSeveralTemplates =
        ["ModuleLoaded", "ModuleOutput", "NodeWaits", "PipelineNotReloaded", "PipelineReloaded", "StoreUpgraded"];

    private static readonly List<(MethodInfo Method, LoggerMessageAttribute Event)> Declarations =
    [
        .. new[] { typeof(NodeLogEvents), typeof(ModuleLogEvents) }.SelectMany(events => events.Assembly.GetTypes())
            .SelectMany(type => type.GetMethods(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic))
            .SelectMany(method => method.GetCustomAttributes<LoggerMessageAttribute>().Select(declared => (method, declared))),
    ];

    // A list of tuples, because EventId compares only the number.
    private static readonly List<(int Id, string? Name)> Events =
    [
        .. Declarations.Select(declaration => (declaration.Event.EventId, declaration.Event.EventName))
            .Append((ForwardedLogEvents.AkkaMessage.Id, ForwardedLogEvents.AkkaMessage.Name)).Distinct(),
    ];

    [Fact]
    public void Ids_and_names_are_unique()
    {
        Events.ShouldAllBe(declared => declared.Id > 0 && !string.IsNullOrEmpty(declared.Name));
        Events.Select(declared => declared.Id).ShouldBeUnique();
        Events.Select(declared => declared.Name).ShouldBeUnique();
        Declarations.Select(declaration => declaration.Event.Message).ShouldBeUnique();
        Declarations.CountBy(declaration => declaration.Event.EventName!).Where(name => name.Value > 1).Select(name => name.Key)
            .ShouldBe(EventsWithSeveralTemplates, ignoreOrder: true);
    }

    [Fact]
    public void Released_events_keep_their_ids_and_names() =>
        Events.OrderBy(declared => declared.Id).Select(declared => $"{declared.Id}={declared.Name}")
            .ShouldBe(Released.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries));

    [Fact]
    public void Ids_and_names_of_removed_events_are_not_reused() =>
        Events.SelectMany(declared => new[] { $"{declared.Id}", declared.Name }).Intersect(Retired.Split(' ', '=')).ShouldBeEmpty();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Every_event_writes_its_name_to_the_json_field(bool isEmbedded)
    {
        foreach (var (method, declared) in Declarations)
        {
            var line = JsonLine(logging =>
            {
                var logger = (isEmbedded ? new ApplicationLogging(logging) : logging).CreateLogger("Analytics.Actors.Node");
                method.Invoke(null, [logger, .. method.GetParameters().Skip(1).Select(parameter => SampleOf(parameter.ParameterType))]);
            });
            ((string?)line["event"]).ShouldBe(declared.EventName, method.Name);
            ((string)line["message"]!).ShouldNotContain("{", customMessage: method.Name);
        }
    }

    [Fact]
    public void A_Kafka_client_entry_keeps_its_level_and_text()
    {
        foreach (var (level, name) in Enum.GetValues<ClientLogLevel>().Zip(["DEBUG", "INFO", "WARNING", "ERROR"]))
        {
            var line = JsonLine(logging => logging.CreateLogger("Analytics.Actors.Kafka").ForwardKafkaEntry(new ClientLogEntry(level, "admin", "FAIL: {down}")));
            ((string?)line["event"], (string?)line["level"], (string?)line["message"]).ShouldBe(("KafkaClientMessage", name, "admin: FAIL: {down}"));
        }
    }

    [Theory]
    [InlineData("Akka.Actor.ActorSystem", null, "AkkaMessage")]
    [InlineData("Akka.Actor.ActorSystem", "OwnName", "OwnName")]
    [InlineData("Application.Extension", null, null)]
    public void Only_unnamed_Akka_entries_become_AkkaMessage(string category, string? given, string? expected)
    {
        var line = JsonLine(logging => new AkkaLoggerFactory(logging).CreateLogger(category).LogWarning(new EventId(0, given), "Node {Node} is down", "a"));
        ((string?)line["event"], (string?)line["message"]).ShouldBe((expected, "Node a is down"));
    }

    [Fact]
    public void Events_that_the_manual_mentions_exist()
    {
        var mentioned = Repository.Files("docs", "*.md").Append(Path.Combine(Repository.Root, "README.md")).Append(Path.Combine(Repository.Root, "CHANGELOG.md"))
            .Where(file => Path.GetFileName(file) is not ("architecture.md" or "testing.md"))
            .SelectMany(File.ReadLines).Where(line => AboutLogs().IsMatch(line))
            .SelectMany(line => QuotedName().Matches(line).Select(match => match.Groups[1].Value)).ToHashSet();
        ((string[])["NodeWaits", "MemberRemoved", "NodeWithoutStore", "StoreUpgraded", "AkkaMessage"]).ShouldBeSubsetOf(mentioned);
        var retired = Retired.Split(' ').Select(entry => entry.Split('=')[1]);
        mentioned.Except(Events.Select(declared => declared.Name)).Except(retired).ShouldBeEmpty();
    }

    [Fact]
    public void Source_code_logs_only_through_declared_events()
    {
        // These loggers pass entries on to another logger.
        string[] decorators = ["ApplicationLogging.cs", "AkkaLoggerFactory.cs", "ModuleLoggers.cs"];
        var findings = Repository.Files("src", "*.cs").Where(file => !decorators.Contains(Path.GetFileName(file)))
            .SelectMany(file => File.ReadLines(file).Select((text, index) => (File: Repository.Relative(file), Number: index + 1, Text: text)))
            .Where(line => DirectCall().IsMatch(line.Text) || (line.Text.Contains("[LoggerMessage", StringComparison.Ordinal)
                && !line.File.StartsWith("src/Analytics.Actors.Node/LogEvents/", StringComparison.Ordinal)
                && line.File != "src/Analytics.Actors.Modules/Diagnostics/ModuleLogEvents.cs"));
        findings.Select(line => $"{line.File}:{line.Number}").ShouldBeEmpty("declare the event with [LoggerMessage] in src/Analytics.Actors.Node/LogEvents");
    }

    private static JsonNode JsonLine(Action<ILoggerFactory> write)
    {
        using var console = new StringWriter(CultureInfo.InvariantCulture);
        using (var logging = LoggingSetup.Create(new LogOptions { Level = LogLevel.Trace }, console, isTerminal: false)) write(logging);
        return JsonNode.Parse(console.ToString())!;
    }

    private static object? SampleOf(Type type) =>
        type == typeof(string) ? "text"
        : type == typeof(Exception) ? new InvalidOperationException("failure")
        : type == typeof(Rejection) ? new Rejection("no-id", "detail")
        : type.IsValueType ? RuntimeHelpers.GetUninitializedObject(type)
        : null;

    [GeneratedRegex(@"\.Log(Trace|Debug|Information|Warning|Error|Critical)\(|(?<!\bMathF?)\.Log(<.*>)?\((?!log, path\))|LoggerMessage\.Define")]
    private static partial Regex DirectCall();

    // The last alternatives match event names that the manual mentions without the word "log" in the same line.
    [GeneratedRegex(@"\blog\b|`(Node(Waits|Started)|\w+Message|Module(Output|Raised))`")]
    private static partial Regex AboutLogs();

    [GeneratedRegex("`((?:[A-Z][a-z]+){2,})`")]
    private static partial Regex QuotedName();
}
