using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Modules.Code;

/// <summary>Adapts a C# batch handler to <see cref="IModule"/>, so that its calls use the pools, timeouts and retries of module calls.</summary>
internal sealed class HandlerModule(IBatchHandler handler) : IModuleAdapter
{
    private const string Suffix = ".handler";

    public string Name => NameFor(handler.ModuleName);

    public Type UserType => handler.GetType();

    public object Instance => handler;

    /// <summary>Returns the name under which the batch handler of a module runs.</summary>
    public static string NameFor(string module) => $"{module}{Suffix}";

    public static bool IsHandlerName(string? name) => name?.EndsWith(Suffix, StringComparison.Ordinal) == true;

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
