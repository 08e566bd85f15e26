using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Validation;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// Warns once per topic and shard when a record in mode <c>replace</c>, <c>append</c> or <c>device</c> erases data that mode <c>merge</c>
/// would keep.
/// </summary>
internal sealed class OverwriteWarning(WindowContext context)
{
    // Comparing every record with the window would cost more than applying it. After the first records, only a sample and the likely cases
    // are compared.
    private const int ComparedFirst = 1_000, ComparedEvery = 64;
    private const int NamesShownMax = 5;

    // A window of several entries keeps the older entries, and mode merge is not available for it.
    private bool isDone =
        context.Topic is not { Mode: UpdateMode.Replace or UpdateMode.Append or UpdateMode.Device, IsSpanContent: false, OutputOf: null }
        || (context.Topic.Shape == ShapeKind.Grid ? context.Topic.Mode != UpdateMode.Replace : context.Topic.Window > 1);

    // The quoted path of the key list, or empty if the topic has none. A nested path matches no field, so its keys always get the full
    // comparison.
    private readonly byte[] keysName = context.Topic.Aligned is { } aligned ? JsonBuilder.Quote(aligned.Keys) : [];

    private long seen;

    /// <summary>An item replaces another item.</summary>
    public void CompareItems(ReadOnlySpan<byte> newer, ReadOnlySpan<byte> older)
    {
        // That warning names mode merge too.
        isDone |= PartialUpdateCheck.WarnIfPartial(context, newer, older);
        if (isDone || !(IsSampled() || (newer.Length < older.Length && newer.Count((byte)',') < older.Count((byte)',')))) return;
        if (HaveSameLayout(newer, older)) return;
        if (FindErasedFields(newer, older) is { Count: > 0 } fields) Warn($"the field{(fields.Count > 1 ? "s" : "")} {List(fields)}");
        else if (FindErasedKeys(newer, older) is { Count: > 0 } keys) Warn($"the values of {context.Topic.Aligned!.Keys} {List(keys)}");
    }

    /// <summary>A grid replaces another grid.</summary>
    public void CompareGrids(GridColumns newer, GridColumns older)
    {
        if (isDone || newer.Axis != older.Axis || (newer.EndLocalMs - older.EndLocalMs) % newer.PeriodMs != 0) return;
        if (!IsSampled() && newer.RowCount >= older.RowCount && newer.Keys.Length >= older.Keys.Length) return;
        var columns = newer.Keys.Index().ToDictionary(key => Encoding.UTF8.GetString(key.Item), key => key.Index, StringComparer.Ordinal);
        var shift = (newer.EndLocalMs - older.EndLocalMs) / newer.PeriodMs;
        for (var series = 0; series < older.Keyed.Length && !isDone; series++)
        {
            for (var key = 0; key < older.Keys.Length && !isDone; key++)
            {
                var name = Encoding.UTF8.GetString(older.Keys[key]);
                var column = columns.GetValueOrDefault(name, -1);
                if (HasErased(older.Keyed[series], key, column < 0 ? null : newer.Keyed[series], column))
                    Warn($"values of {context.Plan.Series[series].Source} for {context.Topic.Grid!.Keys} {JsonText.Display(older.Keys[key])}");
            }
        }

        for (var series = 0; series < older.Single.Length && !isDone; series++)
        {
            if (older.Single[series] is { } column && HasErased(column, 0, newer.Single[series], 0))
                Warn($"values of {context.Plan.RowSeries[series].Source}");
        }

        // Periods that have left the window do not count.
        bool HasErased(GridColumn before, int beforeKey, GridColumn? after, int afterKey)
        {
            for (var row = Math.Max(0, shift); row < older.Count && row - shift < newer.Count; row++)
            {
                if (before.IsMissing(((int)row * before.Width) + beforeKey)) continue;
                if (after is null || after.IsMissing(((int)(row - shift) * after.Width) + afterKey)) return true;
            }

            return false;
        }
    }

    private bool IsSampled() => ++seen <= ComparedFirst || seen % ComparedEvery == 0;

    private void Warn(string what)
    {
        isDone = true;
        context.Times.Warn().Erased = what;
    }

    private List<string>? FindErasedFields(ReadOnlySpan<byte> newer, ReadOnlySpan<byte> older)
    {
        // The pipeline says what an absent field means, so the absence is intended.
        if (context.Topic.Absent != AbsentFields.Omit) return null;
        var present = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        for (var members = new ItemFields(newer); members.MoveNext();) present.Add(NameOf(members));
        var read = ReadFields.Of(context.Topic);
        var hasOwnDivision = context.Topic.Tariff is not null && TariffPositions.Of(context.Plan, newer).IsWholeDay;
        List<string> erased = [];
        for (var members = new ItemFields(older); members.MoveNext();)
        {
            var name = NameOf(members);
            if (members.HasValue && !present.Contains(name) && read.Contains(name) && !IsDispensable(name)
                && !(hasOwnDivision && read.IsTariffPosition(name)))
                erased.Add(JsonText.Display(members.Name[1..^1]));
        }

        return erased;
    }

    // A station can be named in several ways, and a default says what absence means.
    private bool IsDispensable(string name) => context.Topic.StationPaths.Contains(name, StringComparer.OrdinalIgnoreCase)
        || context.Topic.Fields.Any(field => field.Source == name && field.Default is not null);

    private List<string>? FindErasedKeys(ReadOnlySpan<byte> newer, ReadOnlySpan<byte> older) =>
        context.Topic.Aligned is null ? null : [.. KeysOf(older).Except(KeysOf(newer), StringComparer.Ordinal)];

    private List<string> KeysOf(ReadOnlySpan<byte> item)
    {
        var found = new JsonSlice[context.Plan.Locator.SlotCount];
        if (!context.Plan.Locator.TryLocate(item, found) || found[context.Plan.KeysSlot].Kind != JsonTokenType.StartArray) return [];
        var list = found[context.Plan.KeysSlot].Of(item);
        List<string> keys = [];
        foreach (var key in JsonList.Elements(list)) keys.Add(JsonText.Display(key.Of(list).Trim((byte)'"')));
        return keys;
    }

    // The usual case, which must not allocate: the same fields in the same order, and the same key list.
    private bool HaveSameLayout(ReadOnlySpan<byte> newer, ReadOnlySpan<byte> older)
    {
        var hasSameKeys = keysName.Length == 0;
        var these = new ItemFields(newer);
        for (var those = new ItemFields(older); those.MoveNext();)
        {
            if (!these.MoveNext() || !these.Name.SequenceEqual(those.Name)) return false;
            if (those.Name.SequenceEqual(keysName)) hasSameKeys = these.Value.SequenceEqual(those.Value);
        }

        return hasSameKeys;
    }

    private static string NameOf(in ItemFields member) => Encoding.UTF8.GetString(JsonText.Unescape(member.Name)).Trim();

    private static string List(List<string> names) =>
        string.Join(", ", names.Take(NamesShownMax)) + (names.Count > NamesShownMax ? ", ..." : "");
}
