namespace Analytics.Actors.Node.Relay;

/// <summary>The limits that bound the memory and the waiting times of a relay connection.</summary>
/// <param name="FrameBytesMax">The largest encoded message. The sender drops a larger run, and the subscriber then fetches it from Kafka.</param>
/// <param name="QueueBytesMax">The most bytes that the unsent messages for one node may hold. Beyond this limit, the connection is closed.</param>
internal sealed record RelayLimits(int FrameBytesMax, long QueueBytesMax)
{
    /// <summary>The time for connecting and both handshakes. It includes the time that the peer needs to learn about this member.</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The time after which a connection is closed if the peer does not take a write.</summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The first pause before a reconnect. It doubles with each failure up to <see cref="BackoffMax"/>.</summary>
    public TimeSpan BackoffMin { get; init; } = TimeSpan.FromMilliseconds(100);

    public TimeSpan BackoffMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The pause before an incompatible node is asked again. An application can turn traces on or off without a restart.</summary>
    public TimeSpan MismatchPause { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Returns limits that admit the largest record, even if its station events are larger than the record itself.</summary>
    public static RelayLimits For(int recordBytesMax) => new(2 * recordBytesMax + (4 << 20), 2L * recordBytesMax + (64 << 20));
}
