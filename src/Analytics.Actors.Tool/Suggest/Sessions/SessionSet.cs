using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>The sessions of tables, in which a repeated session counts once, as it does in a suggested pipeline.</summary>
internal sealed class SessionSet(SessionLayout layout)
{
    private readonly Dictionary<(TableSession Session, UInt128 Row), TableSession> byIdentity = [];
    private readonly HashSet<TableSession> withoutIds = [];
    private readonly RowTally repeated = new();
    private readonly RowTally similar = new();
    private readonly StationSpellings spellings = new();

    public IEnumerable<TableSession> Sessions => byIdentity.Values;

    public SortedDictionary<SessionFault, RowTally> Faults { get; } = [];

    /// <summary>The warnings about repeats and station ids, with their kinds.</summary>
    public IEnumerable<(string Kind, string Text)> Warnings
    {
        get
        {
            if (repeated.Count > 0)
            {
                var effect = layout.Id is null ? "They equal another row in all columns, and do not count."
                    : $"Only the version of each {layout.Id.Label} that ends last counts.";
                yield return ("repeated-session", $"Rows that repeat a session: {repeated}. {effect}");
            }

            if (similar.Count > 0)
            {
                var effect = $"They count, because {(layout.Id is null ? "another column" : $"their {layout.Id.Label}")} differs. "
                    + "If they are repeats, as in overlapping exports with row numbers, remove that column from the files.";
                yield return ("similar-session", $"Rows with the station, connector, times and energy of another row: {similar}. {effect}");
            }

            if (spellings.Warning is { } alike) yield return (StationSpellings.Kind, alike);
        }
    }

    /// <summary>Counts the fault of a row, if it has one. Returns true if the row is usable.</summary>
    public bool Check(TableSession session, Func<string> place)
    {
        if (session.Fault is not SessionFault.None and var fault)
        {
            Faults.TryAdd(fault, new RowTally());
            Faults[fault].Add(session.Kwh, place);
        }

        return session.IsUsable;
    }

    /// <param name="row">The hash of all columns of the row.</param>
    /// <param name="place">Returns the place of the row, such as "in line 3".</param>
    public void Add(TableSession session, UInt128 row, Func<string> place)
    {
        spellings.Add(session.Station!, place);
        if (layout.Id is null) session = session with { Id = null };
        var identity = session.Id is null
            ? (session, row)
            : (new TableSession(session.Station, session.Gun, session.Id, session.StartMs, null, null, null), UInt128.Zero);
        if (byIdentity.TryAdd(identity, session))
        {
            if (session.Kwh > 0 && !withoutIds.Add(session with { Id = null, Cost = null })) similar.Add(session.Kwh, place);
            return;
        }

        var known = byIdentity[identity];
        var isNewer = session.PlausibleChargedMs >= known.PlausibleChargedMs;
        repeated.Add((isNewer ? known : session).Kwh, place);
        if (isNewer) byIdentity[identity] = session;
    }
}
