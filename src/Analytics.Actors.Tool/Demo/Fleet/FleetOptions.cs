using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Demo.Fleet;

/// <summary>The size, record rate and misbehaviour of a simulated station fleet.</summary>
internal sealed record FleetOptions
{
    /// <summary>The start of the simulation in Unix milliseconds. The caller also supplies all later times.</summary>
    public required long StartMs { get; init; }
    public int Stations { get; init; } = 200;
    public int Seed { get; init; } = 1;

    /// <summary>Records per second after the initial burst. 0 means as many as the caller requests.</summary>
    public double RecordsPerSecond { get; init; } = 500;

    /// <summary>The time zone of the times that stations write without a zone.</summary>
    public LocalClock TimeZone { get; init; } = LocalClock.Of(TimeSpan.FromHours(8));

    /// <summary>One in this many stations is late. It starts late, and its timestamps lag and jump back.</summary>
    public int LateEvery { get; init; } = 16;

    /// <summary>One in this many stations never sends a record, and another stops sending while the demo runs.</summary>
    public int SilentEvery { get; init; } = 40;

    /// <summary>The interval between two invalid records.</summary>
    public long BadRecordEveryMs { get; init; } = 1_000;

    /// <summary>
    /// The interval at which a station pushes its 168 hours of history. Real platforms push hourly. The demo uses a shorter interval, so that a short run
    /// has several pushes.
    /// </summary>
    public long RealtimePushEveryMs { get; init; } = 60_000;

    /// <summary>The interval at which the calendar, the parameters and the tariffs are sent again.</summary>
    public long SlowTopicsEveryMs { get; init; } = 45_000;

    /// <summary>The maximum data rate of the initial burst.</summary>
    public long BurstBytesPerSecond { get; init; } = 12_000_000;

    /// <summary>The number of stations per record in a topic whose envelope is a list.</summary>
    public int StationsPerList { get; init; } = 16;

    /// <summary>The maximum size of a record of hourly history.</summary>
    public int RealtimeRecordBytesMax { get; init; } = 300_000;

    /// <summary>The hours of history in a push.</summary>
    public int HoursPerPush { get; init; } = 168;
}
