using System.Text.Json.Nodes;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Diagnostics;
using static Analytics.Actors.Node.Http.Contract.ApiParameters;

namespace Analytics.Actors.Node.Http.Contract;

/// <summary>Declares every route of the HTTP API. The nodes serve them, the commands call them, and openapi.json is generated from them.</summary>
internal static class ApiRoutes
{
    private const string PipelineExample = """{ "topics": { "A": {} }, "modules": {} }""";
    private const string HashExample = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08";

    public static class Health
    {
        public static readonly GetRoute<HealthView> Report = new(
            "/health", Right.Read, "Get the status, components, shards and stuck calls. Returns 503 when the node is unhealthy.")
        {
            Parameters = [Scope], IsProbe = true,
        };

        public static readonly GetRoute<LiveView> Live = new("/health/live", null, "Check liveness. Returns 200 unless the process should be restarted.")
        {
            IsProbe = true,
        };

        public static readonly GetRoute<ReadyView> Ready = new(
            "/health/ready", null, "Check readiness. Returns 200 once this node has joined, and while its shards are running.")
        {
            Description =
                "A node is ready when it has joined the cluster, its shards are running and every source has a position. A module that fails later does not "
                + "affect readiness.",
            IsProbe = true,
        };
    }

    public static class Discovery
    {
        public static readonly GetRoute<List<PathView>> Contents = new("/api/v1", Right.Read, "List all routes with their summaries.")
        {
            Returns = "The paths and summaries of /api/v1/openapi.json.",
        };

        public static readonly GetRoute<JsonObject> Document = new(
            "/api/v1/openapi.json", Right.Read, "Get the OpenAPI document with all routes, parameters and responses.");
    }

    public static class Cluster
    {
        public static readonly GetRoute<ClusterView> Show = new("/api/v1/cluster", Right.Read, "Get the group, the store and the nodes.")
        {
            Parameters = [Scope],
        };

        public static readonly GetRoute<List<NodeStatusView>> Status = new(
            "/api/v1/status", Right.Read, "Get each node's status with its reasons, shards, stations, lag, and pending and stuck calls.")
        {
            Parameters = [Scope], Returns = "One entry per node.",
        };

        public static readonly GetRoute<List<NodeView>> Nodes = new(
            "/api/v1/nodes", Right.Read, "List the registered nodes with address, version, roles, state, load and heartbeat age.")
        {
            Returns = "One entry per node.",
        };

        public static readonly GetRoute<List<ShardView>> Shards = new("/api/v1/shards", Right.Read, "List the shards of all nodes.")
        {
            Parameters = [Scope], Returns = "The shards, sorted by number.",
        };

        public static readonly GetRoute<List<EventView>> Events = new("/api/v1/events", Right.Read, "List the cluster's events.")
        {
            Parameters = [AfterNumber], Limit = new(100), Returns = "The latest events, or the events after the given number, in order.",
        };

        public static readonly GetRoute<List<LogLineView>> Log = new("/api/v1/log", Right.Read, "Get the latest log lines of all nodes.")
        {
            Parameters =
            [
                Scope,
                AfterNumber,
                new("node", typeof(string)),
                new("level", typeof(string), "The minimum log level.") { Choices = ["debug", "info", "warning", "error", "critical"] },
                new("station", typeof(string)),
            ],
            Limit = new(200),
            Returns = "The log lines, oldest first.",
        };

        public static readonly PostRoute<NodeOrder, NodeOrderedView> Leave = new(
            "/api/v1/cluster/leave", Right.Steer, "Shut down a node gracefully, after it hands over its shards.")
        {
            Description = "The response is immediate. Follow the progress in /api/v1/events.",
            Example = new("node-2", "oncall"),
        };

        public static readonly PostRoute<NodeOrder, NodeOrderedView> Down = new(
            "/api/v1/cluster/down", Right.Steer, "Fence a dead or frozen node, so that it cannot write to the store.")
        {
            Example = new("node-2", "oncall"),
        };

        public static readonly GetRoute<List<StepView>> Activity = new(
            "/api/v1/history", Right.Read, "Get records, outcomes, errors and latency for the last hour in 15 s intervals.")
        {
            Parameters = [Scope], Returns = "The intervals with activity, oldest first.",
        };
    }

    public static class Stations
    {
        public static readonly GetRoute<StationsView> List = new("/api/v1/stations", Right.Read, "List stations by id.")
        {
            Parameters = [Scope, Prefix, Shard, new("after", typeof(string), "Return only stations after this id.")], Limit = new(1_000),
        };

