using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Cli.Topics;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Reporting;
using Analytics.Actors.Tool.Reporting.Fleet;
using Analytics.Actors.Tool.Reporting.Statuses;
using Analytics.Actors.Tool.Suggest;
using Analytics.Actors.Tool.Suggest.Sessions;
using Analytics.Actors.Tool.Topics;
using static System.FormattableString;

namespace Analytics.Actors.Tool.Cli.Offline;

/// <summary>The options of <c>report</c> that select its records and say how they are read.</summary>
internal sealed class ReportSource
{
    private readonly Option<string[]> records = new("--records")
    {
        Description = "Read this file instead of Kafka: an OCPP log, a table of frames, sessions or statuses, or JSON records. "
            + "Use - for standard input. Several files, or a folder of logs, are merged by time.",
        HelpName = "FILE",
        AllowMultipleArgumentsPerToken = true,
    };
    private readonly Option<bool> sample = new("--sample") { Description = "Read the synthetic OCPP log that ships with the program." };
    private readonly Option<string?> topic = new("--topic")
    {
        Description = $"Topic of the OCPP messages. [default: the topic of the pipeline's OCPP views, else {ReportViews.DefaultTopic}]",
        HelpName = "TOPIC",
    };
    private readonly Option<string?> pipeline = new("--pipeline")
    {
        Description = "Pipeline file whose OCPP views say how to read the messages. [default: the node's pipeline for Kafka, else detected]",
        HelpName = "FILE",
    };
    private readonly Option<TimeSpan?> offlineAfter = new("--offline-after")
    {
        Description = "Silence after which a charger is offline, such as 15min. [default: two heartbeat intervals plus a margin]",
        HelpName = "TIME",
        CustomParser = argument => CommandRoot.Duration(argument),
    };
    private readonly Option<double?> uptimeTarget = new("--target")
    {
        Description = "Adjusted uptime that each connector should reach, in percent. [default: 99 if the pipeline has the rule uk, else 97]",
        HelpName = "PERCENT",
        CustomParser = ParseTarget,
    };
    private readonly Option<string?> cost = new("--cost")
    {
        Description = "Column with the cost of a session, or none. The report adds it up to the revenue. [default: detected]",
        HelpName = "COLUMN",
    };
    private readonly Option<string?> encoding = CommandRoot.EncodingOption();
    private readonly TimeRangeOptions times = new("Report what happened");
    private readonly FleetTableOptions fleetOptions = new();
    private readonly SessionOptions columns = new();
    private readonly StatusOptions statuses = new();
    private readonly KafkaTargetOptions kafka;

    public ReportSource(Command command)
    {
        Option[] options = [records, sample, times.Since, times.Until, .. fleetOptions.All, uptimeTarget, offlineAfter, topic, pipeline, encoding];
        foreach (var option in options) command.Add(option);
        columns.AddTo(command);
        command.Add(cost);
        statuses.AddTo(command);
        TableOptions.AddTo(command, "Time zone of the report's days and hours, and of a file's times unless the backend's results show it. "
            + "[default: the pipeline's timeZone, else detected, else UTC]");
        kafka = new KafkaTargetOptions(command);
    }

    private static long NowMs => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Returns the paths of the input files.</summary>
    public IEnumerable<string> Files(ParseResult parse) =>
        Entries(parse).Select(entry => RecordInput.Split(entry).Path).Concat(fleetOptions.Files(parse));

    /// <summary>Opens the records, and builds the report.</summary>
    /// <param name="tables">Receives each session and each attempt of the report.</param>
    /// <param name="notes">Receives sentences that say how the input is read, also if reading fails.</param>
    public async Task<FleetReport> ReadAsync(ParseResult parse, ReportCsv? tables, List<string> notes, CancellationToken cancellation)
    {
        // An invalid option must fail before a long file is read.
        RangeOf(parse, TableOptions.ReadZone(parse) ?? LocalClock.Utc, NowMs);
        var request = new Request(parse, tables, notes, fleetOptions.Read(parse, cancellation), cancellation);
        if (Entries(parse) is [_, ..] files) return ReadFiles(request, files);
        if (parse.GetValue(times.Since) is null)
        {
            throw new BadArgumentsException(
                "Pass --records FILE to read a file, or --since TIME to read from Kafka, such as --since 30d. To see an example, pass --sample.");
        }

        if (parse.GetValue(encoding) is not null)
            throw new BadArgumentsException("--encoding applies only to a file. Remove it, or add --records FILE.");
        if (NamesColumns(parse) || statuses.AreGiven(parse))
            throw new BadArgumentsException("The options that name columns apply only to a file. Add --records FILE.");
        return await ReadKafkaAsync(request).ConfigureAwait(false);
    }

