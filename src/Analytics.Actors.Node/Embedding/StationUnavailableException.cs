namespace Analytics.Actors.Node.Embedding;

/// <summary>
/// A question to a station was refused: too many questions are open, the answer is too large, or the embedded node has stopped.
/// </summary>
/// <param name="message">The reason and the remedy.</param>
public sealed class StationUnavailableException(string message) : Exception(message)
{
    /// <summary>Gets whether too many questions were open. The same question can then succeed shortly afterwards.</summary>
    public bool IsOverloaded { get; init; }
}
