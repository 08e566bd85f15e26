using System.Globalization;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Pipeline.History;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Recompute;

/// <summary>
/// Loads the code of a module and its dependencies, and computes the uploads of <c>recompute</c> from the records in Kafka.
/// </summary>
internal static class Recomputation
{
    /// <summary>Fills <paramref name="uploads"/>, and prints where the results can differ from the live ones.</summary>
    public static async Task<RecomputeObserver> RunAsync(
        RecomputeRequest request, KafkaRecordSource source, CodeOptions code, RecomputeSpool<SpooledUpload> uploads, TextWriter error,
        CancellationToken cancellation)
    {
        await using var modules = LocalModules.LoadForMany(request.Pipeline, code, error, warn: ConversionLoss.Only(error.WriteLine));
        foreach (var enabled in request.Pipeline.Callables)
            await RequireCodeAsync(enabled.Name, modules.ByName.GetValueOrDefault(enabled.Name), code, cancellation).ConfigureAwait(false);

        foreach (var enabled in request.Pipeline.Callables) CheckVersion(request, enabled, modules, error);
        var (stateful, stateless) = await modules.FindStateUseAsync(cancellation).ConfigureAwait(false);
        RecomputeObserver? run = null;
        await PastCalls.WithStateAsync(stateful, async () =>
        {
            uploads.Clear();
            var calls = new PastCalls(request.Pipeline, modules.ByName, stateful, request.Station, cancellation)
            {
                // A window batch that ends in the range needs the outcomes of its whole window.
                FromMs = request.SinceMs - LeadIn.BatchSpanMs(request.Module), UntilMs = request.UntilMs,
            };
            var records = await source.OpenAsync(request.Pipeline, request.SinceMs, request.UntilMs, stateful, cancellation)
                .ConfigureAwait(false);
            OfflineRun.Run(records, run = new RecomputeObserver(request, calls, uploads), error, cancellation);
        }).ConfigureAwait(false);
        foreach (var note in Notes(request, run!, stateful, stateless)) await error.WriteLineAsync(note).ConfigureAwait(false);
        return run!;
    }

    public static void CheckVersion(RecomputeRequest request, ModuleConfiguration module, LocalModules modules, TextWriter error)
    {
        // Downloaded code is right even if a node has not switched to it yet.
        if (module.Code?.DeployedFolder is not null || ModuleVersions.NewestOf(modules.ByName.GetValueOrDefault(module.Name)) is not { } local
            || request.DeployedVersions.GetValueOrDefault(module.Name, local) == local)
            return;
        var (own, running) = ($"The local code of {module.Name} has version {local}", request.DeployedVersions[module.Name]);
        if (request.NeedsDeployedCode)
            throw new BadArgumentsException($"--deployed: {own}, but the nodes run version {running} from their own files. Use those files.");
        error.WriteLine($"Warning: {own}, but the cluster runs the deployed version {running}. This command uses the local code, unless you add --deployed.");
    }

    // Without this check, a dependency without code would yield plausible results from incomplete inputs.
    public static async Task RequireCodeAsync(string name, IModule? loaded, CodeOptions code, CancellationToken cancellation)
    {
        var reason = loaded is null ? "The pipeline specifies no \"code\" for it, and it is not a built-in module."
            : await LocalModules.LoadFailureAsync(loaded, cancellation).ConfigureAwait(false);
        if (reason is null) return;
        throw new BadArgumentsException(
            $"Cannot load module {name}: {reason}\nThe code runs on this machine, from {string.Join(", ", code.Folders)}. Use --config to change the folders.");
    }

    private static IEnumerable<string> Notes(RecomputeRequest request, RecomputeObserver run, HashSet<string> stateful, HashSet<string> stateless)
    {
        foreach (var (name, firstMs) in run.FirstCallMs)
        {
            var declared = request.Pipeline.Modules[name];
            if (stateful.Contains(name) || declared.ReadsOwnOutput)
                yield return StatefulRun.StartNote(
                    name, stateful.Contains(name) ? "keeps private state" : "reads its own previous result", firstMs);
            if (StatefulRun.UnknownStateNote(declared, stateful.Concat(stateless)) is { } note) yield return note;
            if (declared.IntervalMs is not null)
                yield return $"Note: The interval of {name} starts with each station's oldest record in Kafka. The live calls may have had other times.";
        }

        if (run.Renamed > 0)
        {
            yield return $"Note: The live batch ids of {Count(run.Renamed, "upload")} end in a node's call counter, which cannot be reproduced. "
                + "The new ids end in recomputed-TIME-N. Match these uploads by station and record_timestamp.";
        }

        if (run.CallsWithoutResult > 0)
            yield return $"Calls without a result: {Count(run.CallsWithoutResult)}, last: {Tables.Visible(run.Reason!)}";
    }

    /// <summary>Formats a number for a message, with the singular or plural of the noun.</summary>
    public static string Count(long number, string? noun = null) =>
        string.Create(CultureInfo.InvariantCulture, $"{number:N0}{(noun is null ? "" : $" {noun}{(number == 1 ? "" : "s")}")}");
}
