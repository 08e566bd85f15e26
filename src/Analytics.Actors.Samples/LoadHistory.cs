using System.Buffers.Binary;
using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Samples;

/// <summary>The hourly load of a station for more days than its window holds. load_prediction keeps it in its private state.</summary>
/// <param name="Newest">The number of the newest hour, counted in local time from the year 1.</param>
/// <param name="Kw">One value per hour, oldest first. A missing value is NaN.</param>
/// <param name="DelayedKwh">The energy that later records added to known hours, multiplied by the age of those hours. It decays over
/// time.</param>
/// <param name="TotalKwh">All energy that records added. It decays in the same way.</param>
internal sealed record LoadHistory(long Newest, double[] Kw, double DelayedKwh = 0, double TotalKwh = 0)
{
    public const int HoursMax = AnalogDays.DaysMax * Day;

    private const int Day = 24, IncompleteHoursMax = 12;

    /// <summary>
    /// The number of newest hours whose load is probably still incomplete. A table reports a session only when it has ended, so a busy
    /// charger looks idle in those hours. The number is twice the mean delay with which energy has been reported.
    /// </summary>
    public int IncompleteHours =>
        TotalKwh > 0 && DelayedKwh / TotalKwh is var delay and > 0.05 ? (int)Math.Min(Math.Ceiling(2 * delay), IncompleteHoursMax) : 0;

    /// <summary>Adds an hourly grid to the stored history. The grid's values replace the stored values of the same hours.</summary>
    /// <param name="newest">The start of the grid's newest hour, or null if the grid's times are unknown. The stored history is then not
    /// used.</param>
    public static LoadHistory Of(StationGrid grid, DateTime? newest, ReadOnlyMemory<byte> state)
    {
        var window = ByLocalHour(grid, newest);
        var newestHour = HourOf(newest ?? default);
        var firstLoad = Array.FindIndex(window, kw => kw != 0 && !double.IsNaN(kw));
        if (newest is null || Read(state) is not { } stored || Math.Abs(newestHour - stored.Newest) >= stored.Kw.Length + HoursMax)
        {
            // "fill" supplies zeros for the time before a station's first record. If that record is 0 too, the history begins with the
            // newest zero.
            var start = firstLoad >= 0 ? firstLoad : Array.FindLastIndex(window, value => value == 0);
            return new LoadHistory(newestHour, window[(start >= Day ? start : 0)..]);
        }

        var storedHours = newestHour - stored.Newest + stored.Kw.Length;
        var count = Math.Min(HoursMax, Math.Max(Math.Max(storedHours, 1), firstLoad < 0 ? 0 : window.Length - firstLoad));
        var decay = Math.Exp(-Math.Max(0, newestHour - stored.Newest) / (double)HoursMax);
        var kw = new double[count];
        var delayed = stored.DelayedKwh * decay;
        var total = stored.TotalKwh * decay;
        for (var age = 0; age < count; age++)
        {
            var now = age < window.Length ? window[^(age + 1)] : double.NaN;
            var before = stored.At(newestHour - age);
            kw[^(age + 1)] = double.IsNaN(now) ? before : now;
            var added = (float)now - (double.IsNaN(before) ? 0 : before);
            if (!double.IsFinite(added) || age >= Day) continue;
            total += added;
            if (!double.IsNaN(before)) delayed += added * age;
        }

        return new LoadHistory(newestHour, kw, delayed, total);
    }

    /// <summary>Returns the private state. The values are 32-bit floats in Base64, because the state is written with every call.</summary>
    public ReadOnlyMemory<byte> ToState() => ModuleResult.Write(writer =>
    {
        var bytes = new byte[Kw.Length * sizeof(float)];
        for (var hour = 0; hour < Kw.Length; hour++)
            BinaryPrimitives.WriteSingleLittleEndian(bytes.AsSpan(hour * sizeof(float)), (float)Kw[hour]);
        writer.WriteNumber("newestHour", Newest);
        writer.WriteBase64String("hourlyKw", bytes);
        ResultWriting.WriteNumber(writer, "delayedKwh", DelayedKwh);
        ResultWriting.WriteNumber(writer, "totalKwh", TotalKwh);
    }).Json;

    // Returns null for an empty state, and for the state of other code that ran under the module's name.
    private static LoadHistory? Read(ReadOnlyMemory<byte> state)
    {
        if (state.IsEmpty) return null;
        using var document = JsonDocument.Parse(state);
        JsonElement Field(string name) => TolerantInput.Field(document.RootElement, name);
        if (TolerantInput.Number(Field("newestHour")) is not (>= 0 and <= int.MaxValue and var newest)) return null;
        if (Field("hourlyKw") is not { ValueKind: JsonValueKind.String } text || !text.TryGetBytesFromBase64(out var bytes)) return null;
        var kw = new double[bytes.Length / sizeof(float)];
        for (var hour = 0; hour < kw.Length; hour++)
            kw[hour] = BinaryPrimitives.ReadSingleLittleEndian(bytes.AsSpan(hour * sizeof(float))) is var value && float.IsFinite(value)
                ? value : double.NaN;
        return new LoadHistory(
            (long)newest, kw, TolerantInput.Number(Field("delayedKwh")) ?? 0, TolerantInput.Number(Field("totalKwh")) ?? 0);
    }

    // Drivers follow the clock, so the rows before a daylight saving time change move by an hour. The hour that the clock skips is missing.
    private static double[] ByLocalHour(StationGrid grid, DateTime? newest)
    {
        var rows = grid.AverageKw;
        var length = 0;
        Span<double> hours = stackalloc double[HoursMax];
        hours.Fill(double.NaN);
        for (var row = 0; row < rows.Length; row++)
        {
            var age = rows.Length - 1 - row;
            if (newest is { } time && HourOf(time) - HourOf(grid.Starts.Span[row]) is >= 0 and var local && Math.Abs(local - age) <= 1)
                age = (int)local;
            if (age < HoursMax)
            {
                hours[^(age + 1)] = rows[row];
                length = Math.Max(length, age + 1);
            }
        }

        return hours[^length..].ToArray();
    }

    private static long HourOf(DateTime time) => time.Ticks / TimeSpan.TicksPerHour;

    private double At(long hour) => hour <= Newest && Newest - hour < Kw.Length ? Kw[^(int)(Newest - hour + 1)] : double.NaN;
}
