using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Grids;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Forecasts;

/// <summary>
/// Holds the forecasts of one module for one station until the values that they predict are final, and scores them. Periods are identified
/// by their number on the grid's axis. A forecast's origin is the newest period of its input.
/// </summary>
/// <remarks>Invariants: Each forecast value is scored at most once, because it leaves the ledger in the step that adds it to the scores.
/// The scores do not depend on how long a call takes: the ledger keeps the actual values that the result of a pending call will
/// need.</remarks>
internal sealed class ForecastLedger
{
    /// <summary>
    /// The approximate limit of the forecast values that wait in a ledger, and the limit of the actual values that wait for a result.
    /// </summary>
    public const int ValuesMax = 16_384;

    private readonly ForecastConfiguration forecast;
    private ForecastLedgerState state;

    /// <param name="saved">The bytes of <see cref="Save"/>. They are ignored if they belong to another declaration.</param>
    public ForecastLedger(ForecastConfiguration forecast, byte[]? saved = null)
    {
        this.forecast = forecast;
        var stored = saved is null ? null : ForecastLedgerState.Parser.ParseFrom(saved);
        state = stored?.Declaration == forecast.Hash ? stored : new ForecastLedgerState { Declaration = forecast.Hash };
        // The row of another declaration must be replaced or deleted. Otherwise it would outlive the station.
        IsDirty = stored is not null && !ReferenceEquals(stored, state);
        Totals = state.Totals is { } totals ? VersionScores.From(totals) : null;
        state.Totals = null;
    }

    /// <summary>The scores of the module version that made the latest forecast; null before the first forecast.</summary>
    public VersionScores? Totals { get; private set; }

    /// <summary>True if the ledger has changed since the last <see cref="Save"/>.</summary>
    public bool IsDirty { get; private set; }

    /// <summary>True if actual values have not been used yet, or wait for the result of a pending call.</summary>
    public bool HasActuals => state.ActualPeriods is [var oldest, ..] && oldest < FinalUntil - BaselinePeriods;

    // The first period that is not final.
    private long FinalUntil => state.Newest + 1 - forecast.ProvisionalPeriods;

    // How long a final value of sessions is kept for the baseline. Only a value that was not final at the forecast's origin is needed.
    private long BaselinePeriods => forecast.IsSessions
        ? Math.Min(MeasuredSeries.YesterdayLag(forecast.Horizon, forecast.PeriodMs), forecast.Horizon + forecast.ProvisionalPeriods)
        : 0;

    /// <summary>
    /// The least number of periods between the origins of two scored forecasts. It keeps the waiting values below the limit.
    /// </summary>
    public static long SpacingOf(int horizon, long provisionalPeriods = 1) =>
        (horizon * (horizon + 1) / 2 + horizon * (provisionalPeriods - 1) + ValuesMax - 1) / ValuesMax;

    public static long OriginOf(MeasuredSeries series) => LocalClock.Floor(series.NewestMs, series.PeriodMs) / series.PeriodMs;

    /// <summary>Takes the values that have become final from the station's current grid.</summary>
    public void Observe(MeasuredSeries current)
    {
        var newest = OriginOf(current);
        if (state.HasNewest && newest < state.Newest)
        {
            // A grid that was deleted may return with older periods. If they are far older, the ledger would wait for them too long.
            if (state.Newest - newest <= current.Count + forecast.Horizon) return;
            state = new ForecastLedgerState { Declaration = forecast.Hash };
        }

        if (!(state.HasFirstMeasuredMs && state.FirstMeasuredMs <= current.OldestMs) && current.FindOldestMeasured() is { } firstMs
            && (!state.HasFirstMeasuredMs || firstMs < state.FirstMeasuredMs))
        {
            state.FirstMeasuredMs = firstMs;
            IsDirty = true;
        }

        if (state.HasNewest && newest > state.Newest)
        {
            // No forecast reaches further than the horizon after the previous newest period, which may have left the window after a gap.
            var until = Math.Min(newest + 1 - forecast.ProvisionalPeriods, state.Newest + forecast.Horizon + 1);
            var known = current.Covering(PositionOf(FinalUntil), PositionOf(until));
            for (var period = FinalUntil; period < until; period++)
                AddActual(period,
                    period == state.Newest && PositionOf(period) < known.OldestMs ? state.NewestValue : known.At(PositionOf(period)));
        }

        var value = current.At(current.NewestMs);
        IsDirty |= !state.HasNewest || newest != state.Newest || !value.Equals(state.NewestValue);
        state.Newest = newest;
        state.NewestValue = value;

        long PositionOf(long period) => current.NewestMs - (newest - period) * current.PeriodMs;
    }

