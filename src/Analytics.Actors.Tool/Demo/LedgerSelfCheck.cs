using Analytics.Actors.Core;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tool.Demo;

/// <summary>
/// Provides the report fields <c>canary</c> and <c>canary_faults</c>. It verifies on fixed data that the exactly-once comparison detects a lost and a
/// duplicated station event. The unit tests inject faults into all comparisons of the ledger.
/// </summary>
internal static class LedgerSelfCheck
{
    public static IReadOnlyList<PlantedFault> Run()
    {
        var key = new ChecksumKey(0, "canary", 0);
        EventOffset[] offsets = [new(0, 0, 0), new(1, 0, 0)];
        var expected = default(EventChecksum).With(offsets[0]).With(offsets[1]);
        return
        [
            new("a station event was lost", Compare(expected.Without(offsets[0])) is [{ Lost: 1, Duplicated: 0 }]),
            new("a station event was applied twice", Compare(expected.With(offsets[0])) is [{ Lost: 0, Duplicated: 1 }]),
        ];

        IReadOnlyList<ChecksumMismatch> Compare(EventChecksum applied) => ChecksumComparison.Compare(
            new Dictionary<ChecksumKey, EventChecksum> { [key] = expected }, new Dictionary<ChecksumKey, EventChecksum> { [key] = applied },
            _ => (offsets, true));
    }

    /// <summary>Returns a failed check if a fault went undetected, because the verdict cannot be trusted in that case.</summary>
    public static LedgerCheck Judge(IReadOnlyList<PlantedFault> planted)
    {
        var missed = planted.Where(fault => !fault.Detected).Select(fault => fault.Fault).ToList();
        return new("the checker detects injected faults", planted.Count > 0 && missed.Count == 0,
            missed.Count == 0 ? $"{planted.Count} injected" : $"not detected: {string.Join("; ", missed)}");
    }
}

/// <summary>An injected fault, and whether the comparison detected it.</summary>
internal sealed record PlantedFault(string Fault, bool Detected);
