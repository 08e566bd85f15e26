using System.Text.Json;

namespace Analytics.Actors.Modules.Workers;

/// <summary>Describes the code that a worker process has loaded. It is the payload of <see cref="WorkerReply.Ready"/>.</summary>
/// <param name="Version">The hash of the code, data files and settings.</param>
/// <param name="Python">The version of the interpreter.</param>
/// <param name="Label">The <c>__version__</c> of the module's file, if it has one.</param>
/// <param name="Sources">The module's own source files in Base64, by their path below the module folder.</param>
/// <param name="Hints">Probable mistakes in the code that do not prevent it from running.</param>
internal sealed record LoadedCode(string Version, string? Python, string? Label, IReadOnlyDictionary<string, string>? Sources, IReadOnlyList<string>? Hints)
{
    /// <summary>The keys of the settings that the code does not declare.</summary>
    public IReadOnlyList<string> UnusedSettings { get; private init; } = [];

    /// <summary>True if the function receives the private state.</summary>
    public bool TakesState { get; private init; }

    /// <summary>True if the function receives the context of its call.</summary>
    public bool TakesCall { get; private init; }

    /// <summary>The versions of the imported libraries by name. Only the processes of a rehearsal report them.</summary>
    public Dictionary<string, string> Libraries { get; private init; } = [];

    public static LoadedCode Parse(byte[] payload)
    {
        using var document = JsonDocument.Parse(payload);
        var report = document.RootElement;
        return new LoadedCode(
            report.GetProperty("version").GetString()!, report.GetProperty("python").GetString(),
            report.TryGetProperty("label", out var label) ? label.GetString() : null,
            report.TryGetProperty("sources", out var sources)
                ? sources.EnumerateObject().ToDictionary(file => file.Name, file => file.Value.GetString()!)
                : null,
            report.TryGetProperty("hints", out var hints) ? [.. hints.EnumerateArray().Select(hint => hint.GetString()!)] : null)
        {
            UnusedSettings = report.TryGetProperty("unusedSettings", out var unused) ? [.. unused.EnumerateArray().Select(key => key.GetString()!)] : [],
            Libraries = report.TryGetProperty("libraries", out var libraries) ? libraries.Deserialize<Dictionary<string, string>>()! : [],
            TakesState = report.TryGetProperty("takesState", out var takesState) && takesState.GetBoolean(),
            TakesCall = report.TryGetProperty("takesCall", out var takesCall) && takesCall.GetBoolean(),
        };
    }
}
