using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Batches;

/// <summary>The content of a batch's next upload: the stations that no earlier upload has reported, by their outcome.</summary>
internal struct UnreportedOutcomes
{
    public SmallList<KeyValuePair<string, ReadOnlyMemory<byte>>> Results;
    public SmallList<string> Failed, Missing;

    /// <summary>The results that their stations have not stored themselves; null if there are none.</summary>
    public List<KeyValuePair<string, ReadOnlyMemory<byte>>>? Unkept;

    private readonly ArraySegment<BatchMember> members;

    public UnreportedOutcomes(ArraySegment<BatchMember> members)
    {
        this.members = members;
        foreach (ref readonly var member in members.AsSpan())
        {
            if (member.IsUploaded) continue;
            if (member.Outcome == Outcome.Result) AddResult(member);
            else if (member.Outcome == Outcome.Error) Failed.Add(member.Station);
            else Missing.Add(member.Station);
        }
    }

    /// <summary>Takes the version and the forecast's start from the first result, and lists the stations that differ.</summary>
    public readonly Provenance ProvenanceOf(long? pipelineVersion, long recordMs)
    {
        string? version = null;
        long? startMs = null;
        List<KeyValuePair<string, string>>? otherVersions = null;
        List<KeyValuePair<string, long?>>? otherStarts = null;
        foreach (ref readonly var member in members.AsSpan())
        {
            if (!member.HasResult) continue;
            if (version is null)
            {
                version = member.Detail;
                startMs = member.ForecastStartMs;
            }

            if (member.Detail != version) Add(ref otherVersions, member.Station, member.Detail);
            if (member.ForecastStartMs != startMs) Add(ref otherStarts, member.Station, member.ForecastStartMs);
        }

        return new Provenance(version, pipelineVersion, recordMs)
        {
            OtherVersions = otherVersions, ForecastStartMs = startMs, OtherForecastStarts = otherStarts,
        };
    }

    private static void Add<T>(ref List<KeyValuePair<string, T>>? list, string station, T value)
    {
        list ??= [];
        list.Add(KeyValuePair.Create(station, value));
    }

    private void AddResult(in BatchMember member)
    {
        Results.Add(KeyValuePair.Create(member.Station, member.Result));
        if (!member.IsKept) Add(ref Unkept, member.Station, member.Result);
    }
}
