using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Google.Protobuf;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that make event-time windows lose entries, trigger twice or close too early.</summary>
internal static class EventTimeBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        InWindows("window-over-not-stored", "complete-windows: a closed window never opens again", state => state.ClearOverUntilMs()),
        InWindows("gathered-entries-not-stored", "complete-windows: the entries of an open window survive a takeover",
            state => state.Spans.Clear()),
        InSpans("last-entry-not-stored", "complete-windows: a call receives all entries of its window", span => Change(span, entries =>
        {
            if (entries.Count > 1) entries.RemoveAt(entries.Count - 1);
        })),
        InSpans("correction-not-stored", "complete-windows: a pending correction survives a takeover", span => span.CorrectionDueMs = 0)
            .Favoring(_ => Faults.None with { RebalanceEveryMs = 500 }, scenario => scenario with { Nodes = 3, Records = 150 }),
        InSpans("revision-not-stored", "complete-windows: a corrected result has the next revision", span => span.Revision = 0),
        InSpans("corrected-with-late-entries-alone", "complete-windows: a correction receives all entries of its window", span => Change(span, entries =>
        {
            if (span.OverMs > 0 && span.CorrectionDueMs == 0) entries.Clear();
        })),
        InRows("window-of-call-not-stored", "complete-windows: a result names the revision of its window",
            EntityKind.Station, row => row.Edit(StationState.Parser, state =>
        {
            foreach (var trigger in state.Triggers) trigger.SpanRevision = 0;
        })),
        InModules("lateness-not-waited-for", "complete-windows: an entry within the allowed lateness is not late",
            span => span with { LatenessMs = 0 }),
        () => new("silence-without-reading", "complete-windows: a station with unread records is not idle")
        {
            SeesNoEnds = true,
            FavorScenario = scenario => scenario with { Nodes = 2, Records = 150, CallsInFlight = 3 },
            FavorFaults = _ => Faults.None with { LogDownEveryMs = 3_000, RebalanceEveryMs = 1_000, LoseSilently = 0.6 },
        },
        InModules("late-entries-not-corrected", "complete-windows: a late entry causes a correction",
            span => span with { CorrectionMs = 0 }),
        InModules("window-too-long", "complete-windows: a window has the configured length",
            span => span with { LengthMs = span.LengthMs * 2 }),
    ];

    private static Func<PlantedBug> InWindows(string name, string breaks, Action<SpansState> change) =>
        InRows(name, breaks, EntityKind.Window, row => !row.Key.Contains('@', StringComparison.Ordinal) ? row
            : row.Key.Contains('#', StringComparison.Ordinal) ? row.Edit(SpansState.Parser, change)
            : row.Edit(WindowState.Parser, state => change(state.Spans ?? new SpansState())));

    private static Func<PlantedBug> InSpans(string name, string breaks, Action<SpanState> change) => InWindows(name, breaks, state =>
    {
        foreach (var span in state.Spans) change(span);
    });

    private static void Change(SpanState span, Action<IList<EntryState>> change)
    {
        var window = WindowState.Parser.ParseFrom(span.Window);
        if (window.Entries is null) return;
        change(window.Entries.Entries);
        span.Window = window.ToByteString();
    }

    // Creates a bug that gives the nodes' modules different event-time windows than the configuration declares.
    private static Func<PlantedBug> InModules(string name, string breaks, Func<SpanConfiguration, SpanConfiguration> change) =>
        () => new PlantedBug(name, breaks)
    {
        OnSettings = settings => settings with
        {
            Pipeline = settings.Pipeline with
            {
                Modules = settings.Pipeline.Modules.ToDictionary(module => module.Key,
                    module => module.Value.Span is { } span ? module.Value with { Span = change(span) } : module.Value),
                Spans = settings.Pipeline.Spans.ToDictionary(topic => topic.Key, topic => topic.Value with { Span = change(topic.Value.Span!) }),
            },
        },
    };
}
