namespace Billing;

public sealed record Readings(double[] Kw);
public sealed record Usage(double PeakKw, double PricePerKw);

public sealed class Peak
{
    public object Call(Readings input) => new { PeakKw = input.Kw.Max() };
}

public sealed class Charge
{
    public object Call(Usage input) => new { Cost = input.PeakKw * input.PricePerKw };
}
