namespace Analytics.Actors.Sample;

public sealed record Reading(double? PowerKw);

public sealed record Utilization(double Load, double PeakKw);

public sealed class Peak
{
    public double Kw { get; set; }
}

/// <summary>Computes a station's power as a share of its grid connection, and keeps the highest power.</summary>
public sealed class GridLoad(IConfiguration configuration)
{
    private readonly double connectionKw = configuration.GetValue("GridConnectionKw", 400.0);

    public Utilization? Call(Reading input, Peak state)
    {
        if (input.PowerKw is not { } kw) return null;
        state.Kw = Math.Max(state.Kw, kw);
        return new Utilization(kw / connectionKw, state.Kw);
    }
}
