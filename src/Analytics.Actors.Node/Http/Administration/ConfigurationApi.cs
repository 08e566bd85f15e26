using System.Globalization;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The routes that show, plan and apply configuration versions. The configuration is cluster-wide, so any node can serve them.</summary>
internal static class ConfigurationApi
{
    private const int DeploymentsListed = 50;

    public static void Map(IEndpointRouteBuilder routes, IAdminAccess admin, IModuleAccess node, NodePeers peers)
    {
        routes.Serve(ApiRoutes.Configuration.Show, request => ShowAsync(Service(admin), request));
        routes.Serve(ApiRoutes.Modules.Deployments, async request =>
        {
            var versions = await Service(admin).ListAsync(request.HttpContext.RequestAborted);
            return versions.Where(version => version.CodeChange is { Length: > 0 }).Take(DeploymentsListed).Select(Line).ToList();
        });
        routes.Serve(ApiRoutes.Configuration.Plan, async (request, body) =>
        {
            var cancellation = request.HttpContext.RequestAborted;
            // A command plans first, so it learns of an invalid author or comment before it asks for confirmation.
            _ = CommandBody.AuthorOf(request, body.By, body.Comment);
            var planned = await Service(admin).PlanAsync(body.Text, cancellation);
            // Loading code executes it, so a read-only caller gets the plan without the code check.
            var mayLoad = Caller.Of(request.HttpContext).Right >= Right.Steer && request.Query["code"] != "false";
            return Plan(mayLoad ? await CheckCodeAsync(node, peers, body.Text, planned, prepares: false, cancellation) : planned);
        });
        routes.Serve(ApiRoutes.Configuration.Apply, async (request, body) =>
        {
            var cancellation = request.HttpContext.RequestAborted;
            var (by, comment) = CommandBody.AuthorOf(request, body.By, body.Comment);
            var planned = await CheckCodeAsync(node, peers, body.Text, await Service(admin).PlanAsync(body.Text, cancellation), prepares: true, cancellation);
            if (planned.IsRefused) return Applied(new AppliedConfiguration(planned, null, null, []));
            // The check of deployed code does not hold for another deployment.
            var expected = body.Expected ?? (node.Options.Code.Deploy ? planned.Current : null);
            return Applied(await Service(admin).ApplyAsync(body.Text, expected, by, comment, cancellation));
        });
        routes.Serve(ApiRoutes.Configuration.Code, (request, body) => CodeAsync(node, body.Text, request.Query["prepare"] == "true"));
    }

    // Asks every shard node to check the pipeline's code. A version is rejected if any node cannot run it.
    private static async Task<PlannedConfiguration> CheckCodeAsync(
        IModuleAccess node, NodePeers peers, string text, PlannedConfiguration planned, bool prepares, CancellationToken cancellation)
    {
        if (planned.IsUnchanged && node.Pipeline.Deployment.Archives.Any())
            return planned with { Warnings = [.. planned.Warnings, "This command does not upload code. For changed code, run \"analytics modules deploy\"."] };
        if (planned.IsRefused || planned.IsUnchanged || !text.Contains("\"code\"", StringComparison.Ordinal)) return planned;
        var others = peers.Running.Where(other => other.Roles.Contains("shard")).Select(other => other.Node).ToList();
        var route = ApiRoutes.Configuration.Code.With("prepare", prepares ? "true" : null);
        var responses = await Task.WhenAll(others.Select(other => peers.PostAsync(other, route, new PipelineOrder(text), NodePeers.LoadLimit, cancellation)))
            .ConfigureAwait(false);
        List<(string Node, CodeReportView Body)> reports = [(node.Options.NodeId, await CodeAsync(node, text, prepares).ConfigureAwait(false))];
        reports.AddRange(responses.Where(response => response?.Body is not null).Select(response => (response!.Node, response.Body!)));
        var refused = reports.SelectMany(report => CodeReports.Refusals(report.Node, report.Body)).ToList();
        var silent = others.Except(reports.Select(response => response.Node))
            .Select(other => $"Node {other} did not report whether it has the code of the modules.").ToList();
        return planned with { Plan = planned.Plan! with { Refused = refused }, Warnings = [.. planned.Warnings, .. silent] };
    }

    private static async Task<CodeReportView> CodeAsync(IModuleAccess node, string text, bool prepares) =>
        new(await node.CheckCodeAsync(text, prepares).ConfigureAwait(false), [], []);

    private static ConfigurationService Service(IAdminAccess node) =>
        node.Admin?.Configurations ?? throw RequestRefusedException.NodeIsStarting();

    /// <summary>Returns the query parameter <c>version</c>, or null.</summary>
    public static long? VersionIn(HttpRequest request) => !request.Query.TryGetValue("version", out var given) ? null
        : long.TryParse(given.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var wanted) && wanted > 0 ? wanted
        : throw CommandBody.Refused($"version: value \"{given}\": must be a positive integer");

    private static async Task<ConfigurationView> ShowAsync(ConfigurationService service, HttpRequest request)
    {
        var number = VersionIn(request);
        var (version, history) = await service.ShowAsync(number, request.HttpContext.RequestAborted);
        if (version is null)
            throw new RequestRefusedException(StatusCodes.Status404NotFound,
                $"Configuration version {number} was not found. The latest version is {history[0].Number}.");
        var nodes = await service.NodesAsync(request.HttpContext.RequestAborted);
        return new ConfigurationView(
            version.Number, version.By, version.AppliedMs, version.Comment, version.CodeChange, version.Text, history[0].Number, [.. history.Select(Line)],
            [.. nodes.Select(node => new NodeVersionView(node.Node, node.Version))]);
    }

    private static VersionView Line(ConfigurationVersion version) => new(version.Number, version.By, version.AppliedMs, version.Comment, version.CodeChange);

    public static PlanView Plan(PlannedConfiguration planned) => new()
    {
        Current = planned.Current,
        Refused = planned.IsRefused,
        Unchanged = planned.IsUnchanged,
        Problems = [.. planned.Problems.Select(problem => $"{problem}")],
        Refusals = Changes(planned.Plan?.Refused),
        Changes = Changes(planned.Plan?.Changes),
        Routing = [.. (planned.Plan?.Rerouted ?? []).Select(rule => new RuleChangeView(rule.Name, rule.Stored, rule.Given))],
        Warnings = planned.Warnings,
    };

    private static List<ChangeView> Changes(IReadOnlyList<PlannedChange>? changes) =>
        [.. (changes ?? []).Select(change => new ChangeView(change.What, change.Change, change.Effect, change.IsDestructive))];

    public static AppliedPlanView Applied(AppliedConfiguration applied) => new(Plan(applied.Planned))
    {
        Applied = applied.Version is not null,
        Version = applied.Version,
        Conflict = applied.Conflict,
        FromOffsets = [.. applied.Grants.Select(grant =>
            new RuleOffsetView(grant.Partition.Topic, grant.Partition.Partition, grant.Incarnation, grant.Rules[^1].FromOffset))],
    };
}
