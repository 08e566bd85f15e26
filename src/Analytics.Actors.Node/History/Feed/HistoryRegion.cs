using Akka.Actor;
using Analytics.Actors.Node.History.Journal;

namespace Analytics.Actors.Node.History.Feed;

/// <summary>
/// Sends requests to the history actors of stations, wherever they run. The methods throw <see cref="HistoryUnavailableException"/>.
/// </summary>
/// <param name="region">The shard region, or its proxy.</param>
/// <param name="minForgetTimeout">Lengthens the timeout of <see cref="ForgetAsync"/>.</param>
internal sealed class HistoryRegion(IActorRef region, TimeSpan minForgetTimeout = default)
{
    private const int RequestsMax = 500, Attempts = 3;

    // Far below the smallest frame between nodes. A larger result travels alone.
    private const int RequestBytesMax = 128 * 1024, ResultOverheadBytes = 1024;

    // The journal writes the open requests one after another, and the last one must not time out.
    private const int OpenBytesMax = 8 * 1024 * 1024;

    // Longer than the journal's own timeout, so that a failure has the database's message.
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(12);

    // An operator waits for the response.
    private static readonly TimeSpan ForgetTimeout = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Completes when all results are durable. The results of one station arrive in their order.</summary>
    public Task StoreAsync(IEnumerable<StationResult> results, CancellationToken cancellation)
    {
        var stations = results.ToLookup(result => result.Station, StringComparer.Ordinal);
        var requestBytes = Math.Min(RequestBytesMax, OpenBytesMax / Math.Clamp(stations.Count, 1, RequestsMax));
        return Parallel.ForEachAsync(
            stations, new ParallelOptions { MaxDegreeOfParallelism = RequestsMax, CancellationToken = cancellation },
            async (station, stopping) =>
            {
                foreach (var part in Split(station, requestBytes))
                    await AskAsync(new StoreResults(station.Key, part), StoreTimeout, stopping).ConfigureAwait(false);
            });
    }

    public Task ForgetAsync(string station, long atMs, CancellationToken cancellation) =>
        AskAsync(new ForgetStation(station, atMs), minForgetTimeout > ForgetTimeout ? minForgetTimeout : ForgetTimeout, cancellation);

    private static IEnumerable<List<StationResult>> Split(IEnumerable<StationResult> results, int bytesMax)
    {
        var part = new List<StationResult>();
        var bytes = 0L;
        foreach (var result in results)
        {
            var size = result.Json.Length + ResultOverheadBytes;
            if (part.Count > 0 && bytes + size > bytesMax)
            {
                yield return part;
                part = [];
                bytes = 0;
            }

            part.Add(result);
            bytes += size;
        }

        yield return part;
    }

    // A request is lost when its actor moves or its node stops, so a single failure is not reported.
    private async Task AskAsync(object request, TimeSpan timeout, CancellationToken cancellation)
    {
        string? reason = null;
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            await Task.Delay(RetryDelay * attempt, cancellation).ConfigureAwait(false);
            try
            {
                var reply = await region.Ask<object>(request, timeout, cancellation).ConfigureAwait(false);
                if (reply is HistoryDone) return;
                reason = (reply as HistoryFailed)?.Reason ?? reason;
            }
            catch (AskTimeoutException)
            {
                cancellation.ThrowIfCancellationRequested();
            }
        }

        throw new HistoryUnavailableException(
            reason ?? $"A station's history actor did not respond within {timeout.TotalSeconds:0} s in {Attempts} attempts.");
    }
}
