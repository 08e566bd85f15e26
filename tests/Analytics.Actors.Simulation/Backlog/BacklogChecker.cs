using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariant <c>time-order</c>: the calls for a backlog have the inputs of an offline run, including their times and ages. This also
/// holds for the attempts that a crash discards.
/// </summary>
internal sealed class BacklogChecker
{
    private readonly Cluster cluster;
    private readonly Func<ModuleCall, CallOutcome> resultOf;
    private readonly Func<ModuleInput, string> describe;
    private readonly HashSet<Call> calls = [];

    public BacklogChecker(Cluster cluster) : this(cluster, ResultOf, Describe)
    {
    }

    public BacklogChecker(Cluster cluster, Func<ModuleCall, CallOutcome> resultOf, Func<ModuleInput, string> describe)
    {
        this.cluster = cluster;
        this.resultOf = resultOf;
        this.describe = describe;
        cluster.Modules.Called += call => calls.Add(CallOf(call));
    }

    /// <summary>Returns a result that depends on the whole input, so that a wrong input also changes the inputs of dependent modules.</summary>
    public static CallOutcome ResultOf(ModuleCall call) =>
        new(CallOutcomeKind.Result, Encoding.UTF8.GetBytes($$"""{"{{call.Module.Name}}_sum":{{Checksum.Of(call.Input.ToJson())}}}"""), "");

    /// <param name="untilMs">Later calls depend on the live traffic.</param>
    public void Verify(IReadOnlyList<LogRecord> records, long untilMs)
    {
        var expected = new OfflineCalls(this, cluster.Settings.Pipeline, records, untilMs).Calls;
        var different = calls.Except(expected).Concat(expected.Except(calls)).Where(call => call.TimeMs <= untilMs);
        foreach (var call in different.OrderBy(call => call.TimeMs).ThenBy(call => cluster.Settings.Pipeline.Modules.Keys.ToList().IndexOf(call.Module)))
        {
            var who = calls.Contains(call) ? "the cluster" : "the offline run";
            cluster.Checkers.Report(new Finding($"only {who} called {call.Module} for {call.Station} at {call.TimeMs} with {call.Input}", call.Station));
        }
    }

    // A call that was restored after a crash must also have the same typed accessors.
    private static string Describe(ModuleInput input) =>
        $"{Encoding.UTF8.GetString(input.ToJson())}, times in [{string.Join(' ', input.Names.Where(name => input.TryGetTimes(name, out _)))}]";

    private Call CallOf(ModuleCall call) => new(call.Module.Name, call.Input.Station, call.Input.TimeMs, describe(call.Input));

    private sealed record Call(string Module, string Station, long TimeMs, string Input);

    private sealed class OfflineCalls : VirtualTimeNode
    {
        private readonly BacklogChecker checker;

        public OfflineCalls(BacklogChecker checker, PipelineConfiguration pipeline, IReadOnlyList<LogRecord> records, long untilMs)
            : base(pipeline, records[0].TimestampMs, shards: 1, skipsIdleWork: true, divertsViewItems: false)
        {
            this.checker = checker;
            foreach (var record in records) ReadAhead(record);
            foreach (var record in records)
            {
                AdvanceTo(record.TimestampMs);
                Apply(record);
            }

            AdvanceTo(untilMs);
        }

        public HashSet<Call> Calls { get; } = [];

        protected override void OnEvent(ShardEvent happened)
        {
        }

        protected override CallOutcome? OnCall(ModuleCall call)
        {
            Calls.Add(checker.CallOf(call));
            return checker.resultOf(call);
        }
    }
}
