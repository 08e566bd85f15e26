using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>
/// Declares the energy per hour of items with a start, an end and an amount of energy, and orders if the items are sessions.
/// </summary>
internal sealed class SessionSuggestion
{
    private const long LatenessMinMs = 7 * DayMs;

    private readonly string topic;
    private readonly SessionLayout layout;
    private readonly RecordSample sample;
    private readonly Selection selection;
    private readonly ZoneSuggestion? zone;
    private readonly List<(string Name, string Expression, string? Path)> parts = [];

    /// <param name="sent">The path of the time at which an item was sent, or null.</param>
    private SessionSuggestion(string topic, SessionLayout layout, RecordSample sample, Selection items, ZoneSuggestion? zone, string? sent)
    {
        this.topic = topic;
        this.layout = layout;
        this.sample = sample;
        this.zone = zone;
        var span = layout.Span;
        var place = layout.Place;
        var energy = layout.Energy;
        parts.Add(StationPart(layout));
        var lacksGuns = layout.Sessions.Exists(session => session.Gun?.Split('/').Contains(TableSession.UnknownGun) == true);
        foreach (var (name, key) in KeyNames.Zip(place.Keys))
        {
            var isComplete = !key.Cells.Contains(null) && !(lacksGuns && layout.Sessions.Count > layout.Rows.Count);
            parts.Add((name, isComplete ? key.Expression : $"not_null({key.Expression}, '{TableSession.UnknownGun}')", isComplete
                ? key.Path : null));
        }

        parts.Add(("start", span.Start.Expression, span.Start.Path));
        parts.Add(("end", span.End.Expression, span.End.Path));
        if (span.Charged != span.End) parts.Add(("chargingEnd", span.Charged.Expression, span.Charged.Path));
        parts.Add(("energy", energy.Expression, energy.Path));
        if (sent is not null) parts.Add(("sent", JmesText.Path(sent), sent));
        if (layout.Id is { } id) parts.Add(("id", id.Expression, id.Path));
        else if (layout is { Rows.IsTable: true, AreIntervals: false }) parts.Add(("id", layout.Identity.Expression, null));

        var condition = energy.First is null ? "" : $"{energy.Column.Expression} && {energy.First.Expression} && ";
        selection = IsPlain ? items : items.Then(condition + JmesText.Object(parts.Select(part => (part.Name, (string?)part.Expression))),
            $"A session lasts from {span.Start.Label} to {span.End.Label}, and its energy is {energy.Label}.");
    }

    private bool IsPlain => parts.TrueForAll(part => part.Path is not null);

    private string[] KeyNames => layout.Place.Keys.Count == 2 ? ["charger", "gun"] : layout.Place.Keys.Count == 1 ? ["gun"] : [];

    /// <summary>Returns no declarations if the items of a Kafka topic are not sessions.</summary>
    public static List<Declaration> Of(Readings readings, SessionChoices choices)
    {
        var rows = new SessionRows(readings.Topic, [.. readings.Items.Select(item => item.Json)], choices, isTable: false);
        var known = readings.Station is { } station && rows.Find(station.Path) is { } column
            ? new SessionPlace(column, [.. readings.Keys.Select(key => rows.Find(key.Path)).OfType<SessionColumn>()])
            : null;
        if (SessionLayout.Find(rows, known) is not { } layout) return [];
        if (readings.Items[0].Record == readings.Items[^1].Record)
            rows.Doubts.Add("This declaration is based on a single record. Sample more records.");
        if (layout.Place.Station is { } chosen && choices.Station is null && ChargingHints.IsGun(chosen.Path))
            rows.Doubts.Add(Readings.AdviseLookup(chosen.Path));
        var zone = layout.Span.End.Path is { } end
            ? ZoneSuggestion.Infer(readings.Sample, readings.Items, new FieldProfile(end), 0, readings.Clock) : null;
        var sent = readings.Time is { } time && FieldNameHints.TimeRank(time.Path) > 0
            && layout.Span.Columns.All(used => used.Path != time.Path)
            ? time.Path
            : null;
        return new SessionSuggestion(readings.Topic, layout, readings.Sample, readings.Selection, zone, sent).Declare([]);
    }

    public static List<Declaration> Of(string topic, FoundSessions sessions, RecordSample sample, LocalClock clock)
    {
        var faults = SessionChecks.Faults(sessions.Layout, sessions.Layout.NamedZone?.Zone ?? clock);
        return new SessionSuggestion(topic, sessions.Layout, sample, sessions.Selection, null, null).Declare([.. faults]);
    }

    // A node would accept a placeholder such as N/A as the id of a station.
    private static (string Name, string Expression, string? Path) StationPart(SessionLayout layout)
    {
        if (layout.Place.Station is not { } station) return ("station", $"'{SessionLayout.OnlyStation}'", null);
        var tests = layout.Sessions.Where(session => !session.HasStation).Select(session => session.Station).OfType<string>().Distinct()
            .Select(cell => $"{station.Expression} != {JmesText.Literal(JsonSerializer.SerializeToElement(cell))} && ").ToList();
        return tests.Count == 0
            ? ("station", station.Expression, station.Path) : ("station", $"{string.Concat(tests)}{station.Expression} || `null`", null);
    }

