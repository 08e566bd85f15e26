using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Stations;

/// <summary>
/// Finds a station anywhere in the cluster by querying the node that owns its shard. If that node does not respond, the station is read from the
/// store, as of the owner's last checkpoint.
/// </summary>
internal sealed class StationFinder(IShardAccess node, IModuleAccess modules, IAdminAccess admin, NodePeers peers)
{
    public static StationFinder Of(NodeFacade node, NodePeers peers) => new(node, node, node, peers);

    /// <param name="module">The module whose complete input is included, or empty for none.</param>
    /// <param name="isForNode">Whether to query only this node.</param>
    /// <returns>The station's state, or null if nothing is known, and the node that should have responded but did not.</returns>
    public async Task<(StationView? Shown, string Silent)> FindAsync(string id, string module, bool isForNode, CancellationToken cancellation)
    {
        var shard = node.Options.ShardOf(id);
        if (await StationApi.FindAsync(node, modules, id, module).ConfigureAwait(false) is { } found) return (found, "");
        if (isForNode || await NodeApi.RunsAsync(node, shard).ConfigureAwait(false)) return (null, "");

        var route = ApiRoutes.Stations.Show.With("id", id).With("module", module);
        var (owner, response, silent) = await AskOwnerAsync(shard, route, cancellation).ConfigureAwait(false);
        if (response is not null) return (response, "");
        if (await StoredAsync(id, shard, owner).ConfigureAwait(false) is not { IsDeviceOnly: false } stored) return (null, silent);
        // While the owner is alive, the store lags behind it by its unsaved changes.
        var age = peers.Rows.FirstOrDefault(row => row.Entry.Node == owner.Name)?.AgeMs / 1000.0;
        var shown = StationViews.Station(node, stored.WithCurrentScores(modules), null, module);
        return (shown with { Node = owner.Name.Length == 0 ? null : owner.Name, Stale = true, AgeSeconds = age }, silent);
    }

    /// <summary>
    /// Diagnoses why a station has no results, preferably on the node that runs its shard. The parameters and the result are as for
    /// <see cref="FindAsync"/>.
    /// </summary>
    public async Task<(WhyView Shown, string Silent)> ExplainAsync(string id, bool isForNode, CancellationToken cancellation)
    {
        if (isForNode) return (await ExplainHereAsync(id, null, "", cancellation).ConfigureAwait(false), "");
        var route = ApiRoutes.Stations.Why.With("id", id);
        var (shown, silent) = await ExplainAsync(id, route, cancellation).ConfigureAwait(false);
        if (shown is not { Near: null, Waits: null, IsUnknownStation: true }) return (shown, silent);
        // Each node knows only the ids of its own stations, so ask all nodes for a similar id.
        var own = await ExplainHereAsync(id, null, "", cancellation).ConfigureAwait(false);
        if (own.Near is not null) return (own, silent);
        var others = await peers.AskAllAsync(route, cancellation).ConfigureAwait(false);
        return (others.Received.Select(response => response.Body).FirstOrDefault(other => other.Near is not null) ?? shown, silent);
    }

    /// <summary>Returns the sentences that follow "not found" for an unknown station id, with what is known about that id.</summary>
    public async Task<string> HintAsync(string id, CancellationToken cancellation)
    {
        var diagnosis = (await ExplainAsync(id, isForNode: false, cancellation).ConfigureAwait(false)).Shown;
        if (diagnosis.IsDevice) return $" {diagnosis.Summary}";
        return await NodeApi.QueryAsync(node, () => StationApi.DeadLettersAsync(admin, id, cancellation)).ConfigureAwait(false) is { Count: > 0 } deadLetters
            ? $" {StationDiagnosis.DescribeRejected(deadLetters)}"
            : diagnosis.Near is { } near ? StationDiagnosis.SimilarHint(near) : " Check the id with \"analytics stations\".";
    }

    /// <summary>Returns the input that a call of the module would currently receive.</summary>
    /// <exception cref="RequestRefusedException">The station does not exist.</exception>
    public async Task<ModuleInput> InputAsync(string id, ModuleConfiguration module, CancellationToken cancellation)
    {
        id = node.StationIdOf(id);
        if (await StationApi.CaptureAsync(node, id).ConfigureAwait(false) is { IsDeviceOnly: false } here)
            return StationViews.Input(module, here);
        var (shown, _) = await FindAsync(id, module.Name, isForNode: false, cancellation).ConfigureAwait(false);
        return shown?.Input is { } fields
            ? ReceivedInput.Of(fields, node.Pipeline, state: shown.State)
            : throw new RequestRefusedException(StatusCodes.Status404NotFound, StationDiagnosis.NotFound(id));
    }

