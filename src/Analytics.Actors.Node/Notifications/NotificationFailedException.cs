namespace Analytics.Actors.Node.Notifications;

/// <summary>
/// A target did not accept a message. The reason contains no part of the target's URL, and there is no inner exception, because the
/// messages of libraries and servers can quote the URL.
/// </summary>
/// <param name="retryAfter">How long the target asks not to be contacted.</param>
internal sealed class NotificationFailedException(string reason, TimeSpan retryAfter = default) : Exception(reason)
{
    public TimeSpan RetryAfter => retryAfter;

    /// <summary>True if the failure will probably last until an operator acts, as with a wrong password.</summary>
    public bool IsPermanent { get; init; }
}