    /// <summary>
    /// Restarts the totals if the version is new. The forecasts of earlier versions are still scored, but not added to the totals.
    /// </summary>
    public void UseVersion(string version, long nowMs)
    {
        if (Totals?.Version == version) return;
        foreach (var pending in state.Forecasts) pending.OfEarlierVersion = true;
        Totals = new VersionScores(version, nowMs);
        IsDirty = true;
    }

    /// <summary>
    /// Adds a forecast, which replaces an earlier one with the same origin. Call <see cref="Score"/> with this origin first.
    /// </summary>
    /// <param name="basis">The forecast series in the call's input.</param>
    /// <param name="values">One value per period after the origin; NaN if the forecast has none.</param>
    /// <param name="means">The expected values. They are stored only if the declaration has <c>mean</c>.</param>
    public void Add(MeasuredSeries basis, ReadOnlySpan<double> values, ReadOnlySpan<double> means = default)
    {
        var origin = OriginOf(basis);
        var isWindowFull = state.HasFirstMeasuredMs && state.FirstMeasuredMs <= basis.OldestMs;
        if (!isWindowFull || origin > state.Newest || (state.HasScoredOrigin && origin <= state.ScoredOrigin)) return;
        if (state.Baselines.Count > 0 && origin < state.BaselinesFrom) return;
        if (state.Forecasts is [.., var last])
        {
            if (last.Origin == origin) state.Forecasts.RemoveAt(state.Forecasts.Count - 1);
            else if (origin - last.Origin < SpacingOf(forecast.Horizon, forecast.ProvisionalPeriods)) return;
        }

        IsDirty = true;
        while (values is [.., double.NaN]) values = values[..^1];
        if (values.IsEmpty) return;
        DropBaselinesBefore(state.Forecasts is [var oldest, ..] ? Math.Min(origin, oldest.Origin + oldest.Done) : origin);
        Span<byte> packed = stackalloc byte[values.Length * PackedForecast.PeriodBytesMax];
        var length = 0;
        for (var lead = 1; lead <= values.Length; lead++)
        {
            var baseline = basis.Yesterday(basis.NewestMs + lead * basis.PeriodMs);
            var index = (int)(origin + lead - state.BaselinesFrom);
            while (state.Baselines.Count <= index) state.Baselines.Add(baseline);
            length += PackedForecast.Write(packed[length..], values[lead - 1], state.Baselines[index].Equals(baseline) ? null : baseline);
            if (forecast.Mean is not null) length += PackedForecast.Write(packed[length..], means[lead - 1], null);
        }

        state.Forecasts.Add(new PendingForecastState { Origin = origin, Values = ByteString.CopyFrom(packed[..length]) });
    }

