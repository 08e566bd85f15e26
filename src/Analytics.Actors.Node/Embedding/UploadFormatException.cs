namespace Analytics.Actors.Node.Embedding;

/// <summary>An upload does not fit the type of its reader. The upload is not done, so the group's next reader starts with it.</summary>
/// <param name="message">The position of the upload, the property and the remedy.</param>
/// <param name="inner">The exception of the type's own code, or null.</param>
public sealed class UploadFormatException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>Gets the partition of the upload in the module's output topic.</summary>
    public int Partition { get; init; }

    /// <summary>Gets the offset of the upload.</summary>
    public long Offset { get; init; }

    /// <summary>Gets the property that does not fit, such as <c>Cost.Guns[].Kw</c>. It is null if no single property is the cause.</summary>
    public string? Property { get; init; }
}
