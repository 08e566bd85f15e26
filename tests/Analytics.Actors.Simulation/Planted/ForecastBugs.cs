using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;
using Google.Protobuf;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that break the rule that each forecast value is scored exactly once, or that misplace a forecast.</summary>
internal static class ForecastBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Forecasts }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        InLedgers("forecast-stored-twice", "scored-once: a forecast value is scored at most once", ledger =>
        {
            if (ledger.Forecasts.Count > 0) ledger.Forecasts.Insert(0, ledger.Forecasts[0].Clone());
        }),
        InLedgers("forecasts-not-stored", "scored-once: a pending forecast survives a takeover", ledger => ledger.Forecasts.Clear()),
        InLedgers("actual-values-not-stored", "scored-once: the scores do not depend on the duration of a call", ledger =>
        {
            ledger.ActualPeriods.Clear();
            ledger.ActualValues.Clear();
        }),
        InRows("measured-input-not-stored", "scored-once: the result of a restored call is scored",
            EntityKind.Station, row => row.Edit(StationState.Parser, state =>
        {
            foreach (var topic in state.Triggers.SelectMany(trigger => trigger.Topics)) topic.Measured = null;
        })),
        InRows("forecast-start-shifted", "exactly-once-state: a restored call keeps the start of its forecast",
            EntityKind.Station, row => row.Edit(StationState.Parser, state =>
        {
            foreach (var topic in state.Triggers.SelectMany(trigger => trigger.Topics)) topic.Measured?.NextStartMs += ForecastWorkload.PeriodMs;
        })),
        InCheckpoint("shard-scores-not-stored", "scored-once: a shard's totals commit with its ledgers", checkpoint =>
        {
            var state = ShardState.Parser.ParseFrom(checkpoint.ShardState);
            state.Scores.Clear();
            return checkpoint with { ShardState = state.ToByteArray() };
        }),
    ];

    private static Func<PlantedBug> InLedgers(string name, string breaks, Action<ForecastLedgerState> change) =>
        InRows(name, breaks, EntityKind.Window, row => ForecastRows.IsLedger(row.Key) ? row.Edit(ForecastLedgerState.Parser, change) : row);
}
