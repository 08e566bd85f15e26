namespace Analytics.Actors.Tool.Import;

/// <summary>The outcome of importing one configuration key.</summary>
internal enum KeyOutcome
{
    /// <summary>The key was imported. The text names its new location.</summary>
    Taken,

    /// <summary>The key is not needed. The text explains why.</summary>
    NotNeeded,

    /// <summary>The key cannot be imported. The text explains why and what to do.</summary>
    Refused,

    /// <summary>The key's value is unknown, so nothing was written. The text names where the value belongs.</summary>
    NotKnown,
}

/// <summary>One key of a Python configuration, with the outcome of its import.</summary>
/// <param name="Key">The key's dot-separated path.</param>
/// <param name="Variable">The environment variable that sets the key for a node; null if there is none.</param>
internal sealed record ImportedKey(string Key, KeyOutcome Outcome, string Text, string? Variable = null)
{
    /// <summary>Set if the key was imported.</summary>
    public ImportTarget? Target { get; init; }
}
