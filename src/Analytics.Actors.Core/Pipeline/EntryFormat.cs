namespace Analytics.Actors.Core.Pipeline;

/// <summary>Finds the frames of the device protocol in record values that are entries of a log.</summary>
internal abstract class EntryFormat
{
    /// <summary>The settings as text. Formats with the same rule read every record in the same way.</summary>
    public abstract string Rule { get; }

    /// <summary>Adds the frames of a value, each with the id of its device. Returns the reason for a dead letter, or null.</summary>
    public abstract (string Code, string Detail)? Read(
        ReadOnlyMemory<byte> value, ReadOnlyMemory<byte> key, List<(ReadOnlyMemory<byte> Device, ReadOnlyMemory<byte> Frame)> frames);
}
