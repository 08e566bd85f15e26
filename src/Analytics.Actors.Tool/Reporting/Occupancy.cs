namespace Analytics.Actors.Tool.Reporting;

/// <summary>
/// When a gun was occupied, in a fixed number of buckets. The buckets double their length whenever the time outgrows them.
/// </summary>
internal sealed class Occupancy(long fromMs)
{
    private const int BucketCount = 1024;

    private float[] occupiedMs = [];
    private long bucketMs = 1_000;

    /// <summary>The buckets in time order, each with the share of its time in which the gun was occupied.</summary>
    public IEnumerable<(long StartMs, long EndMs, double Share)> Buckets =>
        occupiedMs.Select((ms, index) => (fromMs + index * bucketMs, fromMs + (index + 1) * bucketMs, (double)ms / bucketMs));

    public void Add(long startMs, long endMs)
    {
        if (occupiedMs.Length == 0) occupiedMs = new float[BucketCount];
        while (endMs - fromMs > BucketCount * bucketMs) Widen();
        while (startMs < endMs)
        {
            var index = (startMs - fromMs) / bucketMs;
            var untilMs = Math.Min(endMs, fromMs + (index + 1) * bucketMs);
            occupiedMs[index] += untilMs - startMs;
            startMs = untilMs;
        }
    }

    private void Widen()
    {
        for (var index = 0; index < BucketCount; index++)
            occupiedMs[index] = index < BucketCount / 2 ? occupiedMs[2 * index] + occupiedMs[2 * index + 1] : 0;
        bucketMs *= 2;
    }
}
