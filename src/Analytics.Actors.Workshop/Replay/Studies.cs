using Analytics.Actors.Samples;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>One evaluation that <c>evaluate</c> can run. It measures the quality of a module on published data.</summary>
/// <param name="Module">The module's name in the pipeline.</param>
/// <param name="RunAsync">Runs the evaluation. Throws <see cref="Node.Configuration.BadArgumentsException"/> if the data or the module cannot be
/// used.</param>
internal sealed record Study(string Module, Func<StudyRequest, CancellationToken, Task<StudyTable>> RunAsync)
{
    public static IReadOnlyList<Study> All { get; } =
    [
        new(LoadPrediction.ModuleName, (request, _) => Task.FromResult(ForecastEvaluation.Run(request))),
        new(BatteryEvaluation.ModuleName, BatteryEvaluation.RunAsync),
        new(SolarEvaluation.ModuleName, SolarEvaluation.RunAsync),
        new(PriceEvaluation.ModuleName, PriceEvaluation.RunAsync),
        new(ThermalEvaluation.ModuleName, ThermalEvaluation.RunAsync),
        new(HealthEvaluation.ModuleName, HealthEvaluation.RunAsync),
        new(CustomerEvaluation.ModuleName, CustomerEvaluation.RunAsync),
    ];
}

/// <summary>The inputs of an evaluation.</summary>
/// <param name="Data">The data directory.</param>
/// <param name="Pipeline">The pipeline file that names the modules' code.</param>
/// <param name="Done">Receives the progress from 0 to 1. It can be called from any thread.</param>
internal sealed record StudyRequest(string Data, string Pipeline, Action<double> Done)
{
    /// <summary>The Melbourne stations to evaluate.</summary>
    public IReadOnlyList<string> Melbourne { get; init; } = MelbourneStations.Usable;
}
