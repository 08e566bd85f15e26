using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http.Administration;
using Analytics.Actors.Node.Http.Contract;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Stations;

/// <summary>Lists, inspects and administers the stations of this node. Passivated stations are read from the store.</summary>
internal static class StationApi
{
    private const int PageRows = 1_000;

    // Allows only one large scan at a time, to limit the load on the store.
    private static readonly SemaphoreSlim ScanLock = new(1);

    /// <summary>Reads enough stations for one page from the store, for a shard whose node does not respond.</summary>
    public static async Task<IReadOnlyList<StationLine>> StoredLinesAsync(IShardAccess node, ShardId shard, HttpRequest request, int limit)
    {
        var filter = Filter.Of(node, request, limit);
        if (filter.Shard is { } one && one != shard.Value) return [];
        List<StationLine> lines = [];
        await ReadStoredAsync(node, shard, filter, line =>
        {
            if (line.Topics > 0 && filter.Takes(line.Id)) lines.Add(line);
            return lines.Count <= filter.Limit;
        });
        return lines;
    }

    /// <summary>Lists stations in ordinal order of their ids. <c>next</c> is the cursor for the following page.</summary>
    public static async Task<StationsView> ListAsync(IShardAccess node, HttpRequest request)
    {
        var filter = Filter.Of(node, request, JsonResponses.Limit(request));
        List<StationLine> all = [];
        var shards = await ShardsAsync(node, filter);
        foreach (var shard in shards)
        {
            all.AddRange(await InMemoryAsync(node, shard, filter, filter.Limit + 1));
            var found = 0;
            await ScanAsync(node, shard, filter, all.Where(line => line.Shard == shard.Value).Select(line => line.Id), line =>
            {
                all.Add(line);
                return ++found <= filter.Limit;
            });
        }

        all.AddRange((await RejectedOnlyAsync(node, shards, filter)).ExceptBy(all.ConvertAll(line => line.Id), line => line.Id, StringComparer.Ordinal));
        var wanted = all.OrderBy(line => line.Id, StringComparer.Ordinal).Take(filter.Limit + 1).ToList();
        return new StationsView(
            await NodeApi.CountStationsAsync(node), await WriteAsync(node, wanted.Take(filter.Limit)),
            Next: wanted.Count > filter.Limit ? wanted[filter.Limit - 1].Id : null, Node: node.Options.NodeId);
    }

    /// <summary>Lists the stations with the oldest data first. It scans all windows of the passivated stations.</summary>
    public static async Task<List<StationLineView>> StaleAsync(IShardAccess node, HttpRequest request)
    {
        var filter = Filter.Of(node, request, JsonResponses.Limit(request));
        // The station with the newest data is dequeued first.
        var longest = new PriorityQueue<StationLine, long>();
        void Add(StationLine line)
        {
            longest.Enqueue(line, -(line.NewestMs ?? 0));
            if (longest.Count > filter.Limit) longest.Dequeue();
        }

        foreach (var shard in await ShardsAsync(node, filter))
        {
            var here = await InMemoryAsync(node, shard, filter, int.MaxValue);
            here.ForEach(Add);
            await ScanAsync(node, shard, filter, here.Select(line => line.Id), line =>
            {
                Add(line);
                return true;
            });
        }

        return await WriteAsync(node,
            longest.UnorderedItems.Select(item => item.Element).OrderBy(line => line.NewestMs ?? 0).ThenBy(line => line.Id, StringComparer.Ordinal));
    }

    /// <summary>Returns a station of this node's shards, whether in memory or passivated, or null if there is none.</summary>
    public static async Task<StationView?> FindAsync(IShardAccess node, IModuleAccess modules, string id, string inputOf)
    {
        if (await CaptureAsync(node, id) is not { IsDeviceOnly: false } found) return null;
        var lags = await NodeApi.QueryAsync(node, node.Progress.LagsAsync);
        return StationViews.Station(node, found.WithCurrentScores(modules), lags.TryGetValue(found.Shard, out var lag) ? lag : null, inputOf);
    }

    /// <summary>Captures a snapshot of a station of this node's shards, or returns null if there is none.</summary>
    public static async Task<CapturedStation?> CaptureAsync(IShardAccess node, string id) =>
        await NodeApi.AskShardAsync(node, node.Options.ShardOf(id), shard => StationViews.Capture(shard, id))
        ?? await NodeApi.QueryAsync(node, () => StoredAsync(node, id));

