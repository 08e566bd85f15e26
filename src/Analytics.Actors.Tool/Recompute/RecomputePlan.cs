using System.Collections;
using System.Globalization;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tool.Recompute;

/// <summary>
/// Compares recomputed uploads with the output topic. It selects the uploads that would change a station's latest recomputed outcome, and
/// their revision. The topic is the only record of earlier runs, so a run can be repeated from any machine.
/// </summary>
internal sealed class RecomputePlan
{
    // A higher number comes from another application, and would leave no room for further revisions.
    private const int RevisionMax = 2_000_000_000;

    private readonly BitArray selected;
    private readonly int highest;

    private RecomputePlan(BitArray selected, int highest)
    {
        this.selected = selected;
        this.highest = highest;
    }

    /// <summary>The revision of a batch's first upload in this run.</summary>
    public int Revision => highest + 1;

    public int Count => Enumerable.Range(0, selected.Length).Count(IsSelected);

    /// <param name="existing">The records of the output topic, each partition in offset order.</param>
    /// <param name="outcomesInMemory">The comparison takes several passes if there are more outcomes than this.</param>
    /// <param name="withHandler">True if the uploads are published as the payloads of a batch handler.</param>
    public static RecomputePlan Of(
        string module, RecomputeSpool<SpooledUpload> uploads, IEnumerable<FetchedRecord> existing, int outcomesInMemory = 500_000, bool withHandler = false)
    {
        using var published = NewSpool();
        using var computed = NewSpool();
        var highest = BatchRevision.LiveMax;
        foreach (var fetched in existing)
        {
            // The payload of a replay has its revision only in this header.
            if (int.TryParse(fetched.Header(Header.Revision), CultureInfo.InvariantCulture, out var revision) && revision < RevisionMax)
                highest = Math.Max(highest, revision);
            if (PayloadMark.Parse(fetched.Header(PayloadMark.Header)) is { } mark && fetched.Header(Header.Batch) is { } batch)
            {
                if (mark.Revision < RevisionMax) highest = Math.Max(highest, mark.Revision);
                Add(published, -1, batch, mark);
                continue;
            }

            var value = ResultRows.ToSingle(fetched.Record.Value, fetched.Header(Header.Row));
            if (RecomputedUpload.Read(value.Span) is not { } upload || upload.Module != module) continue;
            if (upload.Revision < RevisionMax) highest = Math.Max(highest, upload.Revision);
            if (fetched.Header(Header.Recomputed) == "true"
                && (upload.BatchHeader ?? fetched.Header(Header.ResultId)) is { } id)
                Add(published, -1, id, upload);
        }

        foreach (var (index, spooled) in uploads.Read().Index())
        {
            var upload = RecomputedUpload.Read(spooled.Json)!;
            if (withHandler) Add(computed, index, spooled.Id, PayloadMark.Of(upload, 0));
            else Add(computed, index, spooled.Id, upload);
        }

        var selected = new BitArray(uploads.Count);
        var passes = (ulong)(((long)published.Count + computed.Count) / outcomesInMemory + 1);
        for (var pass = 0UL; pass < passes; pass++) Select(published, computed, outcome => outcome.Batch % passes == pass, selected);
        return new RecomputePlan(selected, highest);
    }

    /// <summary>Returns true if the upload with this index in the spool must be published.</summary>
    public bool IsSelected(int index) => selected[index];

    /// <summary>Returns the revision for an upload that has this revision in the offline run.</summary>
    public int RevisionOf(int offlineRevision) => highest + offlineRevision;

    private static void Select(
        RecomputeSpool<Outcome> published, RecomputeSpool<Outcome> computed, Func<Outcome, bool> isInPass, BitArray selected)
    {
        Dictionary<ulong, ulong> current = [];
        Dictionary<ulong, int> lastUpload = [];
        foreach (var outcome in published.Read().Where(isInPass)) current[outcome.Id] = outcome.Digest;
        foreach (var outcome in computed.Read().Where(isInPass)) lastUpload[outcome.Id] = outcome.Upload;
        List<Outcome> upload = [];
        foreach (var outcome in computed.Read().Where(isInPass))
        {
            if (upload.Count > 0 && upload[0].Upload != outcome.Upload) Decide();
            upload.Add(outcome);
        }

        Decide();

        // An outcome that a later revision of this run replaces is no reason to publish.
        void Decide()
        {
            if (upload.Exists(
                outcome => lastUpload[outcome.Id] == outcome.Upload && current.GetValueOrDefault(outcome.Id) != outcome.Digest))
            {
                selected[upload[0].Upload] = true;
                foreach (var outcome in upload) current[outcome.Id] = outcome.Digest;
            }

            upload.Clear();
        }
    }

    private static void Add(RecomputeSpool<Outcome> spool, int index, string id, RecomputedUpload upload)
    {
        var batch = RecomputedUpload.Hash($"{upload.Key}\n{id}");
        foreach (var (station, digest) in upload.Outcomes())
            spool.Add(new Outcome(index, batch, RecomputedUpload.Hash($"{id}\n{station}"), digest));
    }

    private static void Add(RecomputeSpool<Outcome> spool, int index, string id, PayloadMark mark) =>
        spool.Add(new Outcome(index, RecomputedUpload.Hash(id), RecomputedUpload.Hash($"{id}\n{mark.Stations}"), mark.Digest));

    private static RecomputeSpool<Outcome> NewSpool() => new(
        (writer, outcome) =>
        {
            writer.Write(outcome.Upload);
            writer.Write(outcome.Batch);
            writer.Write(outcome.Id);
            writer.Write(outcome.Digest);
        },
        reader => new Outcome(reader.ReadInt32(), reader.ReadUInt64(), reader.ReadUInt64(), reader.ReadUInt64()));

    /// <summary>One station's outcome in an upload, as hashes.</summary>
    /// <param name="Id">Identifies the station within its batch.</param>
    private readonly record struct Outcome(int Upload, ulong Batch, ulong Id, ulong Digest);
}
