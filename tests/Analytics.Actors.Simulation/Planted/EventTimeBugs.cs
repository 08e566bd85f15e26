using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Google.Protobuf;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that make event-time windows lose entries, trigger twice or close too early.</summary>
internal static class EventTimeBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        InWindows("window-over-not-stored", "windows: one that was called for never opens again", state => state.ClearOverUntilMs()),
        InWindows("gathered-entries-not-stored", "windows: entries wait for the end of theirs whoever owns the station", state => state.Spans.Clear()),
        InSpans("last-entry-not-stored", "windows: the module gets exactly the entries", span => Change(span, entries =>
        {
            if (entries.Count > 1) entries.RemoveAt(entries.Count - 1);
        })),
        InSpans("correction-not-stored", "windows: what comes late is corrected whoever owns the station", span => span.CorrectionDueMs = 0),
        InSpans("revision-not-stored", "windows: a corrected result has the next revision", span => span.Revision = 0),
        InSpans("corrected-with-late-entries-alone", "windows: the module is called again with all entries", span => Change(span, entries =>
        {
            if (span.OverMs > 0 && span.CorrectionDueMs == 0) entries.Clear();
        })),
        InRows("window-of-call-not-stored", "windows: a result says which one it is of", EntityKind.Station, row => row.Edit(StationState.Parser, state =>
        {
            foreach (var trigger in state.Triggers) trigger.SpanRevision = 0;
        })),
        InModules("lateness-not-waited-for", "windows: what comes within the lateness is in time", span => span with { LatenessMs = 0 }),
        () => new("silence-without-reading", "windows: a station is silent where it has sent nothing, not where nobody has read it") { SeesNoEnds = true },
        InModules("late-entries-not-corrected", "windows: what comes late is corrected where that is asked for", span => span with { CorrectionMs = null }),
        InModules("window-too-long", "windows: they have the length that is asked for", span => span with { LengthMs = span.LengthMs * 2 }),
    ];

    private static Func<PlantedBug> InWindows(string name, string breaks, Action<SpansState> change) =>
        InRows(name, breaks, EntityKind.Window, row => !row.Key.Contains('@', StringComparison.Ordinal) ? row : row.Edit(WindowState.Parser, state =>
    {
        if (state.Spans is not null) change(state.Spans);
    }));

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
