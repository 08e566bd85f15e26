using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Modules;

/// <summary>Adapts a C# batch handler to <see cref="IModule"/>, so that its calls use the pools, timeouts and retries of module calls.</summary>
internal sealed class HandlerModule(IBatchHandler handler) : IModule
{
    public string Name => $"{handler.ModuleName}.handler";

    public IBatchHandler Handler => handler;

    /// <summary>Returns the type that a user wrote, for versions and messages.</summary>
    public static Type TypeOf(IModule module) => module is HandlerModule adapter ? adapter.Handler.GetType() : module.GetType();

    /// <summary>Reads the input of a handler call.</summary>
    public static BatchResults Read(ModuleInput input) => new()
    {
        BatchId = input.Station,
        Module = input.GetElement("module").GetString()!,
        Results = [.. input.GetElement("results").EnumerateArray().Select(result => new StationResult(result.GetProperty("station_id").GetString()!, result))],
        Failed = Texts(input.GetElement("failed")),
        Missing = Texts(input.GetElement("missing")),
        ExpectedCount = input.GetElement("expected_count").GetInt32(),
        Revision = input.GetElement("revision").GetInt32(),
        Version = input.GetElement("version").GetString(),
    };

    public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation) => handler.HandleAsync(Read(input), cancellation);

    private static List<string> Texts(JsonElement list) => [.. list.EnumerateArray().Select(station => station.GetString()!)];
}