    private static double? ParseTarget(ArgumentResult argument)
    {
        var text = argument.Tokens[0].Value;
        // A value up to 1 is probably a fraction.
        if (decimal.TryParse(text.TrimEnd('%'), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var percent)
            && percent is > 1 and <= 100)
            return (double)(percent / 100);
        argument.AddError($"--target {text}: The value must be a percentage above 1 and up to 100, such as 97 or 99.5.");
        return null;
    }

    private bool NamesPipeline(ParseResult parse) => parse.GetValue(pipeline) is not null || parse.GetValue<string?>("--config") is not null;

    private bool NamesColumns(ParseResult parse) => columns.Read(parse).AreSessions || parse.GetValue(cost) is not null;

    private string[] Entries(ParseResult parse) => (parse.GetValue(sample), parse.GetValue(records) ?? []) switch
    {
        (false, var given) => given,
        (true, []) => [SampleFiles.Log],
        _ => throw new BadArgumentsException("--sample cannot be combined with --records. Remove one of them."),
    };

    private FleetReport ReadFiles(Request request, string[] files)
    {
        var (parse, cancellation) = (request.Parse, request.Cancellation);
        var settings = TableOptions.Read(
            parse, parse.GetValue(encoding), RecordInput.Split(files[0]).Topic ?? parse.GetValue(topic),
            cancellation) with { SortsByTime = true };
        string[] paths = [.. RecordInput.Expand(files, settings).Select(file => file.Path)];
        using var first = InputFile.Open(paths[0], settings.Encoding);
        if (statuses.Find(parse, columns.Read(parse), parse.GetValue(cost), first, settings) is { } layout)
            return TableWarnings.Collect(settings, collecting => ReadStatuses(request, layout, first, collecting, paths[1..]));
        var views = NamesColumns(parse) ? null
            : !NamesPipeline(parse) ? FileRecognition.Recognize(first, settings)
            : ReportViews.Of(kafka.LocalFiles(parse).Pipeline, settings.Topic) ?? throw NoViews(settings.Topic);
        if (views is null)
            return TableWarnings.Collect(settings, collecting => ReadSessions(request, first, collecting, paths[1..]));
        var reading = views.Pipeline(settings.TimeZone ?? views.Zone?.Zone ?? LocalClock.Utc, null);
        // The declarations of the user's pipeline are not part of the report's pipeline, so the files get the name of the topic itself.
        using var input = RecordInput.Open(reading, paths, settings with { Topic = views.Topic }, first);

        var warnings = new DataWarnings();
        foreach (var log in input.Logs.Where(log => log.Skipped > 0))
            warnings.Add(
                "skipped-lines", () => Invariant($"Lines without an OCPP frame were skipped: {input.Logs.Sum(each => each.Skipped):N0}."));
        foreach (var (kind, text) in input.Notes.SelectMany(notes => notes.Warnings)) warnings.Add(kind, () => text);

        var zone = ZoneOf(parse, views.Zone ?? PipelineZone.OfLogs(input.Zones, input.Logs));
        var range = RangeOf(parse, zone.Zone, NowMs);
        var configured = views.Pipeline(zone.Zone, OfflineAfterMs(parse));
        var past = new PastRecords(configured, new CodeOptions(), input.Lines) { File = input.Name, IsFromFiles = true, Progress = input.Progress };
        Describe(request, views, zone, configured);
        var fleet = request.Fleet(views, zone);
        var reportInput = new ReportInput(input.Name ?? "The input", past, zone.Zone, range.SinceMs, warnings)
        {
            UntilMs = range.UntilMs, Lookup = fleet.Lookup, Chargers = fleet.Chargers,
        };
        if (input.HasUntimedMessages) reportInput = UntimedMessages.Restrict(reportInput);
        var report = Complete(request, ReportCollector.Run(reportInput, request.Tables, settings.Error, cancellation), fleet);
        // The reader of a log has already printed its notes.
        return report with { Assumptions = [.. input.Notes.SelectMany(notes => notes.Lines), .. report.Assumptions] };
    }