    /// <summary>Returns the new stations whose id looks the same as another station's id and may be misspelled.</summary>
    public static async Task<IReadOnlyList<NewStation>> LookalikesAsync(IShardAccess node)
    {
        var recent = node.Observer.NewStations.Recent();
        if (recent.Any(station => station.Lookalike is null))
        {
            // Scan all ids once for the stations that have appeared since the last scan.
            var alike = (await NodeApi.AskShardsAsync(
                    node, shard => shard.Residents.Where(station => !station.IsDeviceOnly).Select(station => station.Id)))
                .ToLookup(NearestName.Skeleton, StringComparer.Ordinal);
            var reported = recent.Where(station => station.Lookalike?.Length > 0).Select(station => station.Id).ToHashSet(StringComparer.Ordinal);
            foreach (var station in recent.Where(station => station.Lookalike is null).Reverse())
            {
                station.Lookalike = alike[NearestName.Skeleton(station.Id)].FirstOrDefault(other => other != station.Id && !reported.Contains(other)) ?? "";
                if (station.Lookalike.Length > 0) reported.Add(station.Id);
            }
        }

        return [.. recent.Where(station => station.Lookalike is { Length: > 0 })];
    }

    /// <summary>Finds another station with a similar id. It searches only the stations in this node's memory, which is cheap.</summary>
    public static async Task<string?> SimilarAsync(IShardAccess node, string id) =>
        NearestName.Find(id, (await NodeApi.AskShardsAsync(node, shard => shard.Residents.Select(station => station.Id))).Where(other => other != id), most: 1);

    /// <summary>Returns the newest open dead letters of a station.</summary>
    public static async Task<IReadOnlyList<StoredDeadLetter>> DeadLettersAsync(IAdminAccess node, string id, CancellationToken cancellation) =>
        await DeadLetterApi.Service(node).ListAsync(
            new DeadLetterFilter(Station: id, State: DeadLetterState.Open) { OmitsCalls = true, SearchesLists = true },
            null, StationFacts.MaxDeadLetters, cancellation);

