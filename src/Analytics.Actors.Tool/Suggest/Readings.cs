using System.Globalization;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>
/// The items of a selection as time series: the fields that hold the station, the gun and the time, and the items of each gun in time
/// order.
/// </summary>
internal sealed class Readings
{
    private const int ItemsMax = 50_000;

    private readonly RecordSample whole;

    public Readings(string topic, RecordSample whole, Selection selection, LocalClock clock)
    {
        this.whole = whole;
        Topic = topic;
        Selection = selection;
        Clock = clock;
        Sample = whole.Select(selection);
        Items = [.. Sample.Objects.Take(ItemsMax)];
        Fields = [.. FieldProfile.Of(Items.Select(item => item.Json)).Where(found => found.IsScalar && found.Booleans == 0)];
        Times = Fields.FindAll(found => found.Times > found.Count * 0.8);
        Time = Times.Where(found => found.Count * 2 > Items.Count).OrderByDescending(found => FieldNameHints.TimeRank(found.Path))
            .ThenByDescending(found => ChargingHints.IsStart(found.Path)).FirstOrDefault();
        var ids = Fields.FindAll(found => found.Count * 2 > Items.Count && !Times.Contains(found));
        Station = ids.Where(found => StationRank(found) > 0).MaxBy(StationRank);
        if (Station is null) return;

        var gun = ids.Where(found => found != Station && ChargingHints.IsGun(found.Path)).MaxBy(found => found.Distinct);
        // Some platforms call a single charging point a station, and name its site beside it.
        var site = ids.Find(
            found => FieldNameHints.StationRank(found.Path) > FieldNameHints.Unlikely && ChargingHints.ChargerRank(found.Path) == 0
            && found.Distinct < Station.Distinct && !Varies(found, Station));
        if (gun is null && site is not null)
        {
            gun = Station;
            Station = site;
        }

        HasGun = gun is not null;
        var devices = ids.FindAll(found => found != Station && found != gun && !FieldNameHints.IsSession(found.Path)
            && (ChargingHints.ChargerRank(found.Path) > 1 || ChargingHints.IsGun(found.Path)
                || FieldNameHints.DeviceRank(found.Path) >= 0));
        // Gun numbers that repeat within a station need their charger as a prefix.
        var device = devices.Where(found => gun is null ? Varies(found, Station) : Varies(found, Station, gun))
            .MaxBy(found => found.Distinct);
        Keys = [.. new[] { device, gun }.OfType<FieldProfile>()];
        if (Keys.Count == 0 && ChargingHints.IsGun(Station.Path))
        {
            Keys = [Station];
            HasGun = true;
        }

        Tracks = [.. Items.GroupBy(item => Join(item, [Station, .. Keys])).Select(track => track.OrderBy(TimeOf).ToList())];
    }

    public string Topic { get; }
    public Selection Selection { get; }
    public LocalClock Clock { get; }
    public RecordSample Sample { get; }
    public List<SampleItem> Items { get; }
    public List<FieldProfile> Fields { get; }
    public List<FieldProfile> Times { get; }
    public FieldProfile? Station { get; }

    /// <summary>The event time; null if only the record timestamp is available.</summary>
    public FieldProfile? Time { get; }

    /// <summary>The fields that identify a gun within its station. The last one is the gun's own id.</summary>
    public List<FieldProfile> Keys { get; } = [];

    public bool HasGun { get; }
    public List<List<SampleItem>> Tracks { get; } = [];

    /// <summary>The fields that hold numbers, also as strings, other than ids and times.</summary>
    public IEnumerable<FieldProfile> Numbers =>
        Fields.Where(found => (found.Numbers + found.NumericTexts) * 10 >= found.Count * 9 && found != Station
        && !Keys.Contains(found) && !Times.Contains(found));

    /// <summary>The times between consecutive items of a gun, in ascending order.</summary>
    public List<long> Gaps =>
        [.. Tracks.SelectMany(track => track.Zip(track.Skip(1), (one, next) => TimeOf(next) - TimeOf(one))).Where(gap => gap > 0).Order()];