    private FleetReport ReadStatuses(Request request, StatusLayout layout, InputFile first, FileSettings settings, string[] others)
    {
        var views = NamesPipeline(request.Parse) ? ReportViews.Of(kafka.LocalFiles(request.Parse).Pipeline, null) : null;
        var warnings = new DataWarnings();
        using var rows = new StatusRows(layout, settings, warnings);
        rows.Add(first, others);
        var zone = ZoneOf(request.Parse, views?.Zone ?? layout.Zone ?? rows.Zone);
        var range = RangeOf(request.Parse, zone.Zone, NowMs);
        var fleet = request.Fleet(views, zone);
        var report = new StatusReport(layout, zone.Zone, range.SinceMs, range.UntilMs, fleet.Chargers, warnings)
            .Read(rows, settings, NowMs, request.Notes);
        request.Notes.Add(ZoneNote(zone));
        return Complete(request, report, fleet);
    }

    // All files are read with the columns of the first file, so that their stations agree.
    private FleetReport ReadSessions(Request request, InputFile first, FileSettings settings, string[] others)
    {
        var parse = request.Parse;
        if (parse.GetValue(uptimeTarget) is not null)
            throw new BadArgumentsException($"--target does not apply to {first.Name}, because a table of sessions shows no uptime. Remove it.");
        var format = first.Format(settings.Separator);
        if (format == FileFormat.OcppLog)
            throw new BadArgumentsException($"{first.Name} is an OCPP log. Remove the options that name columns.");
        using var rows = new SessionFile(first, format, settings);
        var found = rows.Find(columns.Read(parse), null, settings.Error) ?? throw FileRecognition.NotRecognized(first, settings.Topic);
        if (found.Layout.AreIntervals && found.Layout.Rows.Count > 2 && !columns.Read(parse).AreSessions)
            throw FileRecognition.NotRecognized(first, settings.Topic);
        var zone = ZoneOf(parse, found.Zone);
        request.Notes.AddRange(found.Layout.Describe());
        var costs = SessionCosts.Find(found.Layout, parse.GetValue(cost));
        request.Notes.Add($"  --cost     {costs?.Column.Label ?? SessionChoices.None}");
        request.Notes.Add(ZoneNote(zone));
        var fleet = request.Fleet(null, zone);
        var report = new SessionReport(found.Layout, zone.Zone, found.Layout.RowZone ?? zone.Zone, costs);
        report.Add(rows, settings.Cancellation);
        foreach (var path in others)
        {
            using var file = InputFile.Open(path, settings.Encoding);
            using var more = new SessionFile(file, file.Format(settings.Separator), settings);
            report.Add(more, settings.Cancellation);
        }

        var range = RangeOf(parse, zone.Zone, NowMs);
        return Complete(request, report.Finish(range.SinceMs, range.UntilMs, settings.Warnings ?? [], request.Tables), fleet);
    }

    private async Task<FleetReport> ReadKafkaAsync(Request request)
    {
        var (parse, cancellation) = (request.Parse, request.Cancellation);
        var error = parse.InvocationConfiguration.Error;
        var nowMs = NowMs;
        var named = parse.GetValue(topic);
        using var target = await kafka.FindAsync(parse, "analytics-report", cancellation).ConfigureAwait(false);
        var views = ReportViews.Of(target.Pipeline, named);
        if (views is null && parse.GetValue(pipeline) is not null) throw NoViews(named);
        views ??= await RecognizeAsync(target, named, error, cancellation).ConfigureAwait(false);
        var zone = ZoneOf(parse, views.Zone);
        var range = RangeOf(parse, zone.Zone, nowMs);
        var configured = views.Pipeline(zone.Zone, OfflineAfterMs(parse));
        var source = new KafkaRecordSource(target, nowMs, error);
        var (past, keptFromMs) = await source.OpenTopicAsync(configured, views.Topic, range.UntilMs + ReportCollector.LookAheadMs, cancellation)
            .ConfigureAwait(false);
        var fleet = request.Fleet(views, zone);
        if (fleet.Lookup is { } lookup)
        {
            foreach (var line in await source.ReadEntriesAsync(lookup.Pipeline, lookup.Topic, cancellation).ConfigureAwait(false))
                lookup.Add(line);
        }

        var warnings = new DataWarnings();
        foreach (var warning in source.Warnings) warnings.Add("compacted", () => warning);
        if (keptFromMs is { } keptMs && keptMs > range.SinceMs)
            warnings.Add("retention",
                () => $"Retention has removed records from before {RecordTimestamp.Format(keptMs)}. Earlier figures are incomplete.");
        Describe(request, views, zone, configured);
        var input = new ReportInput($"The topic {views.Topic}", past, zone.Zone, range.SinceMs, warnings)
        {
            UntilMs = range.UntilMs, ExpectedUntilMs = Math.Min(range.UntilMs ?? nowMs, nowMs), Chargers = fleet.Chargers,
        };
        return Complete(request, ReportCollector.Run(input, request.Tables, error, cancellation), fleet);
    }

