using Analytics.Actors.Tool.RecordFiles;

namespace Analytics.Actors.Tool.Recompute;

/// <summary>A temporary file of entries that are written once and then read several times. The entries stay out of memory.</summary>
internal sealed class RecomputeSpool<T>(Action<BinaryWriter, T> write, Func<BinaryReader, T> read) : IDisposable
{
    private readonly FileStream file = TemporaryFile.Create();
    private BinaryWriter? writer;

    public int Count { get; private set; }

    public void Add(T entry)
    {
        write(writer ??= new BinaryWriter(file), entry);
        Count++;
    }

    public void Clear()
    {
        file.SetLength(0);
        Count = 0;
    }

    /// <summary>Reads all entries in order. Only one enumeration may be in progress.</summary>
    public IEnumerable<T> Read()
    {
        file.Position = 0;
        using var reader = new BinaryReader(file, System.Text.Encoding.UTF8, leaveOpen: true);
        for (var index = 0; index < Count; index++) yield return read(reader);
    }

    public void Dispose()
    {
        writer?.Dispose();
        file.Dispose();
    }
}

/// <summary>A recomputed upload that waits in a spool.</summary>
/// <param name="Id">The batch id, or an id that tells a single result from the station's other results.</param>
/// <param name="IsComplete">True if the upload completes its batch.</param>
internal readonly record struct SpooledUpload(string Id, byte[] Json, bool IsComplete = true)
{
    public static RecomputeSpool<SpooledUpload> NewSpool() => new(
        (writer, upload) =>
        {
            writer.Write(upload.Id);
            writer.Write(upload.Json.Length);
            writer.Write(upload.Json);
            writer.Write(upload.IsComplete);
        },
        reader => new SpooledUpload(reader.ReadString(), reader.ReadBytes(reader.ReadInt32()), reader.ReadBoolean()));
}
