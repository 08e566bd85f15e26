using System.Runtime.InteropServices;
using System.Text.Json;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Counts how often chargers begin to report each error code, and the outages and failed attempts that have the code.</summary>
internal sealed class ErrorCodes
{
    private readonly Dictionary<string, string[]> activeByCharger = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Tally> byCode = new(StringComparer.Ordinal);

    /// <summary>Takes an item of the view <c>errors</c>, which lists the active codes of a charger.</summary>
    /// <param name="isCounted">False before the start of the report.</param>
    public void Take(string charger, ReadOnlyMemory<byte> item, bool isCounted)
    {
        var json = JsonElement.Parse(item.Span);
        var lists = json.GetProperty("hostError"u8).EnumerateArray().Concat(json.GetProperty("terminalError"u8).EnumerateArray());
        string[] active = [.. lists.Select(code => code.GetString()!)];
        var begun = active.Except(activeByCharger.GetValueOrDefault(charger, []));
        activeByCharger[charger] = active;
        if (!isCounted) return;
        foreach (var code in begun) Add(charger, code);
    }

    /// <summary>Counts that a charger has begun to report a code.</summary>
    public void Add(string charger, string code)
    {
        var tally = Of(code);
        tally.Count++;
        tally.Chargers.Add(charger);
    }

    /// <param name="step">1 for a new attempt, and -1 for a withdrawn one.</param>
    public void Take(ChargeAttempt attempt, int step)
    {
        if (attempt.Failure == AttemptFailure.None) return;
        foreach (var code in attempt.ErrorCodes) Of(code).FailedAttempts += step;
    }

    public List<ErrorCount> Finish(IEnumerable<GunReport> guns)
    {
        foreach (var gun in guns)
        {
            foreach (var tally in gun.Outages.SelectMany(outage => outage.ErrorCodes).Select(Of))
            {
                tally.Outages++;
                tally.Chargers.Add(gun.Station);
            }
        }

        return
        [
            .. byCode.Select(entry =>
                new ErrorCount(entry.Key, entry.Value.Count, entry.Value.Chargers.Count, entry.Value.Outages, entry.Value.FailedAttempts))
                .Where(error => error.Count + error.Outages + error.FailedAttempts > 0)
                .OrderByDescending(error => error.Count).ThenBy(error => error.Code, StringComparer.Ordinal),
        ];
    }

    private Tally Of(string code) => CollectionsMarshal.GetValueRefOrAddDefault(byCode, code, out _) ??= new Tally();

    private sealed class Tally
    {
        public long Count { get; set; }
        public int Outages { get; set; }
        public long FailedAttempts { get; set; }
        public HashSet<string> Chargers { get; } = new(StringComparer.Ordinal);
    }
}
