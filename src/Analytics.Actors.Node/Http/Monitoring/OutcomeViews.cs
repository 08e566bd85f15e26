using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Views;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Http.Stations;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>
/// Serves <c>/api/v1/answers</c>: the latest outcome of each module per station, which shows module authors the results, failures and slow
/// calls.
/// </summary>
internal static class OutcomeViews
{
    private static readonly string[] Orders = ["newest", "slowest", "failed"];

    public static void Map(ClusterRoutes cluster, IShardAccess node) => cluster.Get(ApiRoutes.Modules.Answers, async request =>
    {
        var module = request.Query["module"].ToString() is { Length: > 0 } name ? NodeApi.ModuleOf(node, name).Name : null;
        var order = OrderOf(request);
        var limit = JsonResponses.Limit(request);
        var found = await NodeApi.AskShardsAsync(node, shard => Capture(node.Pipeline, shard, module, order, limit));
        return found.Select(one => new LastAnswerView(
            one.Recent.Station, one.Recent.Module, node.Options.NodeId, one.Recent.AtMs, one.Recent.Outcome.ToString().ToLowerInvariant(),
            one.Recent.Reason, one.Recent.Attempt, one.Recent.Call?.TookMs, one.Recent.Call?.TookUs,
            one.Window is { } window ? StationViews.Fields(window) : one.Json.IsEmpty ? null : StationViews.Parse(one.Json)?.AsObject())).ToList();
    }, (responses, request) =>
        Sort(responses.Items(), OrderOf(request), line => line.Time, line => line.TookUs ?? 0).Take(JsonResponses.Limit(request)).ToList());

    private static List<(RecentOutcome Recent, InputFragment? Window, ReadOnlyMemory<byte> Json)> Capture(
        PipelineConfiguration pipeline, ReadOnlyShard shard, string? module, string order, int limit) =>
    [
        .. Sort(shard.LastOutcomes(module).Where(recent => order != "failed" || recent.Outcome == Outcome.Error), order,
            recent => recent.AtMs, recent => recent.Call?.TookUs ?? 0).Take(limit).Select(recent =>
        {
            if (recent.Outcome != Outcome.Result || shard.FindResident(recent.Station) is not { } station)
                return (recent, null, default);
            var window = pipeline.Modules.TryGetValue(recent.Module, out var configured)
                ? station.FindWindow(configured.OutputTopic) : null;
            var last = station.LastResults.FirstOrDefault(result => result.Module == recent.Module).Json;
            return (recent, window is null ? null : StationViews.Capture(window).Fragment, last);
        }),
    ];

    private static IEnumerable<T> Sort<T>(IEnumerable<T> outcomes, string order, Func<T, long> time, Func<T, long> took) =>
        order == "slowest" ? outcomes.OrderByDescending(took).ThenByDescending(time) : outcomes.OrderByDescending(time);

    private static string OrderOf(HttpRequest request) => request.Query["order"].ToString() switch
    {
        "" => Orders[0],
        var given when Orders.Contains(given) => given,
        var other => throw new RequestRefusedException(StatusCodes.Status400BadRequest,
            $"order: value \"{other}\": must be one of {string.Join(", ", Orders)}"),
    };
}
