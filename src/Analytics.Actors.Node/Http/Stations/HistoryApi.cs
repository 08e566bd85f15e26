using System.Globalization;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Administration;
using Analytics.Actors.Node.Http.Contract;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Stations;

/// <summary>Serves and deletes the past results of a station. Every node can do both, because all nodes share the journal.</summary>
internal static class HistoryApi
{
    private const string Declaration = "Add \"history\": \"90d\" to the module in the pipeline.";

    // Leaves time for a station command and its forwarding within the 30 s that clients wait.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);
    public static bool IsKept(INodeInfo node) => node.Pipeline.Modules.Values.Any(module => module.HistoryMs is not null);

    /// <summary>Responds with the newest results that match, oldest first. <c>next</c> is the value of <c>before</c> for the page of older results.</summary>
    public static async Task<HistoryView> ReadAsync(IHistoryAccess node, HttpRequest request, string station)
    {
        var query = new HistoryQuery(station, ModuleOf(node, request), Time(request, "since"), Time(request, "until"), JsonResponses.Limit(request));
        if (query.SinceMs >= query.UntilMs) throw CommandBody.Refused("since: must be earlier than until");
        var before = HistoryCursor.Parse(request.Query["before"].ToString());
        try
        {
            var (entries, next) = await UseAsync(
                node, (history, stop) => HistoryCursor.ReadPageAsync(history, query, before, stop), request.HttpContext.RequestAborted);
            return new HistoryView(station, NameOf(node.Pipeline.TimeZone), [.. entries.Select(ViewOf)], next?.ToString());
        }
        catch (HistoryUnavailableException failure)
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable,
                $"Cannot read the history of station \"{station}\": {Sentence(failure)} Check \"analytics cluster status\" and try again.");
        }
    }

    /// <summary>Deletes a station's history after the command <c>forget</c>. Returns false if the station had neither state nor history.</summary>
    /// <param name="hadState">True if the command has deleted the station's state.</param>
    /// <exception cref="RequestRefusedException">The history may still exist.</exception>
    public static async Task<bool> ForgetAsync(IHistoryAccess node, string station, bool hadState)
    {
        try
        {
            return await UseAsync(node, async (history, stop) =>
            {
                var existed = hadState || (await history.ReadAsync(new HistoryQuery(station, null, null, null, 1), stop)).Entries.Count > 0;
                // An empty history is deleted too, because results may be on their way to the journal.
                await history.ForgetAsync(station, stop);
                return existed;
            }, CancellationToken.None);
        }
        catch (HistoryUnavailableException failure)
        {
            var state = hadState ? $"The state of station \"{station}\" was deleted" : $"Station \"{station}\" has no state";
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable,
                $"{state}, but deleting its history failed: {Sentence(failure)} Repeat the command when the journal is available.");
        }
    }

    private static async Task<T> UseAsync<T>(IHistoryAccess node, Func<IResultHistory, CancellationToken, Task<T>> use, CancellationToken cancellation)
    {
        if (node.History is not { } history) throw new HistoryUnavailableException("The history has not started on this node yet.");
        try
        {
            return await use(history, cancellation).WaitAsync(Timeout, cancellation);
        }
        catch (TimeoutException)
        {
            throw new HistoryUnavailableException($"The journal did not respond within {Timeout.TotalSeconds:0} s.");
        }
    }

    private static string Sentence(Exception failure) => failure.Message.TrimEnd('.', ' ') + ".";

    private static string? ModuleOf(INodeInfo node, HttpRequest request)
    {
        var module = request.Query["module"].ToString() is { Length: > 0 } name ? NodeApi.ModuleOf(node, name) : null;
        if (!IsKept(node)) throw new RequestRefusedException(StatusCodes.Status409Conflict, $"No module keeps a history. {Declaration}");
        if (module is not { HistoryMs: null }) return module?.Name;
        var others = node.Pipeline.Modules.Values.Where(other => other.HistoryMs is not null).Select(other => other.Name);
        throw CommandBody.Refused($"module: value \"{module.Name}\": keeps no history. {Declaration} Modules with a history: {string.Join(", ", others)}");
    }

    private static long? Time(HttpRequest request, string name)
    {
        if (request.Query[name].ToString() is not { Length: > 0 } text) return null;
        if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var unixMs)) return unixMs;
        if (DurationText.TryParse(text, out var ageMs)) return DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - ageMs;
        return DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time.ToUnixTimeMilliseconds()
            : throw CommandBody.Refused($"{name}: value \"{text}\": must be Unix milliseconds, an age such as 2h, or a time such as "
                + "2025-11-04T10:00:00Z (UTC if no offset is given; write + as %2B)");
    }

    private static string NameOf(LocalClock zone) => zone.IsFixed
        ? DateTimeOffset.UnixEpoch.ToOffset(TimeSpan.FromMilliseconds(zone.BaseOffsetMs)).ToString("zzz", CultureInfo.InvariantCulture)
        : zone.Name;

    private static PastResultView ViewOf(HistoryEntry entry) => new(
        entry.Module, entry.TimeMs, entry.BatchId, entry.Revision, entry.Version, entry.IsRecomputed, entry.WindowStart, entry.ForecastStartMs,
        new RawObject(entry.Result));
}
