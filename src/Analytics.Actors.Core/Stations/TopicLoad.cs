namespace Analytics.Actors.Core.Stations;

/// <summary>The unfinished work that the records of one source topic have caused in a shard.</summary>
internal sealed class TopicLoad
{
    /// <summary>The number of pending calls. A buffered record counts as one call for each of its stations.</summary>
    public long Calls { get; set; }
}
