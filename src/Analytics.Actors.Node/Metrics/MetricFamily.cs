using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text;

namespace Analytics.Actors.Node.Metrics;

/// <summary>The count and sum of the measurements of one metric series.</summary>
/// <param name="Labels">The label values, in the order in which they were recorded.</param>
/// <param name="Count">The number of measurements. For a counter, it equals the sum.</param>
internal readonly record struct MetricSum(string[] Labels, long Count, double Sum);

/// <summary>
/// Aggregates the measurements of one instrument into one series per label set. The instrument's type determines how they are aggregated.
/// </summary>
internal sealed class MetricFamily
{
    private readonly ConcurrentDictionary<KeyValuePair<string, object?>[], MetricSeries> series = new(LabelComparer.Instance);
    private readonly ConcurrentDictionary<KeyValuePair<string, object?>[], MetricSeries>.AlternateLookup<ReadOnlySpan<KeyValuePair<string, object?>>>
        byLabels;
    private readonly Instrument instrument;
    private readonly string type;
    private readonly double[]? bounds;

    // Caches the last series, because measurements of one series arrive in runs.
    private MetricSeries? last;

    public MetricFamily(Instrument instrument)
    {
        this.instrument = instrument;
        byLabels = series.GetAlternateLookup<ReadOnlySpan<KeyValuePair<string, object?>>>();
        (type, bounds) = instrument switch
        {
            Counter<long> or Counter<double> or ObservableCounter<long> or ObservableCounter<double> => ("counter", null),
            Gauge<long> or Gauge<double> or ObservableGauge<long> or ObservableGauge<double> => ("gauge", null),
            Histogram<long> histogram => ("histogram", [.. Buckets(histogram.Advice).Select(bound => (double)bound)]),
            Histogram<double> histogram => ("histogram", (double[]?)[.. Buckets(histogram.Advice)]),
            _ => throw new NotSupportedException($"{instrument.Name}: instruments of type {instrument.GetType()} are not supported."),
        };
    }

    public bool IsOf(Instrument other) => ReferenceEquals(instrument, other);

    /// <summary>Clears the observable series before a rendering, so that series that are no longer observed disappear.</summary>
    public void ForgetObserved()
    {
        if (instrument.IsObservable) series.Clear();
    }

    public void Record(double value, ReadOnlySpan<KeyValuePair<string, object?>> labels)
    {
        var one = last;
        if (one is null || !LabelComparer.Instance.Equals(labels, one.Labels))
        {
            if (!byLabels.TryGetValue(labels, out one)) one = series.GetOrAdd(labels.ToArray(), static (all, family) => family.Create(all), this);
            if (!instrument.IsObservable) last = one;
        }

        if (type == "gauge") one.Set(value);
        else one.Add(value, BucketOf(value));
    }

    public IReadOnlyList<MetricSum> Sums()
    {
        return [.. series.ToArray().Select(entry => SumOf(entry.Key, entry.Value))];

        MetricSum SumOf(KeyValuePair<string, object?>[] labels, MetricSeries one)
        {
            var (value, counts) = one.Read();
            return new([.. labels.Select(label => $"{label.Value}")], bounds is null ? (long)value : counts.Sum(), value);
        }
    }

    public void Write(StringBuilder text)
    {
        var name = instrument.Name;
        text.Append("# HELP ").Append(name).Append(' ').Append(PrometheusText.Escape(instrument.Description ?? "", quotes: false)).Append('\n');
        text.Append("# TYPE ").Append(name).Append(' ').Append(type).Append('\n');
        // Sort by labels, so that the output is deterministic.
        foreach (var (labels, one) in series.ToArray().OrderBy(entry => string.Join('\u001f', entry.Key.Select(label => label.Value)), StringComparer.Ordinal))
        {
            var (value, counts) = one.Read();
            long cumulative = 0;
            for (var i = 0; i <= bounds?.Length; i++)
            {
                cumulative += counts[i];
                PrometheusText.WriteSample(text, name, "_bucket", labels, i < bounds.Length ? PrometheusText.Number(bounds[i]) : "+Inf", cumulative);
            }

            PrometheusText.WriteSample(text, name, bounds is null ? "" : "_sum", labels, null, value);
            if (bounds is not null) PrometheusText.WriteSample(text, name, "_count", labels, null, cumulative);
        }
    }

    // A bucket's upper bound is inclusive.
    private int BucketOf(double value)
    {
        var bucket = 0;
        while (bucket < bounds?.Length && value > bounds[bucket]) bucket++;
        return bucket;
    }

    private MetricSeries Create(KeyValuePair<string, object?>[] labels) =>
        new(labels, (bounds?.Length ?? 0) + 1, isStriped: type != "gauge" && !instrument.IsObservable);

    private static IReadOnlyList<T> Buckets<T>(InstrumentAdvice<T>? advice) where T : struct =>
        advice?.HistogramBucketBoundaries ?? throw new ArgumentException("A histogram must specify its bucket boundaries.");
}
