using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Shards;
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
        InLedgers("forecast-stored-twice", "scores: a forecast value is scored at most once", ledger =>
        {
            if (ledger.Forecasts.Count > 0) ledger.Forecasts.Insert(0, ledger.Forecasts[0].Clone());
        }),
        InLedgers("forecasts-not-stored", "scores: a forecast waits for its actual values on any owner", ledger => ledger.Forecasts.Clear()),
        InLedgers("actual-values-not-stored", "scores: the duration of a call does not matter", ledger =>
        {
            ledger.ActualPeriods.Clear();
            ledger.ActualValues.Clear();
        }),
        InRows("measured-input-not-stored", "scores: the result of a restored call is scored", EntityKind.Station, row => row.Edit(StationState.Parser, state =>
        {
            foreach (var topic in state.Triggers.SelectMany(trigger => trigger.Topics)) topic.Measured = null;
        })),
        InRows("forecast-start-shifted", "5: an upload names the start of each forecast", EntityKind.Station, row => row.Edit(StationState.Parser, state =>
        {
            foreach (var topic in state.Triggers.SelectMany(trigger => trigger.Topics)) topic.Measured?.NextStartMs += ForecastWorkload.PeriodMs;
        })),
        InCheckpoint("shard-scores-not-stored", "scores: a shard's totals commit with its ledgers", checkpoint =>
        {
            var state = ShardState.Parser.ParseFrom(checkpoint.ShardState);
            state.Scores.Clear();
            return checkpoint with { ShardState = state.ToByteArray() };
        }),
    ];

    private static Func<PlantedBug> InLedgers(string name, string breaks, Action<ForecastLedgerState> change) =>
        InRows(name, breaks, EntityKind.Window, row => ForecastRows.IsLedger(row.Key) ? row.Edit(ForecastLedgerState.Parser, change) : row);
}
