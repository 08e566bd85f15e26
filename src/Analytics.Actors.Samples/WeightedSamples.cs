namespace Analytics.Actors.Samples;

/// <summary>An empirical distribution whose samples have weights. It can be cleared and filled again.</summary>
internal sealed class WeightedSamples(int capacity)
{
    private readonly double[] values = new double[capacity], weights = new double[capacity];
    private int count;
    private double total, sum;
    private bool isSorted;

    /// <summary>The weighted mean, or NaN without samples.</summary>
    public double Mean => sum / total;

    public void Clear()
    {
        count = 0;
        total = 0;
        sum = 0;
    }

    /// <summary>Adds a sample, unless its value is NaN.</summary>
    public void Add(double value, double weight)
    {
        if (double.IsNaN(value)) return;
        values[count] = value;
        weights[count] = weight;
        isSorted = false;
        count++;
        total += weight;
        sum += weight * value;
    }

    /// <summary>Returns the lowest value up to which the samples have this share of the weight, or NaN without samples.</summary>
    public double Quantile(double level)
    {
        if (!isSorted) Array.Sort(values, weights, 0, count);
        isSorted = true;
        var remaining = level * total;
        for (var index = 0; index < count; index++)
            if ((remaining -= weights[index]) <= 0) return values[index];
        return double.NaN;
    }
}
