namespace Analytics.Actors.Kafka.Connections;

/// <summary>Times the silence of one connection from samples of its state. A slow transfer is no silence, because its bytes keep moving.</summary>
/// <param name="Role">The client's role, as in its log.</param>
/// <param name="SilentSince">The timestamp since which the connection has waited without progress; null if it waits for nothing.</param>
/// <param name="RespondedAt">The timestamp of the last sample with new bytes from the broker.</param>
internal sealed record ConnectionProgress(BrokerSocket Socket, string Role, TcpState State, long? SilentSince = null, long? RespondedAt = null)
{
    public ConnectionProgress Next(TcpState state, long now)
    {
        var hasReceived = state.Received != State.Received;
        var isUploading = state.IsSending && state.Acknowledged != State.Acknowledged;
        var hasConnected = State.IsConnecting && !state.IsConnecting;
        var waitingSince = hasReceived || isUploading || hasConnected ? now : SilentSince ?? now;
        var isWaiting = state.IsConnecting || state.IsSending || state.AwaitsResponse;
        return this with { State = state, SilentSince = isWaiting ? waitingSince : null, RespondedAt = hasReceived ? now : RespondedAt };
    }
}
