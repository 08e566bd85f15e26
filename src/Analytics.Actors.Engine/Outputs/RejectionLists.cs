using System.Buffers;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>
/// Bounds the dead letters that one record causes in a shard. The first rejected items get a dead letter each. The others are collected in lists by their
/// reason, so that they neither fill the memory nor push older dead letters out of the store.
/// </summary>
/// <remarks>Invariant: every list is written before the checkpoint that contains its record.</remarks>
/// <param name="singleMax">The number of a record's items that get their own dead letter.</param>
internal sealed class RejectionLists(int singleMax, Action<DeadLetter> write)
{
    private readonly OrderedDictionary<(SourcePartition Source, string Code, RejectedForm Form), ItemList> lists = [];

    // The declarations of one source have different names, so the topic is no part of this.
    private (int Partition, long Offset, long TimestampMs) record;
    private int itemCount;

    public bool IsEmpty => lists.Count == 0;

    public void Add(DeadLetter deadLetter)
    {
        if (deadLetter.Form is not (RejectedForm.Item or RejectedForm.Element))
        {
            write(deadLetter);
            return;
        }
        var source = (deadLetter.Source.Partition, deadLetter.Offset, deadLetter.RecordTimestampMs);
        if (source != record)
        {
            Flush();
            (record, itemCount) = (source, 0);
        }
        // Half of a list is large enough for a dead letter of its own.
        if (++itemCount > singleMax && RejectedItems.EntryOf(deadLetter) is { Length: < DeadLetter.KeptBytesMax / 2 } entry) Collect(deadLetter, entry);
        else write(deadLetter);
    }

    /// <summary>Writes the lists that are still open.</summary>
    public void Flush()
    {
        if (IsEmpty) return;
        foreach (var list in lists.Values) write(list.ToDeadLetter());
        lists.Clear();
    }

    private void Collect(DeadLetter deadLetter, byte[] entry)
    {
        var key = (deadLetter.Source, deadLetter.Reason.Code, deadLetter.Form);
        if (lists.TryGetValue(key, out var list) && list.TryAdd(deadLetter.Station, entry)) return;
        if (list is not null) write(list.ToDeadLetter());
        // The bytes of an item may be a slice of a pooled buffer.
        lists[key] = new ItemList(deadLetter with { Bytes = deadLetter.Bytes.ToArray() }, entry);
    }

    private sealed class ItemList
    {
        private readonly ArrayBufferWriter<byte> json = new();
        private readonly DeadLetter first;
        private string station;
        private int count = 1;

        public ItemList(DeadLetter first, byte[] entry)
        {
            this.first = first;
            station = first.Station;
            json.Write("["u8);
            json.Write(entry);
        }

        public bool TryAdd(string itemStation, byte[] entry)
        {
            if (json.WrittenCount + entry.Length + 2 > DeadLetter.KeptBytesMax) return false;
            json.Write(","u8);
            json.Write(entry);
            if (itemStation != station) station = "";
            count++;
            return true;
        }

        public DeadLetter ToDeadLetter()
        {
            if (count == 1) return first;
            byte[] bytes = [.. json.WrittenSpan, (byte)']'];
            var owner = station == first.Station ? "" : $", of station {first.Station}";
            var detail = FormattableString.Invariant($"This dead letter lists {count:N0} items of one record. The first one{owner}: {first.Reason.Detail}");
            return first with
            {
                Form = first.Form == RejectedForm.Item ? RejectedForm.Items : first.Form, Station = station, Reason = first.Reason with { Detail = detail },
                Bytes = bytes, Length = bytes.Length, Checksum = Checksum.Of(bytes),
            };
        }
    }
}
