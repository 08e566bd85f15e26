using System.Globalization;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>Starts the process in which a benchmark runs its nodes.</summary>
/// <param name="Build">The executable or the DLL of another build of this program, or null for this program.</param>
/// <param name="Processors">The number of processors that the runtime reports to the node, or null for those of the machine.</param>
/// <param name="Program">An installed program that runs a single node instead. See <see cref="BenchOptions.Program"/>.</param>
internal sealed record NodeLaunch(string? Build = null, int? Processors = null, string? Program = null)
{
    public BenchProcess Start()
    {
        string[] arguments = [BenchNodeCommand.Name, SelfLauncher.UntilInputEnds];
        var start = Build is null ? SelfLauncher.Of(typeof(NodeLaunch).Assembly, arguments)
            : Build.EndsWith(".dll", StringComparison.OrdinalIgnoreCase) ? SelfLauncher.At("dotnet", arguments.Prepend(Build))
            : SelfLauncher.At(Build, arguments);
        if (Processors is { } count) start.Environment["DOTNET_PROCESSOR_COUNT"] = count.ToString(CultureInfo.InvariantCulture);
        return new BenchProcess($"analytics {BenchNodeCommand.Name}", start);
    }
}