    private async Task<(WhyView Shown, string Silent)> ExplainAsync(string id, GetRoute<WhyView> route, CancellationToken cancellation)
    {
        var shard = node.Options.ShardOf(id);
        if (await NodeApi.RunsAsync(node, shard).ConfigureAwait(false))
            return (await ExplainHereAsync(id, null, "", cancellation).ConfigureAwait(false), "");
        var (owner, response, silent) = await AskOwnerAsync(shard, route, cancellation).ConfigureAwait(false);
        if (response is not null) return (response, "");
        var stored = await StoredAsync(id, shard, owner).ConfigureAwait(false) ?? CapturedStation.Unknown(id, shard, owner.Epoch);
        return (await ExplainHereAsync(id, stored, silent, cancellation).ConfigureAwait(false), silent);
    }

    /// <summary>Diagnoses a station from the facts that this node has.</summary>
    /// <param name="elsewhere">The stored snapshot of a station that another node owns, or null if this node owns the station.</param>
    /// <param name="silent">The owning node if it did not respond; otherwise empty.</param>
    private async Task<WhyView> ExplainHereAsync(string id, CapturedStation? elsewhere, string silent, CancellationToken cancellation)
    {
        var shard = node.Options.ShardOf(id);
        var captured = elsewhere ?? await StationApi.CaptureAsync(node, id)
            ?? await NodeApi.AskShardAsync(node, shard, running => StationViews.ShardContext(running, id)) ?? CapturedStation.Unknown(id, shard, default);
        var lags = await NodeApi.QueryAsync(node, node.Progress.LagsAsync);
        var deadLetters = await NodeApi.QueryAsync(node, () => StationApi.DeadLettersAsync(admin, id, cancellation));
        var idle = elsewhere is null
            ? node.Pipeline.Modules.Values.Select(module => (module.Name, Problem: WorkViews.Problem(modules, module)))
                .Where(module => module.Problem is not null).ToDictionary(module => module.Name, module => module.Problem!, StringComparer.Ordinal)
            : [];
        var count = await NodeApi.CountStationsAsync(node);
        var appeared = node.Observer.NewStations.RecentIfFew(count).FirstOrDefault(station => station.Id == id);
        var near = appeared is not null || (captured.Windows.Count == 0 && deadLetters.Count == 0) ? await StationApi.SimilarAsync(node, id) : null;
        var twins = await StationApi.LookalikesAsync(node);
        var facts = new StationFacts(captured, lags.TryGetValue(shard, out var lag) ? lag : null, deadLetters, node.Observer.Issues.Of(id), idle, near, silent)
        {
            LagAge = node.Progress.Waiting.AgeOf(shard),
            Stopped = [.. node.Observer.Metrics.StoppedPartitions.Where(stopped => (node.ShardSettings?.ReaderOf(stopped.Key) ?? shard) == shard)],
            Waits = [.. (await NodeApi.AskAsync(node, WaitViews.CaptureAsync)).Where(wait => wait.Shards.Contains(shard.Value))],
            Outages = await OutagesAsync(cancellation),
            NewAt = appeared?.At,
            NewLookalike = twins.FirstOrDefault(station => station.Lookalike == id)?.Id,
            OldLookalike = twins.FirstOrDefault(station => station.Id == id)?.Lookalike,
        };
        return StationDiagnosis.Diagnose(node.Pipeline, facts, node.Options.NodeId, DateTimeOffset.UtcNow);
    }

    // The other nodes are asked only during an outage on this node.
    private async Task<IReadOnlyList<OutageView>> OutagesAsync(CancellationToken cancellation)
    {
        var own = await NodeApi.AskAsync(node, shards => OutageViews.ReadAsync(modules, shards));
        if (own.Count == 0) return own;
        var responses = await Task.WhenAll(peers.Running.Select(
            other => peers.GetAsync(other.Node, ApiRoutes.Modules.List, node.QueryTimeout(peers.Limit), cancellation)));
        return OutageViews.Merge(own.Concat(responses.SelectMany(response => response?.Body ?? []).SelectMany(module => module.Outages ?? [])));
    }

    // Queries the shard's latest owner. The response is null if the owner lacks the station or does not respond. In the second case, Silent is its name.
    private async Task<(ShardOwner Owner, T? Response, string Silent)> AskOwnerAsync<T>(ShardId shard, GetRoute<T> route, CancellationToken cancellation)
        where T : class
    {
        var owner = await NodeApi.QueryAsync(node, () => node.Stored.OwnerAsync(shard)).ConfigureAwait(false);
        if (owner.Name.Length == 0 || owner.Name == node.Options.NodeId) return (owner, null, "");
        var response = await peers.GetAsync(owner.Name, route, peers.Limit, cancellation).ConfigureAwait(false);
        return response?.Body is { } body
            ? (owner, body, "")
            : (owner, null, response is { Status: StatusCodes.Status404NotFound } ? "" : owner.Name);
    }

    // Falls back to the store when the owner lacks the station, has lost the shard or does not respond.
    private async Task<CapturedStation?> StoredAsync(string id, ShardId shard, ShardOwner owner)
    {
        var rows = await NodeApi.QueryAsync(node, () => node.Stored.StationAsync(shard, id)).ConfigureAwait(false);
        return StationViews.Restore(node, CapturedStation.Unknown(id, shard, owner.Epoch), rows);
    }
}
