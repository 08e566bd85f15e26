using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>A C# batch handler as a user writes it. It sums the field <c>kw</c> of the results.</summary>
public sealed class UserHandler(UserHandler.Options settings) : IBatchHandler
{
    public const string Code = "csharp:Analytics.Actors.Tests.dll#Analytics.Actors.Tests.Modules.Code.UserHandler";

    public string ModuleName => "m";

    public ValueTask<ModuleResult> HandleAsync(BatchResults batch, CancellationToken cancellation) => new(ModuleResult.Write(json =>
    {
        json.WriteString("of", $"{batch.Module} {batch.BatchId} {batch.Revision} {batch.ExpectedCount} {settings.Unit}");
        json.WriteString("stations", string.Join(',', batch.Results.Select(result => result.StationId)));
        json.WriteString("failed", string.Join(',', batch.Failed));
        json.WriteNumber("total", batch.Results.Sum(result => result.Value.GetProperty("kw").GetDouble()));
    }));

    public sealed record Options(string Unit = "kW");
}