        public static readonly GetRoute<FleetPageView> Fleet = new(
            "/api/v1/fleet", Right.Read, "Count the connectors by state, and list the stations by state, uptime or failed attempts.")
        {
            Description = "The data comes from the last checkpoints of the OCPP views availability and attempts. The filters do not affect the field fleet.",
            Parameters = [Scope, Prefix, Shard, .. FleetFilter, new("offset", typeof(long), "Skip this many stations.") { Default = 0, Minimum = 0 }],
            Limit = new(50),
        };

        public static readonly GetRoute<Stream> FleetFile = new("/api/v1/fleet.csv", Right.Read, "Download the connectors of all matching stations as CSV.")
        {
            Parameters = [Scope, Prefix, Shard, .. FleetFilter], FileType = "text/csv", Returns = "One row per connector, after a header.",
        };

        public static readonly GetRoute<List<StationLineView>> Stale = new(
            "/api/v1/stale-stations", Right.Read, "List the stations that have been silent for the longest time.")
        {
            Parameters = [Scope, Prefix, Shard], Limit = new(50), Returns = "The stations, longest silence first.",
        };

        public static readonly GetRoute<StationView> ShowByPath = new(
            "/api/v1/stations/{id}", Right.Read, "Get a station's windows, module inputs, pending calls and latest outcomes.")
        {
            Parameters = [Scope, StationInPath, InputOf],
        };

        public static readonly GetRoute<StationView> Show = new("/api/v1/station", Right.Read, "Get a station, with its id as a query parameter.")
        {
            Parameters = [Scope, Station, InputOf],
        };

        public static readonly GetRoute<WhyView> WhyByPath = new(
            "/api/v1/stations/{id}/why", Right.Read,
            "Diagnose why a station has no results: whether records arrive, what happened to the latest ones, and the state of each module.")
        {
            Parameters = [Scope, StationInPath],
        };

        public static readonly GetRoute<WhyView> Why = new("/api/v1/station/why", Right.Read, "Diagnose a station, with its id as a query parameter.")
        {
            Parameters = [Scope, Station],
        };

        public static readonly GetRoute<HistoryView> HistoryByPath = new("/api/v1/stations/{id}/history", Right.Read, "Get a station's past results.")
        {
            Description = "The status is 409 if no module keeps a history, and 503 if the journal is unavailable.",
            Parameters = [StationInPath, .. HistoryFilter],
            Limit = new(1_000),
        };

        public static readonly GetRoute<HistoryView> History = new(
            "/api/v1/station/history", Right.Read, "Get a station's past results, with its id as a query parameter.")
        {
            Description = "The status is 409 if no module keeps a history, and 503 if the journal is unavailable.",
            Parameters = [Station, .. HistoryFilter],
            Limit = new(1_000),
        };

        public static readonly PostRoute<StationOrder, StationOrderedView> Pause = new(
            "/api/v1/station/pause", Right.Steer, "Pause a station. Its triggers produce no result and call no modules.")
        {
            Example = new("17", "oncall"),
        };

        public static readonly PostRoute<StationOrder, StationOrderedView> Resume = new(
            "/api/v1/station/resume", Right.Steer, "Resume module calls for a paused station.")
        {
            Example = new("17", "oncall"),
        };

        public static readonly PostRoute<StationOrder, StationOrderedView> Forget = new(
            "/api/v1/station/forget", Right.Steer, "Delete a station's state and history.")
        {
            Example = new("17", "oncall"),
        };

        public static readonly GetRoute<List<TroubleView>> Troubles = new(
            "/api/v1/troubles", Right.Read, "List unresolved station problems of the last two hours, newest first.")
        {
            Parameters = [Scope], Limit = new(100), Returns = "One entry per station, topic or module, and kind.",
        };
    }

    public static class Modules
    {
        public static readonly GetRoute<List<ModuleView>> List = new(
            "/api/v1/modules", Right.Read, "List the modules with their call and batch statistics.")
        {
            Parameters = [Scope], Returns = "The modules in pipeline order. Counts are summed over all nodes.",
        };

        public static readonly GetRoute<UploadLimitView> UploadLimit = new("/api/v1/modules/archives", Right.Deploy, "Check that the caller may upload code.");

        public static readonly PostRoute<Stream, ArchiveView> Upload = new("/api/v1/modules/archives", Right.Deploy, "Upload an archive of module code.")
        {
            Description = "The store keeps the archive for an hour, or longer if it is deployed.",
            FileType = CodeArchive.ContentType,
            Returns = "The stored archive.",
        };

