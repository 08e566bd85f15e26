namespace Analytics.Actors.Engine.Forecasts;

/// <summary>A naive forecast with which a module is compared. Nodes score only <see cref="Yesterday"/> and <see cref="Zero"/>.</summary>
/// <param name="Code">The name in JSON and in the columns of <c>--out</c>.</param>
/// <param name="Condition">Describes the periods for which the baseline has a value.</param>
internal sealed record Baseline(string Code, string Name, string Condition)
{
    public static Baseline Yesterday { get; } = new("yesterday", "same time yesterday", "where yesterday is known");

    public static Baseline Zero { get; } = new("zero", "always zero", "");

    public static IReadOnlyList<Baseline> All { get; } =
    [
        Yesterday,
        new("last_week", "same time last week", "where last week is known"),
        new("mean_7d", "7-day mean", "where 7 days are known"),
        new("median_7d", "7-day median", "where 7 days are known"),
        Zero,
    ];
}

/// <summary>The errors of a module and of a baseline for the same values.</summary>
internal readonly record struct ComparedErrors(ErrorSums Module, ErrorSums Baseline)
{
    public double? Skill => ErrorSums.Skill(Module.AbsoluteError, Baseline.AbsoluteError);

    public double? RmseSkill => ErrorSums.Skill(Module.Mean.Rmse, Baseline.Mean.Rmse);
}
