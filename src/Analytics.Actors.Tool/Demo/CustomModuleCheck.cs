using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tool.Demo.Verification;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Demo;

/// <summary>
/// Relaxes the demo's checks for modules that are not built in or have a batch handler, because their uploads need not name every station. The demo only
/// requires that they were called, and reports their outcomes.
/// </summary>
internal static class CustomModuleCheck
{
    private static readonly string[] BuiltIn = [.. ModuleCatalog.WithBuiltIns().Names];

    public static DemoReport Apply(
        DemoReport report, PipelineConfiguration pipeline, IReadOnlyDictionary<(string Module, string Outcome), long> calls) => report with
    {
        Checks = [.. report.Checks.Select(check =>
        {
            var share = check.Passed ? null : report.Modules.FirstOrDefault(share => check.Name == CheckOf(share));
            if (share is null || (BuiltIn.Contains(share.Module) && pipeline.Modules[share.Module] is { Code: null, Handler: null })) return check;
            var answers = calls.Where(call => call.Key.Module == share.Module).OrderBy(call => call.Key.Outcome, StringComparer.Ordinal).ToList();
            var gave = answers.Count == 0 ? "none (no calls)" : string.Join(", ", answers.Select(answer => $"{answer.Value} x {answer.Key.Outcome}"));
            var help = answers.Exists(answer => answer.Key.Outcome == "error")
                ? $"; run \"{ProgramName.Typed} modules try {share.Module}\" to see the error"
                : "";
            return check with
            {
                Passed = answers.Sum(answer => answer.Value) >= share.ReadyStations,
                Detail = $"{share.ReadyStations} stations ready; outcomes: {gave}{help}",
            };
        })],
    };

    public static string CheckOf(ModuleReport share) => $"{share.Module} was called for the ready stations";
}
