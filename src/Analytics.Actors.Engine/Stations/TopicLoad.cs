namespace Analytics.Actors.Engine.Stations;

/// <summary>The unfinished work that one group of related topics, or one topic outside any group, has caused in a shard.</summary>
internal sealed class TopicLoad
{
    /// <summary>The number of pending calls.</summary>
    public long Calls { get; set; }

    /// <summary>The estimated size of the inputs of those calls.</summary>
    public long InputBytes { get; set; }

    /// <summary>The number of station events in buffered records. Each of them is expected to cause a call.</summary>
    public long BufferedEvents { get; set; }

    public ReadAhead ReadAhead { get; } = new();

    public void Add(int calls, long inputBytes)
    {
        Calls += calls;
        InputBytes += inputBytes;
    }
}
