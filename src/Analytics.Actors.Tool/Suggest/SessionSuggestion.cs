using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>Recognizes items with a start, an end and an amount of energy. Declares their energy per hour, and orders if the items are sessions.</summary>
internal static class SessionSuggestion
{
    public static List<Declaration> Of(Readings readings)
    {
        var times = readings.Times.FindAll(
            time => !ChargingHints.Has(time.Path, "plan", "planned", "requested", "estimated", "expire", "expires", "valid", "next"));
        var start = times.Where(time => ChargingHints.IsStart(time.Path) && !ChargingHints.IsStop(time.Path))
            .OrderByDescending(time => IsOfCharging(time.Path)).FirstOrDefault();
        var energies = readings.Numbers.Where(number => ChargingHints.IsEnergy(number.Path)).ToList();
        var id = readings.Fields.Where(found => found != readings.Station && FieldNameHints.IsSession(found.Path))
            .OrderBy(found => found.Path == "id").FirstOrDefault();
        var unnamed = times.FindAll(time => FieldNameHints.TimeRank(time.Path) < 50 && !ChargingHints.Has(time.Path, "received", "created", "ingested"));
        // Without telling names, the earlier of two times is the start.
        if (start is null && id is not null && unnamed.Count > 1) start = unnamed.MinBy(time => Readings.TimeOf(readings.Items[0], time) ?? long.MaxValue);
        if (start is null || energies.Count == 0) return [];

        var ends = times.FindAll(time => time != start && ChargingHints.IsStop(time.Path));
        if (ends.Count == 0 && !ChargingHints.IsStart(start.Path)) ends = unnamed.FindAll(time => time != start);
        var end = ends.Where(time => time.Count * 5 >= readings.Items.Count && Lengths(time).DefaultIfEmpty().Average() > 0)
            .MaxBy(time => Lengths(time).Average());
        if (end is null) return [];

        var selection = readings.Selection;
        var first = energies.Find(number => ChargingHints.IsStart(number.Path));
        var last = energies.Find(number => ChargingHints.IsStop(number.Path));
        var amount = energies.Where(number => number != first && number != last).OrderBy(number => ChargingHints.Has(number.Path, "meter", "register"))
            .FirstOrDefault();
        var energy = amount?.Path ?? "meterDifference";
        if (amount is null)
        {
            if (first is null || last is null) return [];
            var from = JmesText.Path(first.Path);
            var to = JmesText.Path(last.Path);
            selection = selection.Then($"{to} && {from} && merge(@, {{{energy}: to_number({to}) - to_number({from})}})",
                $"The energy is {last.Path} minus {first.Path}.");
        }

        var largest = amount?.Max ?? readings.Items.Max(item => Readings.NumberOf(item, last!) - Readings.NumberOf(item, first!)) ?? 0;
        var (scale, unit) = readings.UnitOf(amount ?? last!, largest > 1_500, isEnergy: true);
        var charged = ends.Find(time => time != end && IsOfCharging(time.Path)) ?? end;
        var until = charged.Path;
        var gridSelection = selection;
        if (charged != end && charged.Count < end.Count)
        {
            until = "chargingUntil";
            gridSelection = selection.Then($"@ && merge(@, {{{until}: {JmesText.Path(charged.Path)} || {JmesText.Path(end.Path)}}})",
                $"{end.Path} replaces a missing {charged.Path}.");
        }

        var areIntervals = Lengths(end).Distinct().ToList() is [> 0 and <= HourMs and var length] && HourMs % length == 0
            && (id is null || id.Path == "id" || id.Distinct < id.Count);
        var grid = readings.Declare(ShippedNames.Power, "power", gridSelection);
        grid.Priority = 2;
        grid.Set("time", start.Path);
        readings.DeclareZone(grid, end, 0);
        if (!areIntervals)
        {
            if (id is not null) grid.Set("id", id.Path, "A session that is sent again replaces its earlier version.");
            else grid.Remark("Uncertain: no field identifies a session, so sessions with the same gun and start count once.");
            grid.Set("lateness", "7d", "A session arrives long after its start.");
            grid.Set("fill", "zero", "An hour without a session has no load.");
        }

        var series = new FieldEntry(energy, SeriesSuggestion.PowerName(readings, "Avg")) { Kind = "delta", Until = until, Aggregate = "rate", Scale = scale };
        readings.DeclareGrid(grid, SeriesSuggestion.PowerNames, [series],
            $"The energy of each {(areIntervals ? "interval" : "session")} is spread evenly from {start.Path} to {charged.Path}, in kW.{unit}");
        if (areIntervals) return [grid];

        var orders = readings.Declare(ShippedNames.Orders, "sessions", selection);
        if (readings.Time is { } sent && sent != start && !ends.Contains(sent)) orders.Set("time", sent.Path);
        readings.DeclareZone(orders, end, 0);
        orders.Set("mode", "second");
        orders.Set("window", 2);
        orders.Set("shape", Declaration.Shape("orders").With("member", "car_order").Inline());
        List<FieldEntry> fields = [new((id ?? start).Path, "transactionSerialNo") { Type = id is null ? "localTime" : null }];
        if (readings.Keys is [.., var gun]) fields.Add(new(gun.Path, "gunNo"));
        if (readings.Keys is [var charger, _]) fields.Add(new(charger.Path, "hostCode"));
        fields.Add(new(start.Path, "startChargeTime") { Type = "localTime" });
        fields.Add(new(end.Path, "endChargeTime") { Type = "localTime" });
        fields.Add(new(energy, "chargedEnergy") { Type = "number", Scale = scale });
        orders.Set("fields", DeclaredValue.Lines(fields.Select(entry => entry.ToValue())),
            $"The fields that customer_mining reads, with the energy in kWh.{unit}");
        return [grid, orders];

        IEnumerable<long> Lengths(FieldProfile time) =>
            readings.Items.Select(item => Readings.TimeOf(item, time) - Readings.TimeOf(item, start)).OfType<long>();
    }

    private static bool IsOfCharging(string path) => ChargingHints.Has(path, "charging", "charge", "done");
}
