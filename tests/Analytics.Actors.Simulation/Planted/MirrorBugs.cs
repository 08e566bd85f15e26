using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that break the invariants of a switch of brokers. They run with the mirror workload.</summary>
internal static class MirrorBugs
{
    private const string OneRecord = "one-record-per-batch: a record keeps its batch id only if its former offset is certain";

    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Mirrors }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        () => new("mirror-admitted", "one-kafka: no node applies a record of other brokers before the switch") { AdmitsAnyBrokers = true },
        () => new("mirror-read-from-last-position", "one-kafka: every shard resumes after its own position")
        {
            OnNumbering = numbering => numbering with { Spans = [.. numbering.Spans.Where(span => span.Stored >= numbering.Shift)] },
        },
        () => new("mirror-repeats-applied", "one-kafka: the repeats of a mirror are skipped") { OnNumbering = WithRepeats },
        () => new("guessed-offsets-in-batch-ids", OneRecord)
        {
            OnNumbering = numbering => numbering with { Spans = [.. numbering.Spans.Select(span => span with { IsRenamed = false })] },
            OnSwitchedSource = source => source with { OpenRecords = [] },
            FavorScenario = scenario => scenario with { IsTransactional = true },
        },
        () => new("open-batches-renamed", "one-record-per-batch: a record with an open batch keeps its id")
        {
            OnSwitchedSource = source => source with { OpenRecords = [] },
            FavorScenario = scenario => scenario with { IsTransactional = true },
        },
    ];

    private static OffsetNumbering WithRepeats(OffsetNumbering numbering) => numbering with
    {
        Spans = [.. numbering.Spans.Where(span => span.Stored < numbering.Shift)],
        ShiftedFrom = numbering.BrokerPosition(numbering.Shift),
    };
}
