using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariant <c>time-order</c>: the calls for a backlog have the inputs of an offline run, including their times and ages. This also
/// holds for the attempts that a crash discards.
/// </summary>
internal sealed class BacklogChecker
{
    private readonly Cluster cluster;
    private readonly HashSet<Call> calls = [];

    public BacklogChecker(Cluster cluster)
    {
        this.cluster = cluster;
        cluster.Modules.Called += call => calls.Add(Call.Of(call));
    }

    /// <summary>Returns a result that depends on the whole input, so that a wrong input also changes the inputs of dependent modules.</summary>
    public static CallOutcome ResultOf(ModuleCall call) =>
        new(CallOutcomeKind.Result, Encoding.UTF8.GetBytes($$"""{"{{call.Module.Name}}_sum":{{Checksum.Of(call.Input.ToJson())}}}"""), "");

    /// <param name="untilMs">Later calls depend on the live traffic.</param>
    public void Verify(IReadOnlyList<LogRecord> records, long untilMs)
    {
        var expected = new OfflineCalls(cluster.Settings.Pipeline, records).Calls;
        var different = calls.Except(expected).Concat(expected.Except(calls)).Where(call => call.TimeMs <= untilMs);
        foreach (var call in different.OrderBy(call => call.TimeMs))
        {
            var who = calls.Contains(call) ? "the cluster" : "the offline run";
            cluster.Checkers.Report(new Finding($"only {who} called {call.Module} for {call.Station} at {call.TimeMs} with {call.Input}", call.Station));
        }
    }

    private sealed record Call(string Module, string Station, long TimeMs, string Input)
    {
        public static Call Of(ModuleCall call) => new(call.Module.Name, call.Input.Station, call.Input.TimeMs, Describe(call.Input));

        // A call that was restored after a crash must also have the same typed accessors.
        private static string Describe(ModuleInput input) =>
            $"{Encoding.UTF8.GetString(input.ToJson())}, times in [{string.Join(' ', input.Names.Where(name => input.TryGetTimes(name, out _)))}]";
    }

    private sealed class OfflineCalls : VirtualTimeNode
    {
        public OfflineCalls(PipelineConfiguration pipeline, IReadOnlyList<LogRecord> records)
            : base(pipeline, records[0].TimestampMs, shards: 1, skipsIdleWork: true, divertsViewItems: false)
        {
            foreach (var record in records) ReadAhead(record);
            foreach (var record in records)
            {
                AdvanceTo(record.TimestampMs);
                Apply(record);
            }

            Advance(RecordAge.LiveMs);
        }

        public HashSet<Call> Calls { get; } = [];

        protected override void OnEvent(ShardEvent happened)
        {
        }

        protected override CallOutcome? OnCall(ModuleCall call)
        {
            Calls.Add(Call.Of(call));
            return ResultOf(call);
        }
    }
}
