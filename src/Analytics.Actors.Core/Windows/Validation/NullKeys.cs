using System.Text.Json;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Windows.Validation;

/// <summary>Removes the guns that have no number from an item, so that the values of the other guns can be used.</summary>
internal static class NullKeys
{
    /// <summary>The item without the null keys and without their values in each series; null if it has no such key.</summary>
    public static byte[]? Remove(WindowPlan plan, ReadOnlySpan<byte> item)
    {
        if (plan.KeysSlot < 0 || item.IndexOf("null"u8) < 0) return null;
        var found = new JsonSlice[plan.Locator.SlotCount];
        if (!plan.Locator.TryLocate(item, found) || found[plan.KeysSlot].Kind != JsonTokenType.StartArray) return null;
        var keys = JsonList.Elements(found[plan.KeysSlot].Of(item));
        if (keys.TrueForAll(key => key.HasValue)) return null;

        var lists = plan.Series.Select(series => series.Slot).Concat(plan.KeyPartSlots).Append(plan.KeysSlot).Distinct()
            .Select(slot => found[slot]).Where(list => list.Kind == JsonTokenType.StartArray).OrderBy(list => list.Start);
        using var rest = new PooledBuffer();
        var copied = 0;
        foreach (var list in lists)
        {
            // A list of another length is left as it is: it may already lack these guns, and the caller checks its length.
            var elements = JsonList.Elements(list.Of(item));
            if (elements.Count != keys.Count) continue;
            var kept = new JsonBuilder(list.Length).StartList();
            for (var index = 0; index < keys.Count; index++)
                if (keys[index].HasValue) kept.Value(elements[index].Of(list.Of(item)));
            rest.Add(item[copied..list.Start]).Add(kept.EndList().ToArray());
            copied = list.Start + list.Length;
        }

        return rest.Add(item[copied..]).ToArray();
    }
}
