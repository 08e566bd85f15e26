using Analytics.Actors.Engine.Forecasts;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>
/// The errors of a module for a set of periods or days, and its comparison with each baseline where that baseline has a value.
/// </summary>
internal sealed class BaselineScores
{
    private readonly ComparedErrors[] compared = new ComparedErrors[Baseline.All.Count];

    public ErrorSums All { get; private set; }

    /// <summary>One entry per entry of <see cref="Baseline.All"/>.</summary>
    public IReadOnlyList<ComparedErrors> Compared => compared;

    /// <summary>Null without values.</summary>
    public BestBaseline? Best => BestBaseline.Of(Baseline.All.Zip(compared));

    /// <summary>The comparison with "same time yesterday", in the form of the live scores.</summary>
    public ForecastScores AgainstYesterday => new(All, compared[0].Module, compared[0].Baseline);

    public static BaselineScores Sum(IEnumerable<BaselineScores> parts)
    {
        var sum = new BaselineScores();
        foreach (var part in parts)
        {
            sum.All += part.All;
            foreach (var (index, pair) in part.compared.Index()) sum.Add(index, pair.Module, pair.Baseline);
        }

        return sum;
    }

    public ComparedErrors Against(Baseline baseline) => Baseline.All.Zip(compared).First(pair => pair.First == baseline).Second;

    public void Add(double forecast, double mean, double actual, ReadOnlySpan<double> baselines)
    {
        All += ErrorSums.Of(forecast, actual, mean);
        for (var index = 0; index < compared.Length; index++)
        {
            var scores = ForecastScores.Of(forecast, baselines[index], actual, mean);
            Add(index, scores.Compared, scores.Yesterday);
        }
    }

    /// <summary>Adds the total of another set as one value, so that errors in opposite directions cancel out.</summary>
    public void AddTotal(BaselineScores parts)
    {
        All += Total(parts.All);
        foreach (var (index, pair) in parts.compared.Index()) Add(index, Total(pair.Module), Total(pair.Baseline));

        static ErrorSums Total(ErrorSums sums) =>
            sums.Count == 0 ? default : ErrorSums.Of(sums.Error, 0) with { AbsoluteActual = sums.AbsoluteActual };
    }

    private void Add(int index, ErrorSums module, ErrorSums baseline) =>
        compared[index] = new ComparedErrors(compared[index].Module + module, compared[index].Baseline + baseline);
}
