using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tool.Demo.Verification;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Demo;

/// <summary>
/// Relaxes the demo's checks for modules that are not built in or have a batch handler, because their uploads need not name every station. The demo only
/// requires that they were called and that not every call failed, and reports their outcomes.
/// </summary>
internal static class CustomModuleCheck
{
    private static readonly string[] BuiltIn = [.. ModuleCatalog.WithBuiltIns().Names];

    public static DemoReport Apply(
        DemoReport report, PipelineConfiguration pipeline, IReadOnlyDictionary<(string Module, string Outcome), long> calls) => report with
    {
        Modules = [.. report.Modules.Select(share =>
            pipeline.Modules[share.Module].Handler is { } handler ? share with { HandlerOutcomes = DescribeHandler(Outcomes(calls, handler.Name)) } : share)],
        Checks = [.. report.Checks.Select(check =>
        {
            var share = check.Passed ? null : report.Modules.FirstOrDefault(share => check.Name == CheckOf(share));
            if (share is null || (BuiltIn.Contains(share.Module) && pipeline.Modules[share.Module] is { Code: null, Handler: null })) return check;
            var outcomes = Outcomes(calls, share.Module);
            var help = outcomes.Exists(entry => entry.Outcome == "error")
                ? $"; run \"{ProgramName.Typed} modules try {share.Module}\" to see the error"
                : "";
            return check with
            {
                Passed = outcomes.Sum(entry => entry.Count) >= share.ReadyStations,
                Detail = $"{share.ReadyStations} stations ready; outcomes: {Describe(outcomes)}{help}",
            };
        }), .. AlwaysFailing(pipeline, calls)],
    };

    public static string CheckOf(ModuleReport share) => $"{share.Module} was called for the ready stations";

    private static IEnumerable<LedgerCheck> AlwaysFailing(PipelineConfiguration pipeline, IReadOnlyDictionary<(string Module, string Outcome), long> calls) =>
        from module in pipeline.Callables
        let outcomes = Outcomes(calls, module.Name)
        where outcomes.Count > 0 && outcomes.TrueForAll(entry => entry.Outcome is "error" or "timeout")
        select new LedgerCheck($"{module.Name} had a successful call", false, $"every call failed: {Describe(outcomes)}");

    private static List<(string Outcome, long Count)> Outcomes(IReadOnlyDictionary<(string Module, string Outcome), long> calls, string module) =>
    [
        .. calls.Where(call => call.Key.Module == module && call.Value > 0).Select(call => (call.Key.Outcome, call.Value))
            .OrderBy(call => call.Outcome, StringComparer.Ordinal),
    ];

    private static string Describe(List<(string Outcome, long Count)> outcomes) =>
        outcomes.Count == 0 ? "none (no calls)" : string.Join(", ", outcomes.Select(entry => $"{entry.Count} x {entry.Outcome}"));

    // "modules try" does not call a handler, so only the log has its error.
    private static string DescribeHandler(List<(string Outcome, long Count)> outcomes) =>
        Describe(outcomes) + (outcomes.Exists(entry => entry.Outcome is "error" or "timeout") ? "; add --keep DIR and look for HandlerFailed in the log" : "");
}
