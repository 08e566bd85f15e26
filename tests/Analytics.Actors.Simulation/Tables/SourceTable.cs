namespace Analytics.Actors.Simulation;

/// <summary>A row of <see cref="SourceTable"/>.</summary>
/// <param name="Minute">The minutes after <see cref="SourceTable.FirstMs"/>. No two rows have the same.</param>
internal sealed record SourceRow(int Id, string Station, int Connector, int Minute, decimal? Kw, string Note);

/// <summary>An insert, an update or a delete. A truncation has neither row.</summary>
internal sealed record SourceChange(SourceRow? Before, SourceRow? After);

/// <summary>A database table that changes at random.</summary>
internal sealed class SourceTable(Random random, long firstMs, int stationCount = 3)
{
    private const int RowsMax = 14, Minutes = 50;

    private readonly HashSet<int> usedMinutes = [];
    private int lastId;

    public long FirstMs => firstMs;

    /// <summary>The rows in the order in which they came to their stations.</summary>
    public List<SourceRow> Rows { get; } = [];

    /// <summary>False if each station has at most one row, because the station is the primary key.</summary>
    public bool HasSeveralRows { get; init; } = true;

    public bool Truncates { get; init; } = true;

    /// <summary>False if no update moves a row to another station.</summary>
    public bool MovesRows { get; init; } = true;

    public SourceChange Next()
    {
        var choice = random.Next(100);
        if (choice < 3 && Truncates)
        {
            Rows.Clear();
            return new SourceChange(null, null);
        }

        var station = $"S{random.Next(stationCount)}";
        var mayInsert = Rows.Count < RowsMax && (HasSeveralRows || Rows.TrueForAll(row => row.Station != station));
        if (Rows.Count == 0 || (choice < 45 && mayInsert))
        {
            Rows.Add(new SourceRow(++lastId, station, random.Next(1, 4), FreeMinute(), Kw(), $"note {lastId}"));
            return new SourceChange(null, Rows[^1]);
        }

        var index = random.Next(Rows.Count);
        var before = Rows[index];
        if (choice >= 78)
        {
            Rows.RemoveAt(index);
            return new SourceChange(before, null);
        }

        Rows[index] = random.Next(5) switch
        {
            0 when HasSeveralRows && MovesRows => before with { Station = station },
            1 => before with { Connector = random.Next(1, 4) },
            2 => before with { Note = $"note {random.Next(1_000)}" },
            _ => before with { Kw = Kw() },
        };
        var after = Rows[index];
        if (after.Station != before.Station)
        {
            Rows.RemoveAt(index);
            Rows.Add(after);
        }

        return new SourceChange(before, after);
    }

    private decimal? Kw() => random.Next(8) == 0 ? null : random.Next(1, 9_000) / 100m;

    private int FreeMinute()
    {
        usedMinutes.IntersectWith(Rows.Select(row => row.Minute));
        var minute = random.Next(Minutes);
        while (!usedMinutes.Add(minute)) minute = random.Next(Minutes);
        return minute;
    }
}