        public static readonly GetRoute<Stream> Download = new("/api/v1/modules/archives/{id}", Right.Deploy, "Download an archive of deployed code.")
        {
            Parameters = [ArchiveInPath], FileType = CodeArchive.ContentType, Returns = "The ZIP file.",
        };

        public static readonly GetRoute<CodeListing> Code = new(
            "/api/v1/modules/code", Right.Deploy, "Get the pipeline of a version, and the archive of each module.")
        {
            Parameters = [VersionNumber],
        };

        public static readonly PostRoute<DeployOrder, DeployedPlanView> Rehearse = new(
            "/api/v1/modules/rehearse", Right.Deploy, "Compare a pipeline and an uploaded archive with the running version.")
        {
            Description = "This request changes nothing. It can take up to 8 minutes, and the rehearsal stops if the connection closes.",
            Example = new(PipelineExample, HashExample),
        };

        public static readonly PostRoute<DeployOrder, DeployedPlanView> Deploy = new(
            "/api/v1/modules/deploy", Right.Deploy, "Apply a pipeline with an uploaded archive as the next version.")
        {
            Description = "Every running node loads the code first. Otherwise nothing changes.",
            Example = new(PipelineExample, HashExample, "oncall"),
        };

        public static readonly GetRoute<PlanView> PlanRollback = new(
            "/api/v1/modules/rollback", Right.Deploy, "Preview the changes that a rollback would make to the pipeline.")
        {
            Parameters = [VersionNumber],
        };

        public static readonly PostRoute<RollbackOrder, DeployedPlanView> RollBack = new(
            "/api/v1/modules/rollback", Right.Deploy, "Restore the pipeline and the code of an earlier version.")
        {
            Description = "Every running node loads the code first. Otherwise nothing changes.",
            Example = new(7, "oncall"),
        };

        public static readonly PostRoute<CompareOrder, CodeReportView> Compare = new(
            "/api/v1/modules/compare", Right.Steer, "Rehearse stored code on this node for the stations of some shards.")
        {
            Description = "Nodes send this request to each other. It needs the cluster token or the right deploy.",
            Example = new(7, PipelineExample, [0, 3], HashExample),
        };

        public static readonly PostRoute<PrepareOrder, CodeReportView> Prepare = new(
            "/api/v1/modules/prepare", Right.Steer, "Load stored code on this node for the next version.")
        {
            Description = "Nodes send this request to each other. It needs the cluster token or the right deploy.",
            Example = new(7, PipelineExample, new Dictionary<string, string?>(), HashExample),
        };

        public static readonly GetRoute<List<VersionView>> Deployments = new(
            "/api/v1/deployments", Right.Read, "List the last 50 deployments and rollbacks, newest first.")
        {
            Returns = "The versions that have changed the code.",
        };

        public static readonly GetRoute<DeploymentView> Deployment = new(
            "/api/v1/deployment", Right.Read, "Get the deployed code, its trials and automatic rollbacks, and the calls on each node.");

        public static readonly PostRoute<ModuleOrder, ModuleOrderedView> Reload = new(
            "/api/v1/modules/reload", Right.Steer, "Reload a module's code from its files on every node.")
        {
            Example = new("peak_power", "oncall"),
        };

        public static readonly PostRoute<ModuleOrder, ModuleOrderedView> Skip = new(
            "/api/v1/modules/skip", Right.Steer,
            "End the suspension of a module and its batch handler on every node. Failed calls become dead letters, until a call succeeds or the code "
            + "changes.")
        {
            Example = new("peak_power", "oncall"),
        };

        public static readonly PostRoute<ModuleOrder, ModuleOrderedView> ResetState = new(
            "/api/v1/modules/reset-state", Right.Steer, "Delete the private state of a module, for one station or for all.")
        {
            Example = new("peak_power", "oncall"),
        };

        public static readonly GetRoute<List<BatchView>> Batches = new(
            "/api/v1/batches", Right.Read, "List open batches, oldest first, followed by batches retained for late results.")
        {
            Parameters = [Scope], Limit = new(1_000),
        };

        public static readonly GetRoute<CountersView> Counters = new("/api/v1/counters", Right.Read, "Get the counters since the nodes started.")
        {
            Parameters = [Scope],
        };

        public static readonly GetRoute<List<LastAnswerView>> Answers = new(
            "/api/v1/answers", Right.Read, "List the modules' latest outcomes, one per station.")
        {
            Description = "Only outcomes since the current owner took over the shard are included. The list restarts when a shard moves.",
            Parameters =
            [
                Scope,
                new("module", typeof(string)),
                new("order", typeof(string)) { Choices = ["newest", "slowest", "failed"], Default = "newest" },
            ],
            Limit = new(50, 500),
            Returns = "The outcomes in the requested order.",
        };

