using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Google.Protobuf.Collections;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>
/// Reads the guns from the stored rows of the views <c>availability</c> and <c>attempts</c>. The rows of a large fleet have millions of
/// intervals and daily counts, so the reader keeps only what the figures of a period need.
/// </summary>
/// <remarks>
/// <para>For the 10,000 chargers of <c>FleetYearBenchmark</c>, the generated parser alone takes 0.7 s of CPU time and allocates 770 MB, whatever the
/// period is. This reader takes 0.17 s and 63 MB for 30 days. For a year it takes 0.4 s and 760 MB, which includes the compact timelines.</para>
/// <para>The loops skip tiered compilation, because the first request would otherwise run in unoptimized code.</para>
/// </remarks>
internal static class StoredGuns
{
    [ThreadStatic]
    private static List<TimelineInterval>? pastIntervals;

    /// <summary>
    /// Returns the timelines from the period's start, or from the start of the current outage if that is earlier. Apart from the current
    /// interval, each run of available and occupied time becomes one interval <c>up</c>.
    /// </summary>
    public static List<CompactTimeline> ReadTimelines(byte[] row, FleetPeriod period)
    {
        List<CompactTimeline> guns = [];
        for (var fields = StateOf(row, WindowState.AvailabilityFieldNumber); fields.MoveNext();)
            if (fields.Field == AvailabilityState.GunsFieldNumber) guns.Add(ReadTimeline(fields.Bytes, period.FromMs));
        return guns;
    }

    /// <summary>Returns the counts from the period's first day.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static List<GunAttempts> ReadAttempts(byte[] row, FleetPeriod period)
    {
        List<GunAttempts> guns = [];
        for (var fields = StateOf(row, WindowState.AttemptsFieldNumber); fields.MoveNext();)
            if (fields.Field == AttemptsState.GunsFieldNumber) guns.Add(ReadCounts(fields.Bytes, period.FirstDay));
        return guns;
    }

    // A row of another window type remains from an earlier configuration, and has no guns.
    private static ProtobufFieldReader StateOf(byte[] row, int kind)
    {
        var window = new ProtobufFieldReader(row);
        return window.MoveNext() && window.Field == kind ? new ProtobufFieldReader(window.Bytes) : default;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static CompactTimeline ReadTimeline(ReadOnlySpan<byte> message, long fromMs)
    {
        var (gun, charger) = ("", "");
        var past = pastIntervals ??= [];
        past.Clear();
        ReadOnlySpan<byte> current = default;
        var hasCurrent = false;
        var last = (StartMs: 0L, State: Availability.Unknown, IsOnline: false);
        for (var fields = new ProtobufFieldReader(message); fields.MoveNext();)
        {
            if (fields.Field == GunAvailability.GunFieldNumber) gun = Encoding.UTF8.GetString(fields.Bytes);
            if (fields.Field == GunAvailability.ChargerFieldNumber) charger = Encoding.UTF8.GetString(fields.Bytes);
            if (fields.Field != GunAvailability.IntervalsFieldNumber) continue;
            if (hasCurrent && (past.Count == 0 || past[^1].Kind != last.State || past[^1].IsOnline != last.IsOnline))
                past.Add(new TimelineInterval(last.StartMs, last.State, [], last.IsOnline));
            current = fields.Bytes;
            hasCurrent = true;
            last = ReadInterval(current);
            if (last.StartMs <= fromMs && Outage.IsEndedBy(last.State, last.IsOnline)) past.Clear();
        }

        return hasCurrent
            ? TimelineOf(gun, charger, CollectionsMarshal.AsSpan(past), GunInterval.Parser.ParseFrom(current))
            : new(gun, charger, [], []);
    }

    private static CompactTimeline TimelineOf(string gun, string charger, ReadOnlySpan<TimelineInterval> past, GunInterval current)
    {
        List<GunInterval> latest = [current];
        for (var index = past.Length - 1; index >= 0 && !Outage.IsEndedBy(latest[^1].State, latest[^1].IsOnline); index--)
            latest.Add(new GunInterval { StartMs = past[index].StartMs, State = past[index].Kind, IsOnline = past[index].IsOnline });
        latest.Reverse();
        return new CompactTimeline(gun, charger, [.. past, new TimelineInterval(current.StartMs, current.State, current.ErrorCodes, current.IsOnline)], latest);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static (long StartMs, Availability State, bool IsOnline) ReadInterval(ReadOnlySpan<byte> message)
    {
        var startMs = 0L;
        var state = Availability.Unknown;
        var isOnline = false;
        for (var fields = new ProtobufFieldReader(message); fields.MoveNext();)
        {
            if (fields.Field == GunInterval.StartMsFieldNumber) startMs = fields.Number;
            else if (fields.Field == GunInterval.StateFieldNumber) state = (Availability)fields.Number;
            else if (fields.Field == GunInterval.IsOnlineFieldNumber) isOnline = fields.Number != 0;
        }

        return (startMs, state is Availability.Available or Availability.Occupied ? Availability.Up : state, isOnline);
    }

    // Protobuf writes the fields in the order of their numbers, so the first day precedes the counts.
    private static GunAttempts ReadCounts(ReadOnlySpan<byte> message, int fromDay)
    {
        var gun = new GunAttempts();
        for (var fields = new ProtobufFieldReader(message); fields.MoveNext();)
        {
            if (fields.Field == GunAttempts.GunFieldNumber) gun.Gun = Encoding.UTF8.GetString(fields.Bytes);
            else if (fields.Field == GunAttempts.ChargerFieldNumber) gun.Charger = Encoding.UTF8.GetString(fields.Bytes);
            else if (fields.Field == GunAttempts.FirstDayFieldNumber) gun.FirstDay = (int)fields.Number;
            else if (fields.Field == GunAttempts.AttemptsFieldNumber) ReadDays(fields.Bytes, fromDay - gun.FirstDay, gun.Attempts);
            else if (fields.Field == GunAttempts.FailedFieldNumber) ReadDays(fields.Bytes, fromDay - gun.FirstDay, gun.Failed);
        }

        gun.FirstDay = Math.Max(gun.FirstDay, fromDay);
        return gun;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void ReadDays(ReadOnlySpan<byte> packed, int skippedDays, RepeatedField<int> counts)
    {
        // A byte below 128 ends a varint.
        var start = 0;
        while (skippedDays > 0 && start < packed.Length)
            if (packed[start++] < 0x80) skippedDays--;
        counts.Capacity = counts.Count + packed.Length - start;
        for (var days = new ProtobufFieldReader(packed[start..]); !days.IsAtEnd;) counts.Add((int)days.ReadVarint());
    }
}
