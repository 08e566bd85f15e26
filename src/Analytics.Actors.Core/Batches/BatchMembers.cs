namespace Analytics.Actors.Core.Batches;

/// <summary>The members of a batch, by station. Most batches have one member, which needs no dictionary.</summary>
internal struct BatchMembers
{
    private BatchMember? only;
    private Dictionary<string, BatchMember>? several;

    public readonly int Count => several?.Count ?? (only is null ? 0 : 1);

    public readonly IEnumerable<BatchMember> All => several?.Values ?? (IEnumerable<BatchMember>)(only is null ? [] : [only]);

    public readonly BatchMember? Find(string station) => several?.GetValueOrDefault(station) ?? (only?.Station == station ? only : null);

    /// <summary>Returns the station's member, and adds one if the station has none.</summary>
    public BatchMember Of(string station)
    {
        if (Find(station) is { } known) return known;
        if (only is not null)
        {
            several = new(StringComparer.Ordinal) { [only.Station] = only };
            only = null;
        }

        return several is null ? only = new BatchMember(station) : several[station] = new BatchMember(station);
    }

    public void Remove(BatchMember member)
    {
        if (only == member) only = null;
        several?.Remove(member.Station);
    }
}
