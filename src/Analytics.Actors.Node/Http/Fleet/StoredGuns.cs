using System.Runtime.CompilerServices;
using System.Text;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>
/// Reads the guns from the stored rows of the views <c>availability</c> and <c>attempts</c>. The rows of a large fleet have millions of
/// intervals and daily counts, so the reader keeps only what the figures of a period need.
/// </summary>
/// <remarks>The loops skip tiered compilation, because the first request would otherwise run in unoptimized code.</remarks>
internal static class StoredGuns
{
    /// <summary>
    /// Returns the timelines from the period's start, or from the start of the current outage if that is earlier. Apart from the current
    /// interval, each run of available and occupied time becomes one interval <c>up</c>.
    /// </summary>
    public static List<GunAvailability> ReadTimelines(byte[] row, FleetPeriod period)
    {
        List<GunAvailability> guns = [];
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
    private static GunAvailability ReadTimeline(ReadOnlySpan<byte> message, long fromMs)
    {
        var gun = new GunAvailability();
        List<(long StartMs, Availability State, bool IsOnline)> past = [];
        ReadOnlySpan<byte> current = default;
        var hasCurrent = false;
        var last = (StartMs: 0L, State: Availability.Unknown, IsOnline: false);
        for (var fields = new ProtobufFieldReader(message); fields.MoveNext();)
        {
            if (fields.Field == GunAvailability.GunFieldNumber) gun.Gun = Encoding.UTF8.GetString(fields.Bytes);
            if (fields.Field == GunAvailability.ChargerFieldNumber) gun.Charger = Encoding.UTF8.GetString(fields.Bytes);
            if (fields.Field != GunAvailability.IntervalsFieldNumber) continue;
            if (hasCurrent && (past.Count == 0 || past[^1].State != last.State || past[^1].IsOnline != last.IsOnline)) past.Add(last);
            current = fields.Bytes;
            hasCurrent = true;
            last = ReadInterval(current);
            if (last.StartMs <= fromMs && Outage.IsEndedBy(last.State, last.IsOnline)) past.Clear();
        }

        foreach (var (startMs, state, isOnline) in past)
            gun.Intervals.Add(new GunInterval { StartMs = startMs, State = state, IsOnline = isOnline });
        if (hasCurrent) gun.Intervals.Add(GunInterval.Parser.ParseFrom(current));
        return gun;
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
    private static void ReadDays(ReadOnlySpan<byte> packed, int skippedDays, ICollection<int> counts)
    {
        // A byte below 128 ends a varint.
        var start = 0;
        while (skippedDays > 0 && start < packed.Length)
            if (packed[start++] < 0x80) skippedDays--;
        for (var days = new ProtobufFieldReader(packed[start..]); !days.IsAtEnd;) counts.Add((int)days.ReadVarint());
    }
}
