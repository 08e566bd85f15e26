using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Engine.Batches;

/// <summary>
/// The members of a batch. Those that a record has announced come first, in announcement order. They are structs in one array, because an open batch
/// survives garbage collections, whose cost grows with the number of objects.
/// </summary>
internal struct BatchMembers
{
    // Up to this size, a linear search costs less than a dictionary.
    private const int UnindexedMax = 8;

    private BatchMember[]? members;
    private Dictionary<string, int>? indexes;
    private int expectedCount;

    public int Count { get; private set; }

    /// <summary>The number of members with an outstanding outcome.</summary>
    public int Awaited { get; private set; }

    /// <summary>The number of members with an outstanding outcome, or with an outcome whose manifest has not arrived.</summary>
    public int Unsettled { get; private set; }

    public readonly Span<BatchMember> All => members.AsSpan(0, Count);

    /// <summary>The announced members.</summary>
    public readonly ArraySegment<BatchMember> Expected => new(members ?? [], 0, expectedCount);

    /// <summary>Returns the station's position in <see cref="All"/>, or -1.</summary>
    public readonly int IndexOf(string station)
    {
        if (indexes is not null) return indexes.TryGetValue(station, out var known) ? known : -1;
        for (var index = 0; index < Count; index++)
            if (members![index].Station == station) return index;
        return -1;
    }

    public void Reserve(int capacity)
    {
        if (capacity <= members?.Length) return;
        Array.Resize(ref members, capacity);
        if (capacity <= UnindexedMax) return;
        if (indexes is null) BuildIndex();
        else indexes.EnsureCapacity(capacity);
    }

    /// <summary>Returns the station's member, and adds one if the station has none.</summary>
    public ref BatchMember Include(string station)
    {
        var index = Add(station);
        return ref members![index];
    }

    /// <summary>Returns the station's member after making it one of the <see cref="Expected"/>.</summary>
    public ref BatchMember Expect(string station)
    {
        var index = Add(station);
        if (index < expectedCount) return ref members![index];
        if (index > expectedCount)
        {
            (members![index], members[expectedCount]) = (members[expectedCount], members[index]);
            indexes?[members[index].Station] = index;
            indexes?[station] = expectedCount;
        }

        expectedCount++;
        return ref members![expectedCount - 1];
    }

    /// <summary>Sets the numbers of a member's announcements and outcomes.</summary>
    public void SetCounts(ref BatchMember member, int announced, int reported)
    {
        Invariant.Require(announced >= 0 && reported >= 0);
        Tally(member, -1);
        member.Announced = announced;
        member.Reported = reported;
        Tally(member, 1);
        CheckCounts();
    }

    /// <summary>Keeps only the expected members that match.</summary>
    public void Keep(Predicate<BatchMember> matches)
    {
        var kept = 0;
        for (var index = 0; index < Count; index++)
        {
            var member = members![index];
            var isKept = index < expectedCount && matches(member);
            if (!isKept)
            {
                Tally(member, -1);
                continue;
            }

            members[kept] = member;
            kept++;
        }

        members = kept == 0 ? null : members![..kept];
        indexes = null;
        Count = kept;
        expectedCount = kept;
        if (kept > UnindexedMax) BuildIndex();
        CheckCounts();
    }

    // Returns the station's position, which is new if the station has none.
    private int Add(string station)
    {
        if (IndexOf(station) is >= 0 and var known) return known;
        if (Count == (members?.Length ?? 0)) Reserve(Math.Max(1, 2 * Count));
        members![Count] = new BatchMember(station);
        indexes?.Add(station, Count);
        Count++;
        return Count - 1;
    }

    private readonly void CheckCounts()
    {
        Invariant.Require(Awaited >= 0);
        Invariant.Require(Awaited <= Unsettled);
        Invariant.Require(Unsettled <= Count);
    }

    private void Tally(in BatchMember member, int step)
    {
        if (member.IsAwaited) Awaited += step;
        if (member.Announced != member.Reported) Unsettled += step;
    }

    private void BuildIndex()
    {
        indexes = new Dictionary<string, int>(members!.Length, StringComparer.Ordinal);
        for (var index = 0; index < Count; index++) indexes.Add(members[index].Station, index);
    }
}

/// <summary>A station in a batch, and its outcome.</summary>
internal struct BatchMember(string station)
{
    private long forecastStartMs;
    private bool isForecast;
    private byte outcome;

    public readonly string Station => station;

    /// <summary>The number of records that announced the station. An event-time window may have several.</summary>
    public int Announced { get; set; }

    /// <summary>The number of outcomes received. Each announcement receives one.</summary>
    public int Reported { get; set; }

    public Outcome Outcome { readonly get => (Outcome)outcome; set => outcome = (byte)value; }

    public ReadOnlyMemory<byte> Result { get; set; }

    /// <summary>For a result, the version of the module that computed it. For another outcome, its reason. Empty if it is unknown.</summary>
    public string Detail { get; set; } = "";

    /// <summary>The start of the first period of the forecast in <see cref="Result"/>, in Unix milliseconds; null if there is none.</summary>
    public long? ForecastStartMs
    {
        readonly get => isForecast ? forecastStartMs : null;
        set => (isForecast, forecastStartMs) = (value is not null, value ?? 0);
    }

    /// <summary>True if the member holds a result that no upload has reported.</summary>
    public readonly bool HasResult => Outcome == Outcome.Result && !IsUploaded;

    /// <summary>True if an upload has reported the outcome.</summary>
    public bool IsUploaded { get; set; }

    /// <summary>True if the station has stored the result in its own window of the output topic.</summary>
    public bool IsKept { get; set; }

    /// <summary>True if <see cref="BatchRows"/> has listed the member for its next delta row.</summary>
    public bool IsChanged { get; set; }

    /// <summary>True if an announcement has no outcome yet.</summary>
    public readonly bool IsAwaited => Announced > Reported;

    /// <summary>Returns true if this outcome takes the place of the member's. A result replaces any outcome, and only a result replaces a result.</summary>
    public readonly bool IsReplacedBy(Outcome next) => next == Outcome.Result || Rank(next) > Rank(Outcome);

    public void Replace(BatchOutcome next, in StationOutcome own)
    {
        var isResult = next.Outcome == Outcome.Result;
        Outcome = next.Outcome;
        Result = isResult ? own.Result : default;
        Detail = isResult ? next.Version : next.Reason;
        IsUploaded = false;
        IsKept = next.Kept;
        ForecastStartMs = next.HasForecastStartMs ? next.ForecastStartMs : null;
    }

    public void MarkUploaded()
    {
        IsUploaded = true;
        Result = default;
        Detail = "";
    }

    private static int Rank(Outcome outcome) => outcome switch
    {
        Outcome.Result => 3,
        Outcome.Error => 2,
        Outcome.Nothing => 1,
        _ => 0,
    };
}
