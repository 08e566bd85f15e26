using System.Text.Json;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>One entry of <c>changes</c> in a result of the module <c>reliability</c>.</summary>
/// <param name="Change">Such as <c>down</c> or <c>up</c>.</param>
internal sealed record GunAlert(GunKey Gun, string Change, long AtMs, string? State);

/// <summary>The figures of one gun for the last 30 days, which cover the whole simulation.</summary>
internal sealed record GunFigures(long AsOfMs, double DownMinutes, int Attempts, int FailedAttempts);

/// <summary>Collects the results of the module <c>reliability</c>. This class is thread-safe.</summary>
internal sealed class ReliabilityResults
{
    public const string Module = "reliability";

    private readonly Lock gate = new();
    private readonly List<GunAlert> alerts = [];
    private readonly Dictionary<GunKey, GunFigures> figures = [];

    /// <summary>The alerts that have arrived so far.</summary>
    public IReadOnlyList<GunAlert> Alerts
    {
        get { lock (gate) return [.. alerts]; }
    }

    /// <summary>The newest figures of each gun.</summary>
    public IReadOnlyDictionary<GunKey, GunFigures> Figures
    {
        get { lock (gate) return figures.ToDictionary(); }
    }

    /// <param name="result">An entry of <c>stations</c> in an upload.</param>
    public void Add(JsonElement result)
    {
        lock (gate)
        {
            foreach (var change in result.GetProperty("changes").EnumerateArray())
            {
                var state = change.TryGetProperty("state", out var named) ? named.GetString() : null;
                alerts.Add(new GunAlert(GunOf(change), change.GetProperty("change").ToString(), TimeOf(change, "at"), state));
            }

            // The periods of a daily result end with the completed day.
            var asOfMs = result.GetProperty("dayCompleted").GetBoolean() ? 0 : TimeOf(result, "asOf");
            foreach (var gun in result.GetProperty("guns").EnumerateArray())
            {
                if (figures.GetValueOrDefault(GunOf(gun))?.AsOfMs > asOfMs) continue;
                var period = gun.GetProperty("last30Days");
                figures[GunOf(gun)] = new GunFigures(asOfMs, period.GetProperty("downMinutes").GetDouble(),
                    period.GetProperty("attempts").GetInt32(), period.GetProperty("failedAttempts").GetInt32());
            }
        }

        GunKey GunOf(JsonElement entry) => new(result.GetProperty("station_id").ToString(), entry.GetProperty("gunNo").ToString());
    }

    private static long TimeOf(JsonElement entry, string name) => entry.GetProperty(name).GetDateTimeOffset().ToUnixTimeMilliseconds();
}