    /// <summary>The longest time that the items of one gun cover.</summary>
    public long SpanMs => Tracks.Max(track => TimeOf(track[^1]) - TimeOf(track[0]));

    public long TimeOf(SampleItem item) => (Time is null ? null : TimeOf(item, Time)) ?? Sample.Records[item.Record].TimestampMs ?? 0;

    public static long? TimeOf(SampleItem item, FieldProfile time) => RowTimes.WallClockMs(FieldProfile.At(item.Json, time.Path));

    public static string? TextOf(SampleItem item, FieldProfile of) => FieldProfile.At(item.Json, of.Path)?.ToString();

    public static double? NumberOf(SampleItem item, FieldProfile of) =>
        double.TryParse(TextOf(item, of), NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>The changes of a number from one item of a gun to the next.</summary>
    public static List<(double From, double To)> Steps(IEnumerable<List<SampleItem>> tracks, FieldProfile of) =>
    [
        .. tracks.Select(track => track.Select(item => NumberOf(item, of)).OfType<double>().ToList())
            .SelectMany(values => values.Zip(values.Skip(1))),
    ];

    /// <summary>
    /// Returns the factor to kW or kWh, and a sentence on its origin. A unit in the name wins over a unit field, which wins over the size.
    /// </summary>
    /// <param name="isLarge">True if the values are too large for kW or kWh.</param>
    public (double Scale, string Why) UnitOf(FieldProfile number, bool isLarge, bool isEnergy)
    {
        var (small, large) = isEnergy ? ("Wh", "kWh") : ("W", "kW");
        var parent = number.Path[..^FieldNameHints.Last(number.Path).Length];
        var units = Fields.Where(
            found => ChargingHints.Has(found.Path, "unit", "units", "uom") && found.Path.StartsWith(parent, StringComparison.Ordinal))
            .Select(found => Items.Select(item => TextOf(item, found)).OfType<string>().Distinct().ToList())
            .FirstOrDefault(values =>
                values.Exists(unit => unit.Length > 0 && (isEnergy ? ChargingHints.IsEnergy(unit) : ChargingHints.IsPower(unit))));
        if (ChargingHints.ScaleOf(number.Path) is { } named) return (named, "");
        if (units is [var only] && ChargingHints.ScaleOf(only) is { } stated)
            return (stated, $" The records give the unit of {number.Path} as {only}.");
        var mixed = units is { Count: > 1 }
            ? $" The records use the units {string.Join(", ", units)}; convert them in a \"transform\"." : "";
        return (isLarge
            ? 0.001 : 1, $" Uncertain: {number.Path} is read as {(isLarge ? small : large)} because of its size. Check \"scale\".{mixed}");
    }

    /// <summary>Starts a declaration with the keys that select the items and find their station.</summary>
    public Declaration Declare(string? name, string purpose, Selection selection)
    {
        var declaration = new Declaration(Topic) { Name = name, Purpose = purpose };
        Sample.DeclareUnwrap(declaration);
        selection.Declare(declaration);
        if (Items[0].Record == Items[^1].Record)
            declaration.Remark("Uncertain: this declaration is based on a single record. Sample more records.");
        var path = Station!.Path;
        var doubt = ChargingHints.IsGun(path) ? $" Uncertain: {AdviseLookup(path)}"
            : StationRank(Station) <= FieldNameHints.Unlikely ? " Uncertain: no field name suggests a station id." : "";
        var others = Fields.Where(
            found => found != Station && !Keys.Contains(found) && FieldNameHints.StationRank(found.Path) > FieldNameHints.Unlikely)
            .Select(found => $"{found.Path} ({found.Distinct:#,0} distinct)").ToList();
        if (others.Count > 0) doubt += $" Uncertain: the station id could also be {string.Join(" or ", others)}.";
        if (OpenChoices.TryLeaveStation(declaration, whole, Station)) return declaration;
        declaration.Set("station", path, $"{Station.Distinct:#,0} {(Station.Distinct == 1 ? "station" : "stations")}.{doubt}");
        return declaration;
    }

    public static string AdviseLookup(string path) =>
        $"{path} identifies a connector, and no field names its station. Declare the topic or CSV file that assigns connectors to "
        + $"stations in \"lookups\", and set \"station\": {{ \"lookup\": NAME, \"by\": {DeclaredValue.Of(path)} }}.";

    /// <param name="latest">The time that is closest to the record timestamp, from which the time zone is inferred.</param>
    public void DeclareZone(Declaration declaration, FieldProfile latest, long periodMs)
    {
        var zone = Fields.Find(found => found.Distinct == 1 && ChargingHints.Has(found.Path, "timezone", "zone", "tz"));
        if (zone is not null && Items.Select(item => TextOf(item, zone)).OfType<string>().First() is var name
            && LocalClock.TryParse(name, out var named))
        {
            declaration.Set("timeZone", name, $"The value of {zone.Path}.");
            declaration.Zone = new PipelineZone(named, $"the value of {zone.Path}");
        }
        else
        {
            ZoneSuggestion.Infer(Sample, Items, latest, periodMs, Clock).Declare(declaration, remarkIfUnknown: true);
        }
    }

    public void DeclareTime(Declaration declaration, long periodMs)
    {
        if (Time is null) declaration.Remark("Uncertain: no field contains an event time, so the record timestamp is used.");
        else if (!OpenChoices.TryLeaveTime(declaration, Times, Time, Items)) declaration.Set("time", Time.Path);
        if (Time is not null) DeclareZone(declaration, Time, periodMs);
    }

    /// <summary>Declares a grid of one week of hours.</summary>
    /// <param name="series">The entries of the series: one value per gun if there are keys, otherwise one per station.</param>
    public void DeclareGrid(
        Declaration declaration, (string Times, string Keys) names, List<FieldEntry> series, string why,
        FieldEntry? stationSeries = null) =>
        DeclareGrid(declaration, names, Keys.ConvertAll(key => key.Path), series,
            why + (Keys.Count > 0 && !HasGun ? $" Uncertain: each {Keys[0].Path} is treated as a connector." : ""), stationSeries);

    /// <summary>Declares a grid of one week of hours, whose guns are identified by the fields with these paths.</summary>
    public static void DeclareGrid(
        Declaration declaration, (string Times, string Keys) names, List<string> keyPaths, List<FieldEntry> series, string why,
        FieldEntry? stationSeries = null)
    {
        var entries = DeclaredValue.Lines(series.Select(entry => entry.ToValue()));
        var shape = Declaration.Shape("grid").With("times", names.Times);
        if (keyPaths.Count == 0)
        {
            shape.NewLine().With("rowSeries", entries);
        }
        else
        {
            var keys = keyPaths is [var only] ? DeclaredValue.Of(only) : DeclaredValue.List(keyPaths);
            shape.With("keys", keys).With("keysName", names.Keys);
            shape.NewLine().With("series", entries);
        }

        if (stationSeries is not null) shape.NewLine().With("rowSeries", DeclaredValue.List([stationSeries.ToValue()]));
        declaration.Set("period", "1h");
        declaration.Set("window", 168, "One week of hours.");
        declaration.Set("shape", shape.Block(), why);
    }

    // A gun is the station only if nothing else identifies one.
    private static int StationRank(FieldProfile found) =>
        FieldNameHints.StationRank(found.Path) is var rank && rank > FieldNameHints.Unlikely ? rank
        : ChargingHints.IsGun(found.Path) ? 6
        : ChargingHints.ChargerRank(found.Path) > 1 ? FieldNameHints.Unlikely
        : rank;

    private bool Varies(FieldProfile found, params FieldProfile[] within) =>
        Items.GroupBy(item => Join(item, within))
            .Any(group => group.Select(item => TextOf(item, found)).OfType<string>().Distinct().Skip(1).Any());

    private static string Join(SampleItem item, FieldProfile[] fields) => string.Join('\n', fields.Select(found => TextOf(item, found)));
}