    /// <summary>Scores the forecast values whose periods are final.</summary>
    /// <param name="pendingOrigin">The origin of the module's oldest pending call, or <see cref="long.MaxValue"/>. The result of that call
    /// will replace a forecast with the same origin, and will need the actual values after it.</param>
    /// <returns>The new scores of the current version, and those of earlier versions.</returns>
    public (ForecastScores Current, ForecastScores Earlier) Score(long pendingOrigin)
    {
        var current = default(ForecastScores);
        var earlier = default(ForecastScores);
        for (var index = 0; index < state.Forecasts.Count && state.Forecasts[index] is var pending
            && pending.Origin < pendingOrigin; index++)
        {
            if (pending.OfEarlierVersion) earlier += ScoreFinalPeriods(pending);
            else current += ScoreFinalPeriods(pending);
            if (pending.Values.IsEmpty) state.Forecasts.RemoveAt(index--);
        }

        var scoredThrough = Math.Min(pendingOrigin, FinalUntil - 1);
        while (state.ActualPeriods is [var oldest, ..] && oldest <= scoredThrough - BaselinePeriods)
        {
            state.ActualPeriods.RemoveAt(0);
            state.ActualValues.RemoveAt(0);
            IsDirty = true;
        }

        if (current.All.Count > 0) Totals = Totals! with { Scores = Totals.Scores + current };
        return (current, earlier);
    }

    /// <summary>Deletes all forecasts and scores.</summary>
    public void Clear()
    {
        if (state.HasNewest)
        {
            state = new ForecastLedgerState { Declaration = forecast.Hash };
            Totals = null;
            IsDirty = true;
        }
    }

    /// <summary>Returns the state for a checkpoint, or null if the ledger is empty.</summary>
    public byte[]? Save()
    {
        IsDirty = false;
        if (!state.HasNewest) return null;
        state.Totals = Totals?.ToState();
        var saved = state.ToByteArray();
        state.Totals = null;
        return saved;
    }

    private ForecastScores ScoreFinalPeriods(PendingForecastState pending)
    {
        var scores = default(ForecastScores);
        var position = 0;
        for (var period = pending.Origin + pending.Done + 1; period < FinalUntil
            && position < pending.Values.Length; period++, pending.Done++)
        {
            var (value, baseline) = PackedForecast.Read(pending.Values.Span, ref position);
            var mean = forecast.Mean is null ? value : PackedForecast.Read(pending.Values.Span, ref position).Value;
            if (double.IsNaN(value) || FindActual(period) is not { } actual) continue;
            var yesterday = baseline ?? state.Baselines[(int)(period - state.BaselinesFrom)];
            if (forecast.IsSessions && !double.IsNaN(yesterday))
                yesterday = FindActual(period - MeasuredSeries.YesterdayLag(period - pending.Origin, forecast.PeriodMs)) ?? yesterday;
            scores += ForecastScores.Of(value, yesterday, actual, mean);
        }

        if (position == 0) return scores;
        pending.Values = UnsafeByteOperations.UnsafeWrap(pending.Values.Memory[position..]);
        state.ScoredOrigin = state.HasScoredOrigin ? Math.Max(state.ScoredOrigin, pending.Origin) : pending.Origin;
        IsDirty = true;
        return scores;
    }

    private void AddActual(long period, double value)
    {
        // A period becomes final a second time if "lateness" was increased.
        if (state.ActualPeriods is [.., var newest] && period <= newest) return;
        if (double.IsNaN(value) || state.ActualPeriods.Count >= ValuesMax + BaselinePeriods) return;
        state.ActualPeriods.Add(period);
        state.ActualValues.Add(value);
    }

    private double? FindActual(long period)
    {
        for (var (low, high) = (0, state.ActualPeriods.Count - 1); low <= high;)
        {
            var middle = (low + high) / 2;
            if (state.ActualPeriods[middle] == period) return state.ActualValues[middle];
            (low, high) = state.ActualPeriods[middle] < period ? (middle + 1, high) : (low, middle - 1);
        }

        return null;
    }

    private void DropBaselinesBefore(long period)
    {
        if (state.Forecasts.Count == 0 || period - state.BaselinesFrom >= state.Baselines.Count) state.Baselines.Clear();
        for (; state.Baselines.Count > 0 && state.BaselinesFrom < period; state.BaselinesFrom++) state.Baselines.RemoveAt(0);
        if (state.Baselines.Count == 0) state.BaselinesFrom = period;
    }
}
