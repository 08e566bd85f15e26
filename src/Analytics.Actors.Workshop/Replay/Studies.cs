using Analytics.Actors.Samples;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>What <c>evaluate</c> can measure: a module, and how good it is on published measurements.</summary>
/// <param name="Module">Its name in the pipeline.</param>
/// <param name="RunAsync">Throws <see cref="Node.Configuration.BadArgumentsException"/> where the data, or the module, cannot be used.</param>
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

/// <param name="Data">The directory with the data.</param>
/// <param name="Pipeline">The file that names the modules' code.</param>
/// <param name="Done">Hears how much of the work is done, 0 to 1, from any thread.</param>
internal sealed record StudyRequest(string Data, string Pipeline, Action<double> Done)
{
    /// <summary>Those of Melbourne that count.</summary>
    public IReadOnlyList<string> Melbourne { get; init; } = MelbourneStations.Usable;
}
