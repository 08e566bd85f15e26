using System.Globalization;

namespace Analytics.Actors.Tool.Recompute;

/// <summary>Describes the upload behind a batch handler's payload, which a repeated run cannot read from the payload itself.</summary>
/// <param name="Stations">A hash of the upload's stations. It tells the revisions of one batch apart.</param>
/// <param name="Digest">A hash of their outcomes.</param>
internal readonly record struct PayloadMark(int Revision, ulong Stations, ulong Digest)
{
    public const string Header = "aa-recomputed-from";

    public static PayloadMark Of(RecomputedUpload upload, int revision) => new(
        revision, RecomputedUpload.Hash(string.Join('\n', upload.Outcomes().Select(outcome => outcome.Station))),
        RecomputedUpload.Hash(string.Join('\n', upload.Outcomes().Select(outcome => outcome.Digest))));

    public static PayloadMark? Parse(string? text) =>
        text?.Split(':') is [var first, var second, var third] && int.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
        && ulong.TryParse(second, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var stations)
        && ulong.TryParse(third, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var digest)
            ? new PayloadMark(revision, stations, digest) : null;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Revision}:{Stations:x}:{Digest:x}");
}