        public static readonly GetRoute<ProblemsView> Problems = new(
            "/api/v1/problems", Right.Read, "List the latest problems, newest first, with a count per kind.")
        {
            Parameters = [Scope], Limit = new(100, RecentProblems.Kept),
        };
    }

    public static class Sources
    {
        public static readonly GetRoute<List<SourceView>> List = new(
            "/api/v1/sources", Right.Read, "List the source partitions with position and lag.")
        {
            Parameters = [Scope], Returns = "The entries, sorted by topic and partition.",
        };

        public static readonly GetRoute<List<PositionView>> Positions = new(
            "/api/v1/positions", Right.Read, "List the consumer positions and their gaps.")
        {
            Parameters = [Scope], Limit = new(1_000), Returns = "The entries, sorted by topic and partition.",
        };

        public static readonly PostRoute<PositionOrder, List<PositionSetView>> SetPosition = new(
            "/api/v1/positions", Right.Steer, "Set the consumer position of a topic or partition.")
        {
            Example = new("SCHEDULE-CAR-ORDER", 0, "earliest", "oncall"), Returns = "The positions that were set.",
        };

        public static readonly GetRoute<List<MarkView>> Marks = new(
            "/api/v1/marks", Right.Read,
            "List the deduplication offsets (highest offset seen) and the checksums of applied data, by shard and source partition.")
        {
            Parameters = [Scope], Limit = new(1_000),
        };
    }

    public static class DeadLetters
    {
        public static readonly GetRoute<List<DeadLetterView>> List = new(
            "/api/v1/dead-letters", Right.Read, "List the dead letters of all shards, newest first.")
        {
            Description = "The reason call-skipped is listed only if the request names a reason or a module.",
            Parameters = [.. DeadLetterFilter, new("after", typeof(string), "Return only dead letters older than the one with this id.")],
            Limit = new(100),
            Returns = "The dead letters without their payloads.",
        };

        public static readonly GetRoute<List<CallGroupView>> Groups = new(
            "/api/v1/dead-letters/groups", Right.Read, "Group the failed calls by module and error, largest group first.")
        {
            Parameters = [.. DeadLetterFilter], Limit = new(100), Returns = "The groups. The errors in a group differ only in stations and numbers.",
        };

        public static readonly GetRoute<DeadLetterDetailsView> Show = new("/api/v1/dead-letters/{id}", Right.Read, "Get a dead letter with its payload.")
        {
            Parameters = [DeadLetterInPath],
        };

        public static readonly PostRoute<DeadLetterOrder, ReceiptView> Replay = new(
            "/api/v1/dead-letters/replay", Right.Steer, "Process records again, and repeat failed calls.")
        {
            Description =
                "The request lasts until the calls have ended. If the client disconnects, the remaining calls stay open. Without a limit, it takes 1,000 "
                + "records and all calls.",
            Example = new("oncall", ["3-17"]),
        };

        public static readonly PostRoute<DeadLetterOrder, ReceiptView> Discard = new(
            "/api/v1/dead-letters/discard", Right.Steer, "Close dead letters without replaying them.")
        {
            Example = new("oncall", ["3-17"]),
        };
    }

    public static class Configuration
    {
        public static readonly GetRoute<ConfigurationView> Show = new(
            "/api/v1/config", Right.Read, "Get the current pipeline version with its text, the version history, and the version that each node runs.")
        {
            Parameters = [VersionNumber],
        };

        public static readonly PostRoute<PipelineOrder, PlanView> Plan = new(
            "/api/v1/config/plan", Right.Read, "Preview the changes that a pipeline would make as the next version.")
        {
            Description = "This request changes nothing. It checks that the modules' code can be loaded only if the caller has write access (steer).",
            Parameters = [new("code", typeof(bool), "With false, no code is loaded.") { Default = true }],
            Example = new(PipelineExample, "oncall"),
        };

        public static readonly PostRoute<PipelineOrder, AppliedPlanView> Apply = new(
            "/api/v1/config/apply", Right.Steer, "Apply a pipeline as the next version.")
        {
            Example = new(PipelineExample, "oncall"),
        };

        public static readonly PostRoute<PipelineOrder, CodeReportView> Code = new(
            "/api/v1/config/code", Right.Steer, "Check whether this node can load the module code that a pipeline names.")
        {
            Parameters =
            [
                new("prepare", typeof(bool), "Keep the loaded modules for two minutes, and run them if this pipeline is applied in that time.")
                {
                    Default = false,
                },
            ],
            Example = new(PipelineExample, "oncall"),
        };
    }
}