    /// <summary>
    /// Executes a command and responds once its effect has been committed. Returns 404 for an unknown station, and 409 if another node owns the
    /// station or the outcome is unknown.
    /// </summary>
    public static async Task<StationOrderedView> ExecuteAsync(IAdminAccess node, IHistoryAccess history, StationOrder order, StationCommand command)
    {
        var (id, by) = order;
        if (node.Admin?.Stations is not { } service) throw RequestRefusedException.NodeIsStarting();
        id = node.StationIdOf(id);
        var receipt = await service.ExecuteAsync(id, command, by);
        var deletesHistory = command == StationCommand.Forget && HistoryApi.IsKept(history);
        if (receipt.Outcome is not (StationCommandOutcome.Done or StationCommandOutcome.UnknownStation))
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict, receipt.Why + (deletesHistory ? " Repeat the command to delete the history." : ""));
        var isKnown = receipt.Outcome == StationCommandOutcome.Done;
        if (deletesHistory) isKnown = await HistoryApi.ForgetAsync(history, id, hadState: isKnown);
        if (!isKnown) throw new RequestRefusedException(StatusCodes.Status404NotFound, receipt.Why);
        return new StationOrderedView(id, command.ToString().ToLowerInvariant(), by, receipt.Shard.Value, node.Options.NodeId, deletesHistory);
    }

    private static async Task<IReadOnlyList<ShardId>> ShardsAsync(IShardAccess node, Filter filter) =>
        [.. (await NodeApi.AskAsync(node, shards => shards.SelectAsync(shard => shard.Id))).Where(shard => (filter.Shard ?? shard.Value) == shard.Value)];

    // A station whose records were all rejected has no windows. The caller drops the lines of stations that have some.
    private static async Task<List<StationLine>> RejectedOnlyAsync(IShardAccess node, IReadOnlyList<ShardId> shards, Filter filter)
    {
        List<StationLine> lines = [];
        var from = string.CompareOrdinal(filter.After, filter.Prefix) > 0 ? filter.After : filter.Prefix;
        while (shards.Count > 0 && lines.Count <= filter.Limit)
        {
            var page = await NodeApi.QueryAsync(node, () => node.Stored.DeadLetterStationsAsync(from, PageRows));
            lines.AddRange(page.Where(found => filter.Takes(found.Station) && shards.Contains(node.Options.ShardOf(found.Station)))
                .Select(found => new StationLine(found.Station, node.Options.ShardOf(found.Station).Value, 0, null,
                    0, false, false) { DeadLetters = found.Count }));
            if (page.Count < PageRows || !page[^1].Station.StartsWith(filter.Prefix, StringComparison.Ordinal)) break;
            from = StationRows.BeforeWindowsOf(page[^1].Station);
        }

        return lines;
    }

    // Queries one shard at a time, so that records are processed in between.
    private static Task<List<StationLine>> InMemoryAsync(IShardAccess node, ShardId shard, Filter filter, int most) =>
        NodeApi.AskShardAsync(node, shard, running => StationViews.Lines(running, filter.Takes, most));

    // Reads the passivated stations in id order until the callback returns false.
    private static async Task ScanAsync(IShardAccess node, ShardId shard, Filter filter, IEnumerable<string> inMemory, Func<StationLine, bool> take)
    {
        var areAllInMemory = await NodeApi.AskShardAsync(node, shard, found => found is null || found.HasAllStationsInMemory);
        if (areAllInMemory) return;
        var known = inMemory.ToHashSet(StringComparer.Ordinal);
        await ReadStoredAsync(node, shard, filter, line => !(line.Topics > 0 && filter.Takes(line.Id) && !known.Contains(line.Id)) || take(line));
    }

    // Reads in id order from the start of the filter, until the callback returns false.
    private static async Task ReadStoredAsync(IShardAccess node, ShardId shard, Filter filter, Func<StationLine, bool> take)
    {
        await ScanLock.WaitAsync();
        try
        {
            var after = filter.After.Length > 0 ? StationRows.AfterWindowsOf(filter.After) : null;
            if (filter.Prefix.Length > 0 && string.CompareOrdinal(after ?? "", filter.Prefix) < 0) after = filter.Prefix;
            List<EntityState> rows = [];
            while (true)
            {
                var page = await NodeApi.QueryAsync(node, () => node.Stored.WindowsAsync(shard, after, PageRows));
                rows.AddRange(page);
                // The windows of a page's last station may continue on the next page.
                var last = page.Count == PageRows ? StationRows.StationOf(page[^1].Key) : null;
                foreach (var line in StationViews.Lines(node.Pipeline, shard, rows.Where(row => StationRows.StationOf(row.Key) != last)))
                {
                    if (filter.Prefix.Length > 0 && !line.Id.StartsWith(filter.Prefix, StringComparison.Ordinal)) return;
                    if (!take(line)) return;
                }

                if (last is null) return;
                rows.RemoveAll(row => StationRows.StationOf(row.Key) != last);
                after = page[^1].Key;
            }
        }
        finally
        {
            ScanLock.Release();
        }
    }

    private static async Task<List<StationLineView>> WriteAsync(IShardAccess node, IEnumerable<StationLine> lines)
    {
        var shown = lines.ToList();
        var paused = new HashSet<string>(StringComparer.Ordinal);
        foreach (var shard in shown.Where(line => !line.IsInMemory).GroupBy(line => line.Shard))
        {
            var rows = await NodeApi.QueryAsync(node, () => node.Stored.StationsAsync(new ShardId(shard.Key), shard.Select(line => line.Id).ToList()));
            paused.UnionWith(rows.Where(StationRows.IsPaused).Select(row => row.Key));
        }

        return shown.ConvertAll(line => StationViews.Line(line with { IsPaused = line.IsPaused || paused.Contains(line.Id) }, node.Options.NodeId));
    }

    // Loads a passivated station from the database. Only the shard's owner can guarantee that the stored state is current.
    private static async Task<CapturedStation?> StoredAsync(IShardAccess node, string id)
    {
        var shard = node.Options.ShardOf(id);
        var context = await node.Shards!.AskShard(shard, running => StationViews.ShardContext(running, id));
        return context is null ? null : StationViews.Restore(node, context, await node.Stored.StationAsync(shard, id));
    }

    /// <summary>The station filter and page of a request.</summary>
    private sealed record Filter(string Prefix, int? Shard, string After, int Limit)
    {
        public bool Takes(string id) => id.StartsWith(Prefix, StringComparison.Ordinal) && string.CompareOrdinal(id, After) > 0;

        public static Filter Of(IShardAccess node, HttpRequest request, int limit)
        {
            int? shard = null;
            if (request.Query.TryGetValue("shard", out var given))
            {
                if (!int.TryParse(given.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number >= node.Options.Shards)
                    throw new RequestRefusedException(StatusCodes.Status400BadRequest,
                        $"shard: value \"{given}\": must be a number from 0 to {node.Options.Shards - 1}");
                shard = number;
            }

            var prefix = node.StationIdOf(request.Query["prefix"].ToString());
            return new Filter(prefix, shard, request.Query["after"].ToString(), limit);
        }
    }
}
