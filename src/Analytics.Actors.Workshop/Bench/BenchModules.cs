using Analytics.Actors.Core.Modules;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>The module of the UC2 benchmark. It computes six statistics over the values of a station's last minute.</summary>
/// <remarks>The class is public so that an installed node can load it from this assembly.</remarks>
public sealed class Uc2Statistics : SynchronousModule
{
    public override string Name => Uc2Workload.Module;

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
    {
        if (!input.TryGetSeries("valueInW", out var values) || values.Rows == 0) return ModuleResult.Nothing;
        var count = 0L;
        var mean = 0.0;
        var squares = 0.0;
        var least = double.PositiveInfinity;
        var most = double.NegativeInfinity;
        for (var row = 0; row < values.Rows; row++)
        {
            var value = values.Row(row)[0];
            count++;
            var delta = value - mean;
            mean += delta / count;
            squares += delta * (value - mean);
            least = Math.Min(least, value);
            most = Math.Max(most, value);
        }

        return ModuleResult.Write(writer =>
        {
            writer.WriteNumber("count", count);
            writer.WriteNumber("sum", mean * count);
            writer.WriteNumber("mean", mean);
            writer.WriteNumber("min", least);
            writer.WriteNumber("max", most);
            writer.WriteNumber("variance", squares / count);
        });
    }
}

/// <summary>The first module of the main job. It returns the mean of a station's window.</summary>
public sealed class WindowMean : SynchronousModule
{
    public override string Name => ListWorkload.Mean;

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
    {
        if (!input.TryGetSeries("kw", out var kw)) return ModuleResult.Nothing;
        var sum = 0.0;
        foreach (var value in kw.Values.Span) sum += value;
        return ModuleResult.Write(writer => writer.WriteNumber("mean", sum / kw.Values.Length));
    }
}

/// <summary>The second module of the main job. It depends on <see cref="WindowMean"/>.</summary>
public sealed class MeanFee : SynchronousModule
{
    public override string Name => ListWorkload.Fee;

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) =>
        ModuleResult.Write(writer => writer.WriteNumber("fee", input.GetElement("mean").GetDouble() * ListWorkload.Price));
}

/// <summary><see cref="WindowMean"/> as a plain class.</summary>
public sealed class PlainMean
{
    public Result Call(Input input) => new(input.Kw.Average());

    public sealed record Input(double[] Kw);

    public sealed record Result(double Mean);
}

/// <summary><see cref="MeanFee"/> as a plain class.</summary>
public sealed class PlainFee
{
    public Result Call(PlainMean.Result input) => new(input.Mean * ListWorkload.Price);

    public sealed record Result(double Fee);
}

/// <summary>A module that does no work, so that a benchmark measures only the overhead of a call.</summary>
internal sealed class Echo : SynchronousModule
{
    public const string ModuleName = "bench_echo";
    private static readonly byte[] Result = """{"seen":1}"""u8.ToArray();

    public override string Name => ModuleName;

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) => ModuleResult.FromJson(Result);
}
