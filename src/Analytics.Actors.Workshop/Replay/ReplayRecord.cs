using System.Globalization;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>One record of a replay, as it is produced to its source topic.</summary>
/// <param name="Key">The station ID in UTF-8 if the record concerns one station. Null if it names several stations or none.</param>
/// <param name="TimestampMs">The event time in Unix milliseconds. It is never earlier than that of the previous record.</param>
/// <param name="Value">UTF-8 JSON.</param>
internal sealed record ReplayRecord(string Topic, byte[]? Key, long TimestampMs, byte[] Value);

/// <summary>Selects the data and the time range of a replay.</summary>
internal sealed record ReplayOptions
{
    /// <summary>The hours between two pushes of the grid, counted from midnight: 1 for every hour, 24 for each midnight.</summary>
    public int HoursBetweenPushes { get; init; } = 1;

    /// <summary>The Melbourne stations to replay. Null selects <see cref="MelbourneStations.Usable"/>.</summary>
    public IReadOnlyList<string>? Stations { get; init; }

    /// <summary>
    /// The start of the replay in the files' wall-clock time. <see cref="To"/> is the exclusive end. The first push includes any rows before the start.
    /// </summary>
    public DateTime From { get; init; } = DateTime.MinValue;
    public DateTime To { get; init; } = DateTime.MaxValue;

    /// <summary>The pipeline's <c>timeZone</c>. It converts the files' wall-clock times to timestamps, so that both agree.</summary>
    public LocalClock TimeZone { get; init; } = LocalClock.Of(TimeSpan.FromHours(8));

    /// <summary>
    /// The number of weeks by which all times in payloads and timestamps are shifted. Without a shift, old measurements would exceed their TTL immediately.
    /// Whole weeks preserve the weekdays, and holidays move with their days.
    /// </summary>
    public int ShiftWeeks { get; init; }

    public bool Melbourne { get; init; } = true;

    /// <summary>Whether to replay the sessions of a DC fast-charging station, 2022-04 to 2023-07, as charging orders.</summary>
    public bool Epfl { get; init; }

    /// <summary>Whether to replay the sessions of 27 level-2 stations, 2018 to 2021, as charging orders.</summary>
    public bool Boulder { get; init; }

    /// <summary>The maximum record size. Only a record with a single station's rows may exceed it.</summary>
    public int RecordBytesMax { get; init; } = 200_000;

    /// <summary>Formats a file's wall-clock time for a record, including the shift.</summary>
    internal string Text(DateTime time) =>
        time.AddDays(7 * ShiftWeeks).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);

    internal string Text(DateOnly date) => date.AddDays(7 * ShiftWeeks).ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);

    internal long TimestampMs(DateTime time) =>
        TimeZone.ToUtcMs((time.AddDays(7 * ShiftWeeks).Ticks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMillisecond);
}
