using System.Globalization;
using System.Threading.Channels;
using Analytics.Actors.Tool.Terminal;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace Analytics.Actors.Tool.Demo;

/// <summary>
/// Displays a running demo as a self-refreshing table in a terminal, or otherwise as a line every five seconds. <see cref="Show"/> never blocks: a slow
/// or suspended terminal misses snapshots, but does not delay the demo.
/// </summary>
internal sealed class LiveTable
{
    private static readonly TimeSpan BetweenLines = TimeSpan.FromSeconds(5);

    private readonly IAnsiConsole console;

    // The channel holds only the newest snapshot.
    private readonly Channel<DemoSnapshot> snapshots = Channel.CreateBounded<DemoSnapshot>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest, SingleReader = true });

    /// <param name="console">Null selects the process's console.</param>
    public LiveTable(IAnsiConsole? console = null)
    {
        // The library's own detection would also switch the table off if only standard error is redirected.
        var interaction = Screen.IsLive && !Console.IsInputRedirected ? InteractionSupport.Yes : InteractionSupport.No;
        this.console = console ?? AnsiConsole.Create(new AnsiConsoleSettings { Interactive = interaction });
    }

    /// <summary>Publishes the newest snapshot without blocking.</summary>
    public void Show(DemoSnapshot snapshot) => snapshots.Writer.TryWrite(snapshot);

    /// <summary>Signals that no more snapshots follow. <see cref="RunAsync"/> draws the last one and ends.</summary>
    public void Complete() => snapshots.Writer.TryComplete();

    /// <summary>Draws until <see cref="Complete"/> or cancellation. It runs on another thread, because the console may block.</summary>
    public Task RunAsync(CancellationToken cancellation) => Task.Run(
        async () =>
        {
            try
            {
                if (console.Profile.Capabilities.Interactive && console.Profile.Out.IsTerminal) await DrawAsync(cancellation).ConfigureAwait(false);
                else await WriteLinesAsync(cancellation).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
            {
            }
            catch (IOException)
            {
                // The reader of the output has closed it. The demo and its report continue.
            }
        },
        CancellationToken.None);

    /// <summary>Renders a snapshot for a terminal of this height. The totals and the modules come first, followed by the busiest topics.</summary>
    public static IRenderable Table(DemoSnapshot snapshot, int height)
    {
        List<IRenderable> parts = [new Markup($"[bold]{Markup.Escape(Heading(snapshot))}[/]"), new Text(Totals(snapshot)),
            .. LatencyByTraffic(snapshot).Select(line => new Text(line)),
            .. snapshot.Ended.Select(node => new Markup($"[yellow]{Markup.Escape(node)}[/]")), new Text("")];
        parts.Add(Columns(["module", "calls", "calls/s", "results", "errors", "open", "uploads"], snapshot.Modules.Select(module => (string[])
            [Markup.Escape(module.Module), Count(module.Calls), Rate(module.CallsPerSecond), Count(module.Results), Problem(module.Errors),
                Count(module.BatchesOpen), Count(module.Uploads)])));

        // Four lines are reserved for the headings, the gap between the tables, the count of omitted topics and the cursor.
        var freeLines = height - parts.Count - snapshot.Modules.Count - 4;
        var busiest = snapshot.Topics.OrderByDescending(topic => topic.Records).ToList();
        if (freeLines <= 1) return new Rows(parts);
        var shown = busiest.Count <= freeLines + 1 ? busiest : busiest[..freeLines];
        parts.Add(new Text(""));
        parts.Add(Columns(["topic", "records", "records/s", "lag"],
            shown.Select(topic => (string[])[Markup.Escape(topic.Topic), Count(topic.Records), Rate(topic.RecordsPerSecond), Count(topic.Lag)])));
        if (shown.Count < busiest.Count) parts.Add(new Text($"and {busiest.Count - shown.Count} more topics"));
        return new Rows(parts);
    }

    private static Table Columns(string[] headings, IEnumerable<string[]> rows)
    {
        var table = new Table { Border = TableBorder.None };
        foreach (var heading in headings)
            table.AddColumn(
                new TableColumn(heading)
                {
                    NoWrap = true,
                    Padding = new Padding(0, 0, 2, 0),
                    Alignment = heading == headings[0] ? Justify.Left : Justify.Right,
                });
        foreach (var row in rows) table.AddRow(row);
        return table;
    }

    /// <summary>Renders a snapshot as one line. Problems appear only if there are any.</summary>
    public static string Line(DemoSnapshot snapshot)
    {
        string?[] parts =
        [
            $"{snapshot.Records} records", $"{snapshot.Uploads} uploads", $"{snapshot.DeadLetters} dead letters", $"lag {snapshot.Lag}",
            snapshot.Latency is { } latency ? $"p99 {latency.P99} ms" : null, snapshot.Errors > 0 ? $"{snapshot.Errors} errors" : null,
            snapshot.Faults > 0 ? $"{snapshot.Faults} faults" : null,
        ];
        return $"{(long)snapshot.Elapsed.TotalSeconds} s {snapshot.Phase}: {string.Join(", ", parts.OfType<string>())}";
    }

    private async Task DrawAsync(CancellationToken cancellation)
    {
        await console.Live(new Markup("starting")).AutoClear(false).Overflow(VerticalOverflow.Crop).StartAsync(async live =>
        {
            await foreach (var snapshot in snapshots.Reader.ReadAllAsync(cancellation).ConfigureAwait(false))
            {
                live.UpdateTarget(Table(snapshot, console.Profile.Height));
                live.Refresh();
            }
        }).ConfigureAwait(false);
    }

    private async Task WriteLinesAsync(CancellationToken cancellation)
    {
        DemoSnapshot? shown = null, last = null;
        var writer = console.Profile.Out.Writer;
        await foreach (var snapshot in snapshots.Reader.ReadAllAsync(cancellation).ConfigureAwait(false))
        {
            foreach (var ended in snapshot.Ended.Except(last?.Ended ?? [])) writer.WriteLine(ended);
            last = snapshot;
            // Use the demo's elapsed time, so that a slow reader does not get a burst of lines.
            if (shown is not null && snapshot.Elapsed - shown.Elapsed < BetweenLines && snapshot.Phase == shown.Phase) continue;
            writer.WriteLine(Line(snapshot));
            shown = snapshot;
        }

        if (last is not null && Line(last) != Line(shown!)) writer.WriteLine(Line(last));
    }

    private static string Heading(DemoSnapshot snapshot) => string.Create(
        CultureInfo.InvariantCulture,
        $"{snapshot.Phase}  {snapshot.Elapsed.TotalSeconds:0} of {snapshot.Duration.TotalSeconds:0} s  "
            + $" {snapshot.Nodes} {(snapshot.Nodes == 1 ? "node" : "nodes")}, {snapshot.Stations} stations");

    private static string Totals(DemoSnapshot snapshot) => string.Create(
        CultureInfo.InvariantCulture,
        $"{snapshot.RecordsPerSecond:0} records/s   {LatencyReport.Quantiles(snapshot.Latency)}   {snapshot.Uploads} "
            + $"uploads, {snapshot.DeadLetters} dead letters, {snapshot.Faults} faults");

    // Empty until the first latency has been measured. The OCPP demo measures none.
    private static string[] LatencyByTraffic(DemoSnapshot snapshot) => snapshot is { BetweenBursts: null, DuringBursts: null }
        ? []
        : [LatencyReport.Compare(snapshot.BetweenBursts, snapshot.DuringBursts)];

    private static string Count(long value) => value.ToString("N0", CultureInfo.InvariantCulture);

    private static string Rate(double value) => value.ToString("N0", CultureInfo.InvariantCulture);

    private static string Problem(long value) => value == 0 ? "0" : $"[yellow]{Count(value)}[/]";
}
