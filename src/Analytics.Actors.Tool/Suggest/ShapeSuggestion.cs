using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>Suggests the window shape of a topic: a grid of periods, charging sessions, devices, a tariff, or the latest item.</summary>
internal sealed partial class ShapeSuggestion(
    Declaration declaration, string topic, RecordLayout form, ILookup<string, SampleItem> byStation, FieldProfile? time, long? periodMs)
{
    private const int NumberedMin = 8, StationsMax = 500;

    private readonly IReadOnlyList<FieldProfile> profiles = form.Fields;

    /// <summary>Declares the shape. Returns false if no special shape fits, so the window is the latest item.</summary>
    public bool Declare()
    {
        if (Tariff() || Sessions() || Keyed() || Devices() || Rows() || Columns()) return true;
        MergePartial(device: null);
        return false;
    }

    // feeNo1, feeNo2, ...
    private bool Tariff()
    {
        var run = profiles.Select(profile => (Profile: profile, Number: Numbered().Match(profile.Path)))
            .Where(profile => profile.Number.Success)
            .GroupBy(profile => profile.Number.Groups["prefix"].Value).MaxBy(group => group.Count());
        if (run is null || run.Count() < NumberedMin) return false;
        var count = run.Max(profile => int.Parse(profile.Number.Groups["number"].Value, System.Globalization.CultureInfo.InvariantCulture));
        var shape = Declaration.Shape("tariff").With("member", InputName).With("prefix", run.Key).With("count", count);
        declaration.Set("shape", shape.Inline(), $"Combines {run.Key}1 to {run.Key}{count} into one list.");
        MergePartial(device: null);
        SetFields(profiles.Where(profile => profile.IsScalar && !run.Any(numbered => numbered.Profile == profile)));
        return true;
    }

    private bool Sessions()
    {
        var session = profiles.Where(profile => profile != form.Station && profile.IsScalar && FieldNameHints.IsSession(profile.Path))
            .OrderBy(profile => profile.Path == "id").FirstOrDefault();
        var start = profiles.FirstOrDefault(profile => profile.Times > 0 && FieldNameHints.IsStart(profile.Path));
        if (session is null || start is null) return false;
        if (StartsAgain(session.Path, start.Path)) return Validity(session.Path, start.Path);
        declaration.Set("mode", "second", $"Each {session.Path} identifies a charging session. Items from the same second are grouped.");
        declaration.Set("window", 2);
        declaration.Set("shape", Declaration.Shape("orders").With("member", InputName).Inline());
        return true;
    }

    // A session starts only once. If one id has several start times, each item is valid from its own start.
    private bool StartsAgain(string id, string start) => byStation.Take(StationsMax)
        .SelectMany(items => items.GroupBy(item => $"{FieldProfile.At(item.Json, id)}"))
        .Any(same => same.Select(item => $"{FieldProfile.At(item.Json, start)}").Distinct().Count() > 1);

    private bool Validity(string id, string start)
    {
        var end = profiles.FirstOrDefault(profile => profile.Times > 0 && FieldNameHints.IsEnd(profile.Path));
        var shape = Declaration.Shape("tariff").With("member", InputName).With("from", start).With("until", end?.Path);
        declaration.Set(
            "shape", shape.Inline(), $"The same {id} occurs with several values of {start}. Each item is valid from its {start}.");
        // Prices may be in lists and objects of any kind, so all fields are kept.
        declaration.Set("fields",
            DeclaredValue.List(profiles.Where(member => member != form.Station).Select(member => member.Path.Split('.')[0]).Distinct()));
        return true;
    }

    // Looks for lists that are as long as a list of gun or connector ids.
    private bool Keyed()
    {
        foreach (var keys in profiles.Where(profile => profile.Lists == profile.Count && FieldNameHints.DeviceRank(profile.Path) >= 0)
            .OrderBy(profile => FieldNameHints.DeviceRank(profile.Path)))
        {
            var series = profiles.Where(profile => profile != keys && profile.Lists > 0 && AreParallel(keys.Path, profile.Path)).ToList();
            if (series.Count == 0 || time is null) continue;
            var numbered = series.All(profile => AreNumbers(profile.Path)) ? series : [];
            var doubt = IsDistinct(keys.Path) ? "" : $" Uncertain: {keys.Path} contains duplicates in some items.";
            if (periodMs is { } period && numbered.Count > 0)
            {
                SetGrid(period, keys, series, doubt);
                return true;
            }

            if (periodMs is { } every) SetWeek(every);
            var shape = Declaration.Shape("aligned").With("keys", keys.Path).With("times", TimesName);
            shape.NewLine().With("series", Paths(series));
            declaration.Set("shape", shape.Inline(), $"Parallel lists with one value per entry of {keys.Path}.{doubt}");
            return true;
        }

        return false;
    }

    private bool Devices()
    {
        var stations = byStation.Take(StationsMax).ToList();
        var device = profiles.Where(profile => profile != form.Station && profile.IsScalar && FieldNameHints.DeviceRank(profile.Path) >= 0)
            .Select(profile => (profile.Path, Most: stations.Average(items => Ids(items, profile.Path).Distinct().Count()),
                Repeated: stations.Exists(items => Ids(items, profile.Path).ToList() is var ids && ids.Distinct().Count() < ids.Count)))
            .OrderByDescending(profile => profile.Most).FirstOrDefault();
        if (device.Path is null) return false;
        if (device.Most < 1.2)
        {
            declaration.Remark($"Each sampled station has one {device.Path}. If a station can have several, "
                + $"set \"mode\": \"device\", \"device\": \"{device.Path}\".");
            return false;
        }

        var most = stations.Max(items => Ids(items, device.Path).Distinct().Count());
        if (!MergePartial(device.Path))
            declaration.Set(
                "mode", "device", $"A station has up to {most} values of {device.Path}. The window keeps the latest item for each.");
        declaration.Set("device", device.Path);
        declaration.Set("shape", Declaration.Shape("devices").With("member", InputName).Inline(),
            device.Repeated ? "" : "Uncertain: no device occurs twice in the sample.");
        SetFields(profiles.Where(profile => profile != form.Station));
        return true;
    }

    private bool Rows()
    {
        if (periodMs is not { } period || !Numbers.Any()) return false;
        SetGrid(period, keys: null, [], "");
        return true;
    }

    private bool Columns()
    {
        var list = profiles.FirstOrDefault(
            profile => profile.ObjectLists * 2 > form.Items.Count && !profile.Path.Contains('.', StringComparison.Ordinal));
        if (list is null) return false;
        var inside = form.Items.Select(item => FieldProfile.At(item.Json, list.Path)).OfType<JsonElement>()
            .Where(entries => entries.ValueKind == JsonValueKind.Array).SelectMany(entries => entries.EnumerateArray())
            .Take(50_000).ToList();
        declaration.Set("shape", Declaration.Shape("columns").With("list", list.Path).Inline(),
            "Each item has a station id and a list. The module input has one list per field of the list's entries.");
        if (FieldList.Write(FieldProfile.Of(inside), inside.Count, hasTypes: true) is { } fields) declaration.Set("fields", fields);
        return true;
    }

    private string InputName => FieldNameHints.InputName(topic);

    private string TimesName => FieldNameHints.Last(time!.Path);

    private IEnumerable<FieldProfile> Numbers =>
        profiles.Where(
            profile => profile != form.Station && profile != time && profile.IsNumber && FieldNameHints.DeviceRank(profile.Path) < 0);

    // The number of rows per station and record.
    private IEnumerable<int> RowsPerRecord =>
        byStation.Take(StationsMax).SelectMany(rows => rows.GroupBy(row => row.Record)).Select(rows => rows.Count());

    private void SetWeek(long period) =>
        declaration.Set("window", RowTimes.RowsOfAWeek(period),
            $"One row per record, every {DurationText.Of(period)}. The window keeps one week of rows as lists.");

    private static DeclaredValue Paths(IEnumerable<FieldProfile> profiles) => DeclaredValue.List(profiles.Select(profile => profile.Path));

    private void SetGrid(long period, FieldProfile? keys, List<FieldProfile> series, string doubt)
    {
        var rows = Math.Max(RowsPerRecord.Max(), RowTimes.RowsOfAWeek(period));
        declaration.Set("mode", "merge");
        declaration.Set("window", rows, $"The number of rows to keep. Each row covers {DurationText.Of(period)}.");
        declaration.Set("period", DurationText.Of(period), "Inferred from the times of the rows.");
        var shape = Declaration.Shape("grid").With("keys", keys?.Path).With("times", TimesName);
        if (series.Count > 0) shape.NewLine().With("series", Paths(series));
        if (Numbers.Any()) shape.NewLine().With("rowSeries", Paths(Numbers));
        var sizes = series.Concat(Numbers).Select(
            profile => $"{FieldNameHints.Last(profile.Path)} {FieldList.Remark(profile, form.Items.Count)}{Missing(profile)}");
        declaration.Set("shape", shape.Block(), $"Values: {string.Join("; ", sizes)}.{doubt}");
        var others = profiles.Except([form.Station!, time!, .. series, .. Numbers])
            .Select(member => member.Path)
            .Where(path => path != keys?.Path && path != TimesName)
            .ToList();
        if (others.Count > 0)
            declaration.Remark($"The numeric grid omits {string.Join(", ", others)}. To keep all fields, remove \"period\" and \"shape\".");
    }

    // Protobuf omits zeros.
    private string Missing(FieldProfile profile) => profile.Count == form.Items.Count ? ""
        : $" (uncertain: if a missing value means 0, use {new FieldEntry(profile.Path) { Default = 0 }.ToValue()})";

    // Some senders omit unchanged fields.
    private bool MergePartial(string? device)
    {
        var partial = 0;
        var all = 0;
        var groups = byStation.Take(StationsMax)
            .SelectMany(items => items.GroupBy(item => device is null ? "" : $"{FieldProfile.At(item.Json, device)}"));
        foreach (var items in groups)
        {
            var names = items.Select(
                item => item.Json.EnumerateObject().Select(property => property.Name).ToHashSet(StringComparer.Ordinal)).ToList();
            all += names.Count - 1;
            partial += names.Skip(1).Where((own, before) => !names[before].IsSubsetOf(own)).Count();
        }

        if (partial * 20 <= all) return false;
        declaration.Set("mode", "merge", "Some items are partial updates that contain only the changed fields.");
        return true;
    }

    private void SetFields(IEnumerable<FieldProfile> chosen)
    {
        if (FieldList.Write(chosen, form.Items.Count, hasTypes: true) is { } fields) declaration.Set("fields", fields);
    }

    private static IEnumerable<string> Ids(IEnumerable<SampleItem> items, string path) =>
        items.Select(item => FieldProfile.At(item.Json, path)?.ToString()).OfType<string>();

    private bool AreParallel(string keys, string series)
    {
        var same = 0;
        var other = 0;
        foreach (var item in form.Items)
        {
            if (FieldProfile.At(item.Json, keys) is not { ValueKind: JsonValueKind.Array } names || names.GetArrayLength() == 0) continue;
            if (FieldProfile.At(item.Json, series) is not { ValueKind: JsonValueKind.Array } values) continue;
            if (values.GetArrayLength() == names.GetArrayLength()) same++;
            else other++;
        }

        return same > 19 * other;
    }

    private bool IsDistinct(string keys) => form.Items.Select(item => FieldProfile.At(item.Json, keys)).OfType<JsonElement>()
        .Where(names => names.ValueKind == JsonValueKind.Array)
        .All(names => names.EnumerateArray().DistinctBy(name => name.ToString()).Count() == names.GetArrayLength());

    private bool AreNumbers(string path) => form.Items.Select(item => FieldProfile.At(item.Json, path)).OfType<JsonElement>()
        .Where(list => list.ValueKind == JsonValueKind.Array).SelectMany(list => list.EnumerateArray()).Take(1_000)
        .All(value => value.ValueKind is JsonValueKind.Number or JsonValueKind.Null);

    [GeneratedRegex(@"^(?<prefix>.*\D)(?<number>[1-9]\d{0,3})$")]
    private static partial Regex Numbered();
}