    private List<Declaration> Declare(List<string> faults)
    {
        var grid = DeclareGrid();
        var doubts = layout.Rows.Doubts.Distinct().Select(doubt => $"Uncertain: {doubt}").ToList();
        foreach (var doubt in doubts) grid.Remark(doubt);
        grid.Summary = [.. layout.Describe(), .. doubts, .. faults.Select(fault => $"Warning: {fault}")];
        return layout.AreIntervals ? [grid] : [grid, DeclareOrders()];
    }

    private Declaration DeclareGrid()
    {
        var grid = Begin(ShippedNames.Power, "power");
        grid.Priority = 2;
        grid.Set("time", PathOf("start")!);
        DeclareZone(grid);
        if (!layout.AreIntervals)
        {
            if (PathOf("id") is not { } id)
                grid.Remark("Uncertain: no field identifies a session, so sessions with the same connector and start count once.");
            else if (layout.Id is null) grid.Set("id", id, "Rows that are equal in all columns count once.");
            else grid.Set("id", id, "A session that is sent again replaces its earlier version.");
            var longestMs = layout.Lengths.Where(ms => ms <= SessionLayout.PlausibleMs).DefaultIfEmpty().Max();
            grid.Set("lateness", DurationText.Of(Math.Max(LatenessMinMs, (longestMs / DayMs + 2) * DayMs)),
                FormattableString.Invariant(
                    $"A session arrives at its end. The longest plausible session lasts {(double)longestMs / HourMs:0.#} hours."));
            grid.Set("fill", "zero", "An hour without a session has no load.");
            grid.Set("triggers", "clock", "Modules are called every hour, also while a station is idle.");
        }

        grid.PowerSeries = $"outputPowerPer{(KeyNames.Length > 0 ? "Gun" : "Station")}Avg";
        var series = new FieldEntry(PathOf("energy")!, grid.PowerSeries)
        {
            Kind = "delta", Until = PathOf("chargingEnd") ?? PathOf("end"), Aggregate = "rate", Scale = layout.Energy.Scale,
        };
        Readings.DeclareGrid(grid, SeriesSuggestion.PowerNames, [.. KeyNames.Select(name => PathOf(name)!)], [series],
            $"The energy of each {(layout.AreIntervals ? "interval" : "session")} is spread evenly from {PathOf("start")} to {series.Until}, in kW.");
        return grid;
    }

    private Declaration DeclareOrders()
    {
        var orders = Begin(ShippedNames.Orders, "sessions");
        if (PathOf("sent") is { } sent) orders.Set("time", sent);
        DeclareZone(orders);
        orders.Set("mode", "second");
        orders.Set("window", 2);
        orders.Set("shape", Declaration.Shape("orders").With("member", "car_order").Inline());
        List<FieldEntry> fields =
            [new(PathOf("id") ?? PathOf("start")!, "transactionSerialNo") { Type = PathOf("id") is null ? "localTime" : null }];
        if (PathOf("gun") is { } gun) fields.Add(new(gun, "gunNo"));
        if (PathOf("charger") is { } charger) fields.Add(new(charger, "hostCode"));
        fields.Add(new(PathOf("start")!, "startChargeTime") { Type = "localTime" });
        fields.Add(new(PathOf("end")!, "endChargeTime") { Type = "localTime" });
        fields.Add(new(PathOf("energy")!, "chargedEnergy") { Type = "number", Scale = layout.Energy.Scale });
        orders.Set("fields", DeclaredValue.Lines(fields.Select(entry => entry.ToValue())),
            "The fields that customer_mining reads, with the energy in kWh.");
        return orders;
    }

    private Declaration Begin(string name, string purpose)
    {
        var declaration = new Declaration(topic) { Name = name, Purpose = purpose };
        sample.DeclareUnwrap(declaration);
        selection.Declare(declaration);
        var station = layout.Place.Station;
        var others = layout.Place.Others;
        declaration.Set("station", PathOf("station")!, station is null ? "No field names a station, so all sessions belong to one station."
            : FormattableString.Invariant($"{layout.Stations.Count:N0} {(layout.Stations.Count == 1 ? "station" : "stations")}.")
                + (others.Count > 0 ? $" Uncertain: the station id could also be {SessionRows.List(others)}." : ""));
        if (layout.Rows.IsTable && layout.Stations.Overlaps(["0", "0.0"])) declaration.Set("allowZeroId", DeclaredValue.True);
        return declaration;
    }

    private void DeclareZone(Declaration declaration)
    {
        if (layout.NamedZone is { } named)
        {
            declaration.Set("timeZone", named.Zone.Text, $"This is {named.Origin}.");
            declaration.Zone = named;
        }
        else
        {
            zone?.Declare(declaration, remarkIfUnknown: true);
        }
    }

    // Returns where the declarations find a part of a session, or null if the sessions lack that part.
    private string? PathOf(string name) =>
        parts.Find(part => part.Name == name) is { Name: not null } found ? IsPlain ? found.Path : name : null;
}
