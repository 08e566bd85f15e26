using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Samples;
using Google.Protobuf;
using Google.Protobuf.Collections;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>
/// Divides the samples of a device between its stations by event time. When the device moves, a counter is divided at its newest plausible
/// reading, and all other series at the newest sample of the key. Each interval therefore counts at exactly one station, also if samples
/// arrive late.
/// </summary>
internal readonly struct SeriesRoutes(IList<SeriesRouteState> routes, TopicConfiguration topic, ItemOrigin origin, IDeviceOutput output)
{
    private const int RoutesMax = 1_000, StepsMax = 16;

    private readonly SampleLayout layout = SampleLayout.For(topic);

    /// <summary>Returns the route of a key, and adds it if it is new.</summary>
    public static SeriesRouteState RouteOf(IList<SeriesRouteState> routes, string topic, byte[] key)
    {
        if (routes.FirstOrDefault(route => route.Topic == topic && route.Key.Span.SequenceEqual(key)) is { } known) return known;
        if (routes.Count == RoutesMax) routes.RemoveAt(0);
        routes.Add(new SeriesRouteState { Topic = topic, Key = UnsafeByteOperations.UnsafeWrap(key) });
        return routes[^1];
    }

    /// <summary>Forwards an item of a sampled grid.</summary>
    /// <param name="station">The station that the lookup names for the item's record.</param>
    /// <param name="realTimeMs">See <see cref="GroupClock.RealTimeMs"/>.</param>
    public void Forward(string station, LocalClock clock, ReadOnlySpan<byte> item, long realTimeMs)
    {
        var found = JsonSlice.Buffer(stackalloc JsonSlice[32], layout.Locator.SlotCount);
        layout.Locator.TryLocate(item, found);
        var timeMs = layout.TimeSlot >= 0 && found[layout.TimeSlot].HasValue
            && EventTime.TryRead(found[layout.TimeSlot].Of(item), clock, out var ownMs)
            ? ownMs : origin.TimestampMs;
        // A time far in the future would tie all later samples to the present station.
        if (timeMs - Math.Max(origin.TimestampMs, realTimeMs) > 3_600_000) timeMs = origin.TimestampMs;

        var route = RouteOf(routes, topic.Name, KeyOf(item, found));
        if (route.Steps.Count == 0) route.Steps.Add(new RouteStepState { Station = station, UntilMs = timeMs });
        else if (timeMs > route.Steps[^1].UntilMs && route.Steps[^1].Station != station) Move(route, station);
        for (var index = route.Suspended.Count - 1; index >= 0; index--)
            if (timeMs >= route.Suspended[index].UntilMs) Resume(route, route.Suspended[index]);
        var sample = new CarriedItemState { Item = ByteString.CopyFrom(item), TimestampMs = origin.TimestampMs, TimeMs = timeMs };
        if (layout.TracksTransactions
            && CarriedReadings.NumberOf(found[layout.ColumnSlots[0]].Of(item), layout.Columns[0]) == SampleLayout.Withdrawn)
        {
            Withdraw(route, sample);
            return;
        }

        var isNewest = timeMs >= route.Steps[^1].UntilMs;
        if (isNewest)
        {
            route.NewestItem = sample.Item;
            route.NewestTimestampMs = origin.TimestampMs;
            route.Steps[^1].UntilMs = timeMs;
        }

        Deliver(route, sample, found);

        var phase = layout.TracksTransactions && found[layout.PhaseSlot].Of(item) is [var digit]
            ? (SamplePhase)(digit - '0') : SamplePhase.None;
        for (var column = 0; column < layout.Columns.Length; column++)
        {
            if (CarriedOf(route, column) is not { } carried) continue;
            var definition = layout.Columns[column];
            var slice = found[layout.ColumnSlots[column]];
            var value = slice.IsPresent ? slice.Of(item) : definition.Default;
            if (definition.Kind == SeriesKind.Counter) CarriedReadings.Add(carried, layout, column, sample, value, phase);
            else if (phase == SamplePhase.Stop && isNewest) carried.Newest = null;
            else if (definition.Kind == SeriesKind.State
                ? !value.IsEmpty && !JsonText.IsNull(value) : CarriedReadings.HasNumber(value, definition))
                AddLevel(carried, column, sample);
        }
    }

    /// <summary>Stops the states of a key at its station from this time on, because the device may never send another sample.</summary>
    public void Suspend(SeriesRouteState route, long timeMs)
    {
        var last = route.Steps[^1];
        if (!layout.HasState || route.Suspended.Any(step => step.Station == last.Station)) return;
        timeMs = Math.Max(timeMs, last.UntilMs + 1);
        Append(route.Suspended,
            new RouteStepState { Station = last.Station, FromMs = long.MinValue, UntilMs = timeMs, TimestampMs = timeMs });
        Send(last.Station, new Handover(HandoverKind.Suspend), At(new CarriedItemState { Item = route.NewestItem }, timeMs, [], timeMs));
    }

    // The columns of the sample may have gone to several stations.
    private void Withdraw(SeriesRouteState route, CarriedItemState sample)
    {
        var dividedMs = CarriedOf(route, 0)!.Steps.LastOrDefault()?.UntilMs;
        var first = route.Steps.FirstOrDefault(step => sample.TimeMs <= step.UntilMs) ?? route.Steps[^1];
        var stations = sample.TimeMs <= dividedMs
            ? [first.Station] : route.Steps.SkipWhile(step => !ReferenceEquals(step, first)).Select(step => step.Station);
        foreach (var station in stations.Distinct()) output.Forward(station, topic, sample.Item.Span, origin);
    }

    // If the device is back at the station that it left, its states continue without a gap.
    private void Resume(SeriesRouteState route, RouteStepState suspended)
    {
        for (var column = 0; column < layout.Columns.Length && suspended.Station == route.Steps[^1].Station; column++)
        {
            if (layout.Columns[column].Kind != SeriesKind.State) continue;
            var carried = CarriedOf(route, column)!;
            var step = suspended.Clone();
            Append(carried.Steps, step);
            if (carried.Newest is { } level) BeginLevel(step, column, level);
        }

        route.Suspended.Remove(suspended);
    }

    // A late item can lie after the division of a counter and before the division of the other series.
    private void Deliver(SeriesRouteState route, CarriedItemState sample, ReadOnlySpan<JsonSlice> found)
    {
        var station = route.Steps.First(step => sample.TimeMs <= step.UntilMs).Station;
        var elsewhere = 0UL;
        for (var column = 0; column < layout.Columns.Length && route.Steps.Count > 1; column++)
        {
            if (layout.Columns[column].Kind != SeriesKind.Counter || !found[layout.ColumnSlots[column]].HasValue) continue;
            var other = (CarriedOf(route, column)!.Steps.FirstOrDefault(step => sample.TimeMs <= step.UntilMs) ?? route.Steps[^1]).Station;
            if (other == station) continue;
            elsewhere |= Handover.BitOf(column);
            if (other.Length > 0) Send(other, new Handover(HandoverKind.Part, Handover.BitOf(column)), sample);
        }

        if (elsewhere == 0) output.Forward(station, topic, sample.Item.Span, origin);
        else Send(station, new Handover(HandoverKind.Part, ~elsewhere), sample);
    }

    // A late value can be the one that held when the device moved.
    private void AddLevel(CarriedSeriesState carried, int column, CarriedItemState sample)
    {
        if (!(sample.TimeMs < carried.Newest?.TimeMs)) carried.Newest = sample;
        foreach (var step in carried.Steps)
            if (step.FromMs <= sample.TimeMs && sample.TimeMs <= step.UntilMs) BeginLevel(step, column, sample);
    }

    // The other keys move too, because the state of a silent key would hold at the old station.
    private void Move(SeriesRouteState moved, string station)
    {
        var from = moved.Steps[^1].Station;
        HandOver(moved, station);
        if (!layout.HasState) return;
        foreach (var route in routes)
        {
            // A key that has not reported since its previous move has no interval to divide.
            if (route.Steps is [.., var before, var last] && before.UntilMs == last.UntilMs) continue;
            if (route.Topic == topic.Name && route.Steps[^1].Station == from) HandOver(route, station);
        }
    }

    private void HandOver(SeriesRouteState route, string station)
    {
        var old = route.Steps[^1];
        var newest = new CarriedItemState { Item = route.NewestItem, TimestampMs = route.NewestTimestampMs, TimeMs = old.UntilMs };
        Send(old.Station, new Handover(HandoverKind.End), newest);
        if (ReturnMs(route, station, newest.TimeMs) is { } returnMs) newest = At(newest, returnMs, [], returnMs);
        var time = layout.TimeSlot < 0
            ? ByteString.Empty : ByteString.CopyFrom(CarriedReadings.Find(layout, newest, layout.TimeSlot).Of(newest.Item.Span));
        for (var column = 0; column < layout.Columns.Length; column++)
        {
            if (CarriedOf(route, column) is not { } carried) continue;
            if (layout.Columns[column].Kind == SeriesKind.Counter)
            {
                BeginCounter(route, carried, column, station);
                continue;
            }

            var step = new RouteStepState { Station = station, FromMs = long.MinValue, UntilMs = newest.TimeMs, Time = time, TimestampMs = newest.TimestampMs };
            Append(carried.Steps, step);
            if (carried.Newest is { } level) BeginLevel(step, column, level);
        }

        // The new station needs to know whether a transaction is running.
        if (layout.TracksTransactions) Send(station, new Handover(HandoverKind.Begin), newest);
        Append(route.Steps, new RouteStepState { Station = station, UntilMs = old.UntilMs });
    }

    // A device may return before a key has sent another sample. Its series must then begin after the end that the station already has.
    private static long? ReturnMs(SeriesRouteState route, string station, long beginMs) =>
        route.Steps.LastOrDefault(step => step.Station == station)?.UntilMs is { } endMs && endMs >= beginMs ? endMs + 1 : null;

    private void BeginLevel(RouteStepState step, int column, CarriedItemState level)
    {
        var isCorrection = step.FromMs != long.MinValue;
        step.FromMs = level.TimeMs;
        var ageMs = step.UntilMs - level.TimeMs;
        var isGauge = layout.Columns[column].Kind == SeriesKind.Gauge;
        if (isGauge && !layout.Aggregations.Any(used => used.Column == column && ageMs <= used.Sampling.MaxGapMs)) return;
        var bit = Handover.BitOf(column);
        var held = ageMs == 0 ? level : At(level, step.UntilMs, step.Time.Span, step.TimestampMs);
        Send(step.Station, new Handover(ageMs == 0 ? HandoverKind.Begin : HandoverKind.Hold, bit), held);
        // The gap of a gauge counts from its sample, not from the move.
        if (isGauge && (ageMs > 0 || isCorrection)) Send(step.Station, new Handover(HandoverKind.Rate, bit, ageMs), held);
    }

    private void BeginCounter(SeriesRouteState route, CarriedSeriesState carried, int column, string station)
    {
        if (carried.Newest is not { } reading) return;
        Append(carried.Steps, new RouteStepState { Station = route.Steps[^1].Station, UntilMs = reading.TimeMs });
        if (ReturnMs(route, station, reading.TimeMs) is { } returnMs)
        {
            carried.Newest = reading = At(reading, returnMs, [], returnMs);
            Append(carried.Steps, new RouteStepState { UntilMs = reading.TimeMs });
            if (carried.Suspect?.TimeMs <= reading.TimeMs) carried.Suspect = null;
        }

        var bit = Handover.BitOf(column);
        Send(station, new Handover(HandoverKind.Begin, bit), reading);
        if (carried.PeakRate > 0) Send(station, new Handover(HandoverKind.Rate, bit, carried.PeakRate), reading);
        if (carried.Suspect is { } suspect) Send(station, new Handover(HandoverKind.Begin, bit), suspect);
    }

    // The station resolves a local time in its own time zone, so the text of the time field is used where there is one.
    private CarriedItemState At(CarriedItemState sample, long timeMs, ReadOnlySpan<byte> time, long timestampMs)
    {
        var moved = new CarriedItemState(sample) { TimeMs = timeMs, TimestampMs = timestampMs };
        if (layout.TimeSlot < 0) return moved;
        if (time.IsEmpty || JsonText.IsNull(time)) time = Encoding.UTF8.GetBytes(FormattableString.Invariant($"{timeMs}"));
        if (CarriedReadings.Find(layout, sample, layout.TimeSlot) is { IsPresent: true } own)
            moved.Item = ByteString.CopyFrom(DeviceWindow.WithValue(sample.Item.Span, own, time));
        else moved.TimestampMs = timeMs;
        return moved;
    }

    private void Send(string station, Handover handover, CarriedItemState sample) =>
        output.Forward(
            station, topic, DeviceWindow.WithField(handover.ToField(), sample.Item.Span), origin with { TimestampMs = sample.TimestampMs });

    // Returns null for an amount, which does not carry over in time.
    private CarriedSeriesState? CarriedOf(SeriesRouteState route, int column)
    {
        if (layout.Columns[column] is not { Kind: SeriesKind.Counter or SeriesKind.Gauge or SeriesKind.State, Signature: var signature })
            return null;
        // Columns that differ only in their limits have the same signature.
        var rank = 0;
        for (var before = 0; before < column; before++) rank += layout.Columns[before].Signature == signature ? 1 : 0;
        foreach (var known in route.Carried)
            if (known.Column == signature && rank-- == 0) return known;
        route.Carried.Add(new CarriedSeriesState { Column = signature });
        return route.Carried[^1];
    }

    private static void Append(RepeatedField<RouteStepState> steps, RouteStepState step)
    {
        steps.Add(step);
        if (steps.Count > StepsMax) steps.RemoveAt(0);
    }

    private byte[] KeyOf(ReadOnlySpan<byte> item, ReadOnlySpan<JsonSlice> found)
    {
        byte[] key = [];
        foreach (var slot in layout.KeySlots) key = [.. key, .. found[slot].Of(item).Trim((byte)'"'), (byte)'/'];
        return key;
    }
}
