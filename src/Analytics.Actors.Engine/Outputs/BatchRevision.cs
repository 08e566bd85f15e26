using System.Globalization;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>The place of an upload in its batch. Headers carry it, because a batch handler can replace the whole value of the upload.</summary>
/// <param name="IsComplete">True if no station has an outstanding outcome, and this revision and the earlier ones in the topic have all results.</param>
internal readonly record struct BatchRevision(int Number, bool IsComplete)
{
    /// <summary>Recomputed revisions are above this number. A node counts live revisions up from 1, so a late one cannot reach it.</summary>
    public const int LiveMax = 1_000_000;

    public bool IsRecomputed => Number > LiveMax;

    public KeyValuePair<string, string> RevisionHeader => new(Header.Revision, Number.ToString(CultureInfo.InvariantCulture));

    public KeyValuePair<string, string> CompleteHeader => new(Header.Complete, IsComplete ? "true" : "false");
}
