namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>
/// The recent samples of one key, sorted and compressed in chunks. A sample in order is appended to the last chunk. Any other sample
/// rewrites one chunk, so the cost of a sample does not depend on the number of samples.
/// </summary>
internal sealed class SampleChunks(SampleBuffers buffers)
{
    private const int ChunkSamples = 192;

    private readonly List<Chunk> chunks = [];

    // The state of the encoder at the end of the last chunk, and the last sample there.
    private readonly SampleCodec tail = new(buffers.Width);
    private Sample last;

    /// <summary>The time of the newest sample, or <see cref="long.MinValue"/> if there is none.</summary>
    public long NewestMs => chunks.Count == 0 ? long.MinValue : last.TimeMs;

    public long OldestMs => chunks[0].First.TimeMs;

    public int Count => chunks.Count;

    public int SampleCount { get; private set; }

    /// <summary>
    /// A stored sample that the caller has marked. It becomes null when that sample is dropped, or when a sample up to it changes.
    /// </summary>
    public Sample? UnchangedThrough { get; set; }

    public long SizeBytes
    {
        get
        {
            var bytes = 0L;
            foreach (var chunk in chunks) bytes += chunk.Bytes.Length + 80;
            return bytes;
        }
    }

    public ReadOnlySpan<byte> BytesOf(int chunk) => chunks[chunk].Bytes.AsSpan(0, chunks[chunk].Length);

    /// <summary>Decodes one chunk into a shared list, which is valid until the next call on any window of the topic.</summary>
    public SampleList Decode(int chunk)
    {
        buffers.Decoded.Clear();
        buffers.Codec.ReadAll(BytesOf(chunk), buffers.Decoded);
        return buffers.Decoded;
    }

    /// <summary>Removes samples from the start of the oldest chunk.</summary>
    /// <param name="samples">The decoded oldest chunk.</param>
    public void RemoveOldest(SampleList samples, int count)
    {
        samples.RemoveFirst(count);
        Rewrite(0, samples);
        if (chunks.Count == 0 || (UnchangedThrough is { } marked && marked.Compare(chunks[0].First) < 0)) UnchangedThrough = null;
    }

    /// <summary>Adds a sample. The values of a repeat overwrite the stored ones. Returns false if nothing has changed.</summary>
    public bool Add(in Sample sample, ReadOnlySpan<double> values)
    {
        if (chunks.Count == 0 || sample.Compare(last) > 0)
        {
            if (chunks.Count == 0 || chunks[^1].Count >= ChunkSamples) StartChunk(sample);
            Append(chunks[^1], tail, sample, values);
            last = sample;
            return true;
        }

        var chunk = ChunkOf(sample);
        var samples = Decode(chunk);
        var index = samples.Find(sample);
        var isChanged = index == samples.Count || samples[index].Compare(sample) != 0;
        var stored = isChanged ? samples.Insert(index, sample) : samples.ValuesOf(index);
        for (var column = 0; column < values.Length; column++)
        {
            if (double.IsNaN(values[column]) || values[column] == stored[column]) continue;
            stored[column] = values[column];
            isChanged = true;
        }

        if (!isChanged) return false;
        NoteChange(sample);
        Rewrite(chunk, samples);
        return true;
    }

    /// <summary>Removes a sample. Returns false if it is not stored.</summary>
    public bool Remove(in Sample sample)
    {
        if (chunks.Count == 0) return false;
        var chunk = ChunkOf(sample);
        var samples = Decode(chunk);
        var index = samples.Find(sample);
        if (index == samples.Count || samples[index].Compare(sample) != 0) return false;
        samples.RemoveAt(index);
        NoteChange(sample);
        Rewrite(chunk, samples);
        return true;
    }

    /// <summary>The chunk that holds a sample, or that would hold it.</summary>
    public int ChunkOf(in Sample sample)
    {
        var (low, high) = (0, chunks.Count - 1);
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            if (chunks[middle].First.Compare(sample) <= 0) low = middle;
            else high = middle - 1;
        }

        return low;
    }

    private void NoteChange(in Sample sample)
    {
        if (UnchangedThrough is { } marked && sample.Compare(marked) <= 0) UnchangedThrough = null;
    }

    private void StartChunk(in Sample first)
    {
        if (chunks is [.., var full]) Array.Resize(ref full.Bytes, full.Length);
        chunks.Add(new Chunk(first));
        tail.Reset();
    }

    private void Append(Chunk chunk, SampleCodec codec, in Sample sample, ReadOnlySpan<double> values)
    {
        var length = codec.Write(sample, values, buffers.Encoded);
        if (chunk.Length + length > chunk.Bytes.Length) Array.Resize(ref chunk.Bytes, (chunk.Length + length) * 17 / 16 + 16);
        buffers.Encoded.AsSpan(0, length).CopyTo(chunk.Bytes.AsSpan(chunk.Length));
        chunk.Length += length;
        chunk.Count++;
        SampleCount++;
    }

    private void Rewrite(int index, SampleList samples)
    {
        var isLast = index == chunks.Count - 1;
        var codec = isLast ? tail : buffers.Codec;
        SampleCount -= chunks[index].Count;
        chunks.RemoveAt(index);
        var size = samples.Count > 2 * ChunkSamples ? ChunkSamples + 1 : samples.Count;
        for (var from = 0; from < samples.Count; from += size)
        {
            var chunk = new Chunk(samples[from]);
            codec.Reset();
            for (var at = from; at < Math.Min(from + size, samples.Count); at++) Append(chunk, codec, samples[at], samples.ValuesOf(at));
            Array.Resize(ref chunk.Bytes, chunk.Length);
            chunks.Insert(index++, chunk);
        }

        if (!isLast) return;
        if (samples.Count > 0) last = samples[samples.Count - 1];
        // The encoder must continue from the end of the chunk that is the last one now.
        else if (chunks.Count > 0) Rewrite(chunks.Count - 1, Decode(chunks.Count - 1));
    }

    private sealed class Chunk(Sample first)
    {
        public readonly Sample First = first;
        public byte[] Bytes = [];
        public int Length, Count;
    }
}

/// <summary>The scratch buffers that the sampled windows of one topic share within a shard.</summary>
internal sealed class SampleBuffers
{
    private readonly Aggregation[] spans;

    public SampleBuffers(SampleLayout layout)
    {
        Layout = layout;
        Width = layout.Columns.Length;
        Codec = new SampleCodec(Width);
        Decoded = new SampleList(Width);
        Encoded = new byte[Codec.BytesMax];
        spans = [.. layout.Aggregations.Where(aggregation => aggregation.LengthColumn >= 0)];
    }

    public SampleLayout Layout { get; }
    public int Width { get; }
    public SampleCodec Codec { get; }
    public SampleList Decoded { get; }
    public byte[] Encoded { get; }

    /// <summary>
    /// The latest time that a sample describes: its own time, or the end of its span or of the span that it has replaced.
    /// </summary>
    public long ReachOf(in Sample sample, ReadOnlySpan<double> values)
    {
        var reachMs = sample.TimeMs + sample.InheritedSeconds * 1_000L;
        foreach (var span in spans)
        {
            // An amount without a length belongs to the period that contains its time, even on a boundary.
            var lengthMs = values[span.LengthColumn] > 0 ? (long)values[span.LengthColumn] : double.IsNaN(values[span.Column]) ? 0 : 1;
            reachMs = Math.Max(reachMs, sample.TimeMs + lengthMs);
        }

        return reachMs;
    }
}
