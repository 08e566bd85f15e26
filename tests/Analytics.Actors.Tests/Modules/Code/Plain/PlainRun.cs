using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Testing;
using Analytics.Actors.Tests.Modules.Workers;

namespace Analytics.Actors.Tests.Modules.Code.Plain;

/// <summary>Runs records of the topic T through the module m with the test kit. JSON may have single quotes.</summary>
internal static class PlainRun
{
    /// <param name="topic">The keys of the topic.</param>
    /// <param name="keys">Further keys of the module.</param>
    /// <param name="records">The fields of each record of the station S1.</param>
    public static async Task<PipelineRun> OfAsync(string topic, string keys, string[] records, params IModule[] modules)
    {
        await using var folder = new ModuleFolder();
        folder.Write("pipeline.json", Quoted($$"""
            { 'timeZone': 'UTC', 'topics': { 'T': { {{topic}} } }, 'modules': { 'm': { 'topics': ['T'], {{keys}} } } }
            """));
        var lines = records.Select((fields, index) =>
            Quoted($$"""{'topic': 'T', 'timestamp': {{1762225200000 + (index * 10_000)}}, 'value': {'stationId': 'S1', {{fields}} } }"""));
        return await PipelineRun.OfAsync(Path.Combine(folder.Root, "pipeline.json"), string.Join('\n', lines), modules);
    }

    public static string Quoted(string text) => text.Replace('\'', '"');
}
