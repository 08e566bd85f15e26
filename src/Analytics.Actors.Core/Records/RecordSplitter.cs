using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Lenient;

namespace Analytics.Actors.Core.Records;

/// <summary>
/// Splits a record into items according to the topic's envelope, and groups the items by station. Items are slices of the record, and only ids are
/// copied. Invalid input is parsed leniently, and ambiguous input is rejected. A bad item is rejected alone if it can be separated from the rest of
/// the record. Malformed input never causes an exception.
/// </summary>
internal static class RecordSplitter
{
    /// <summary>The maximum nesting depth of objects and lists in a record.</summary>
    public const int DepthMax = 64;

    /// <summary>The default size limit of a decompressed value, in bytes.</summary>
    private const int BytesMax = 16 * 1024 * 1024;

    /// <summary>
    /// Splits the value of one record. The rejection codes are <c>empty</c>, <c>not-json</c>, <c>invalid-utf8</c>, <c>too-deep</c>,
    /// <c>duplicate-key</c>, <c>wrong-envelope</c>, <c>item-not-object</c>, <c>no-id</c>, <c>invalid-id</c>, <c>wrapped</c>, <c>not-supported</c>,
    /// <c>too-large</c>, <c>too-many-items</c> and <c>too-many-fields</c>.
    /// </summary>
    /// <param name="into">Receives the result, which replaces its previous content.</param>
    /// <param name="bytesMax">The size limit of a decompressed value, in bytes.</param>
    /// <param name="key">The record key, used if the value names no station.</param>
    public static void Split(
        TopicConfiguration topic, ReadOnlyMemory<byte> value, SplitRecord into, int bytesMax = BytesMax, ReadOnlyMemory<byte> key = default)
    {
        var plan = EnvelopePlan.For(topic);
        var content = topic.Unwrap.Count == 0 ? new Unwrapping.Content(value) : Unwrapping.Unwrap(topic.Unwrap, value, bytesMax, into.Connect);
        if (content.Reason is { } reason)
        {
            RejectWhole(plan, value, reason, into);
            return;
        }

        try
        {
            // A byte order mark is ignored.
            Split(plan, content.Value.Span.StartsWith("\uFEFF"u8) ? content.Value[3..] : content.Value, key, into);
        }
        catch (RecordLimitException exceeded)
        {
            RejectWhole(plan, value, exceeded.Reason, into);
            return;
        }
        if (content.Removes) into.ConvertToRemoval();
        else if (into.Rejected is [{ Form: RejectedForm.Record } whole] && into.Events.Count == 0)
            into.Rejected[0] = whole with { Bytes = value, Reason = Unwrapping.Explain(topic, value, bytesMax) ?? whole.Reason };
    }

    /// <summary>Splits a single item that was taken from a record. The item is treated as a record without an envelope.</summary>
    public static void SplitItem(TopicConfiguration topic, ReadOnlyMemory<byte> item, SplitRecord into)
    {
        Split(OfItems(topic), item, into);
        for (var i = 0; i < into.Rejected.Count; i++) into.Rejected[i] = into.Rejected[i] with { Form = RejectedForm.Item };
    }

    /// <summary>Returns the configuration that reads one item of a topic as a record.</summary>
    public static TopicConfiguration OfItems(TopicConfiguration topic) =>
        topic with { Envelope = [new EnvelopeForm(EnvelopeKind.Object)], Scope = TopicScope.Station, Unwrap = [] };

    internal static void RejectWhole(EnvelopePlan plan, ReadOnlyMemory<byte> value, Rejection reason, SplitRecord into)
    {
        into.Clear(plan.IsGlobal);
        into.Rejected.Add(new RejectedItem(0, reason, value, RejectedForm.Record));
    }

    private static void Split(EnvelopePlan plan, ReadOnlyMemory<byte> json, ReadOnlyMemory<byte> key, SplitRecord into)
    {
        if (json.IsEmpty)
        {
            RejectWhole(plan, json, new Rejection("empty", "The record has no value."), into);
            return;
        }

        var isRead = new RecordReader(plan, json, into, key).TrySplit();
        if (isRead && into.Rejected.TrueForAll(item => item.Reason.Code == "duplicate-key")) return;
        if (SplitLeniently(plan, json, key, isRead, into) is { } rejection) RejectWhole(plan, json, rejection, into);
        // If lenient parsing finds no station either, report the errors of the original bytes.
        else if (isRead && into.Events.Count == 0) new RecordReader(plan, json, into, key).TrySplit();
    }

    /// <returns>The reason if the whole record is unreadable; otherwise null.</returns>
    private static Rejection? SplitLeniently(EnvelopePlan plan, ReadOnlyMemory<byte> json, ReadOnlyMemory<byte> key, bool isRead, SplitRecord into)
    {
        if (!isRead)
        {
            into.Clear(plan.IsGlobal);
            json = LenientText.FromUtf16(json.Span) ?? json;
        }

        var repaired = LenientReader.Read(json, plan.Schema, out var items, out var flaw, RecordLimits.ItemsMax);
        if (repaired is { } text && flaw is null)
        {
            var isList = JsonScanner.At(text.Span, JsonScanner.SkipSpace(text.Span, 0)) == '[' && !plan.AllowsList && !plan.IsGlobal
                && plan.ObjectRank != EnvelopePlan.NoRank;
            if (isRead && text.Equals(json) && !isList) return null;
            if (!new RecordReader(isList ? plan.AsList : plan, text, into, key).TrySplit())
                flaw = StringRepair.InvalidUtf8("A string", text.Span);
            for (var i = 0; i < into.Rejected.Count; i++) into.Rejected[i] = items?.WithOriginal(into.Rejected[i]) ?? into.Rejected[i];
        }

        if (isRead || (flaw is null && into.Events.Count > 0)) return null;
        return JsonFaults.FindSyntaxError(json.Span) ?? flaw;
    }
}