    private static string ZoneNote(PipelineZone zone) => $"Days and hours are in {zone.Zone.Text}, {zone.Origin}.";

    // Energy is known per minute.
    private TimeRange RangeOf(ParseResult parse, LocalClock zone, long nowMs)
    {
        var range = times.Read(parse, zone, nowMs);
        return new TimeRange(range.SinceMs - range.SinceMs % Milliseconds.MinuteMs, range.UntilMs - range.UntilMs % Milliseconds.MinuteMs);
    }

    private FleetReport Complete(Request request, FleetReport report, ReportFleet fleet)
    {
        request.Notes.AddRange(fleet.Describe(report.HasStatuses));
        return fleet.AddTo(report with { GivenTarget = request.Parse.GetValue(uptimeTarget), Assumptions = request.Notes });
    }

    private static async Task<ReportViews> RecognizeAsync(
        KafkaTarget target, string? named, TextWriter error, CancellationToken cancellation)
    {
        var name = named ?? ReportViews.DefaultTopic;
        List<string> found;
        try
        {
            var latest = await RecordsCommand.ReadAsync(
                target, name, FileRecognition.SampleSize, null, record => record, error, cancellation)
                .ConfigureAwait(false);
            found = [.. latest.Select(record => record.Line)];
        }
        catch (BadArgumentsException missing) when (named is null)
        {
            throw new BadArgumentsException($"{missing.Message} Pass the topic of your OCPP messages with --topic.");
        }

        using var lines = new MemoryStream(Encoding.UTF8.GetBytes(string.Join('\n', found)));
        return ReportViews.Recognize(name, new RecordedLines(name).Read(lines)) ?? throw new BadArgumentsException(found.Count == 0
            ? $"The topic {name} is empty. Pass the topic of your OCPP messages with --topic."
            : $"The latest records of the topic {name} are not OCPP messages. Pass another --topic, or --pipeline FILE with an OCPP view that reads them.");
    }

    private long? OfflineAfterMs(ParseResult parse) => (long?)parse.GetValue(offlineAfter)?.TotalMilliseconds;

    private static PipelineZone ZoneOf(ParseResult parse, PipelineZone? found) => TableOptions.ReadZone(parse) is { } given
        ? new PipelineZone(given, "as --time-zone specifies")
        : found ?? new PipelineZone(LocalClock.Utc, "because the input shows no local time zone. Pass --time-zone to use another zone");

    private static void Describe(Request request, ReportViews views, PipelineZone zone, PipelineConfiguration configured)
    {
        var silence = configured.Topics.Values.Max(view => view.OfflineAfterMs) is { } limitMs
            ? $"A charger is offline after a silence of more than {DurationText.Of(limitMs)}."
            : "A charger is offline after two missed heartbeats, or after two days if it shows no heartbeat interval. Pass --offline-after to set a time.";
        request.Notes.AddRange([.. views.Evidence, ZoneNote(zone), silence]);
    }

    private static BadArgumentsException NoViews(string? topic) => new(
        $"The pipeline has no OCPP view{(topic is null ? "" : $" of {topic}")}. Remove --pipeline and --config to detect the format, or declare a view.");

    private sealed record Request(
        ParseResult Parse, ReportCsv? Tables, List<string> Notes, Func<ReportViews?, PipelineZone, ReportFleet> FleetOf,
        CancellationToken Cancellation)
    {
        /// <param name="views">Null for a table of sessions.</param>
        public ReportFleet Fleet(ReportViews? views, PipelineZone zone)
        {
            var fleet = FleetOf(views, zone);
            Tables?.CurrentIdOf = fleet.Chargers.CurrentIdOf;
            return fleet;
        }
    }
}
