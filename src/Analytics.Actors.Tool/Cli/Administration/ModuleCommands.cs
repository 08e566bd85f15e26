using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Tool.Authoring;
using Analytics.Actors.Tool.Cli.Administration.Deploying;
using Analytics.Actors.Tool.Cli.Authoring;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The <c>modules</c> commands, for module authors and operators.</summary>
internal sealed class ModuleCommands(CliContext context)
{
    private const int ShownMax = 140;
    private const int ListMax = 8;

    public Command Command()
    {
        var command = new Command("modules", "Create, try, deploy and manage analysis modules.")
        {
            List(), new TryCommand(context).Command(), New(), DeployCommands.Deploy(context), DeployCommands.Rollback(context), CodeDownload.Command(context),
            Reload(), Skip(), ResetStateCommand.Create(context),
        };
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics modules new peak_power --python
              analytics modules try peak_power --records sample.jsonl
              analytics modules deploy --comment "New forecast"
              analytics modules list --watch
            """);
        return command;
    }

    private Command List()
    {
        var command = new Command(
            "list", "List the cluster's modules with their state, code, version, calls, errors and mean call duration.");
        var view = new ApiView(context, command);
        command.SetAction(
            (parse, cancellation) => view.ShowAsync(parse, ApiRoutes.Modules.List, Describe, cancellation));
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics modules list --watch
              analytics modules list --json | jq '.[] | select(.problems)'

            The version is a hash of the module's code, files and settings. All nodes should report the same version.
            A row named MODULE.handler shows the module's batch handler.
            The calls of a SUSPENDED module wait until it works again. The calls of a FAILING module become dead letters.
            The "memory" column is the memory of the module's worker processes on all nodes.
            The columns "calls", "errors" and "mean" (the duration of a call) cover the current version since the nodes started.
            A second table compares each module that declares a "forecast" with the measured values. Its skill is relative to the better of
            the baselines "same time yesterday" and "always zero".
            """);
        return command;
    }

    internal static string Describe(IReadOnlyList<ModuleView> modules)
    {
        var lines = modules.SelectMany(WithHandler).ToList();
        var problems = lines.SelectMany(
            module => OutagesOf(module).Select(outage => outage.Text).Concat(module.RolledBack is { } notice ? [notice] : [])
                .Concat((module.Problems ?? []).Select(problem => $"{module.Module} on {problem}"))).ToList();
        var table = Render(
            ["module", "state", "code…", "?version…", "?>processes", "?>memory", ">calls", ">errors", "?>running", "?>waiting", ">mean"],
            lines.Select(module => (IReadOnlyList<string>)
            [
                Text(module.Module), State(module), CodeOf(module),
                module.Versions is { Count: > 0 } versions
                    ? string.Join(", ", versions.Select(version => versions.Count == 1 ? version.Key : $"{version.Key} on {version.Value}"))
                    : "-",
                Text(module.Processes), module.MemoryBytes is > 0 and var bytes ? $"{Count(Math.Round((double)bytes / (1 << 20)))} MB" : "-",
                Count(Calls(module)), Count(Calls(module, "error", "timeout")),
                Text(module.CallsRunning),
                Text(module.CallsWaiting),
                Calls(module) is > 0 and var calls ? CallDuration(module.Current.CallSeconds * 1000 / calls) : "-",
            ]));
        if (LiveScores.Table(modules.Select(module => (module.Module, module.Scores))) is (var columns, [_, ..] rows))
            table += $"\n\n{LiveScores.Title}\n{Render(columns, rows)}";
        return problems.Count == 0 ? table : $"{table}\n\n{string.Join('\n', problems.Select(problem => "- " + Visible(problem)))}";
    }

    /// <summary>Formats the duration of a module call. Durations below a millisecond are shown in microseconds.</summary>
    internal static string CallDuration(double milliseconds) => milliseconds < 1
        ? string.Create(CultureInfo.InvariantCulture, $"{milliseconds * 1000:0} µs")
        : string.Create(CultureInfo.InvariantCulture, $"{milliseconds:0.0} ms");

    private static string CodeOf(ModuleView module)
    {
        if (module.Code is { } code) return code;
        if (!module.Installed) return "-";
        return module.Registered ? "application" : "built-in";
    }

    // A batch handler has a row of its own, below its module.
    private static IEnumerable<ModuleView> WithHandler(ModuleView module)
    {
        yield return module;
        if (module.Handler is not { } handler) yield break;
        yield return module with
        {
            Module = $"{module.Module}.handler",
            Code = handler.Code,
            Installed = handler.Problems.Count == 0,
            Registered = handler.Code is null,
            Versions = handler.Versions,
            Processes = handler.Processes,
            MemoryBytes = handler.MemoryBytes,
            Current = handler.Current,
            CallsRunning = handler.CallsRunning,
            CallsWaiting = handler.CallsWaiting,
            Problems = [.. handler.Problems.Select(problem => $"{problem.Key}: {problem.Value}")],
            RolledBack = null,
        };
    }

    private static string State(ModuleView module) =>
        !module.Enabled ? "disabled"
        : OutagesOf(module).Any(outage => outage.IsSuspended) ? "SUSPENDED"
        : module.Problems is { Count: > 0 } ? "NOT RUNNING"
        : OutagesOf(module).Any() ? "FAILING" : "running";

    private static IEnumerable<OutageView> OutagesOf(ModuleView module) => (module.Outages ?? []).Where(outage => outage.Module == module.Module);

    private static long Calls(ModuleView module, params string[] outcomes) =>
        module.Current.Calls.Where(outcome => outcomes.Length == 0 || outcomes.Contains(outcome.Key)).Sum(outcome => outcome.Value);

    // Windows are long, so a long list is reduced to its last entry, which is the newest.
    internal static string Summarize(JsonObject fields, string more = "; use --json to see all") => string.Join('\n', fields.Select(field =>
    {
        var text = field.Value is JsonArray { Count: > ListMax } list
            ? $"{list.Count} entries, last: {(list[^1] is { } last ? Json(last) : "null")}"
            : field.Value is { } value ? Json(value) : "null";
        return $"  {Visible(field.Key)}: {Visible(text.Length <= ShownMax ? text : $"{text[..ShownMax]}... ({text.Length} characters{more})")}";
    }));

    private Command Reload()
    {
        var name = new Argument<string>("NAME") { Description = "Module name, as listed by \"modules list\"." };
        var by = NodeClient.By("Operator name to record in the event log.");
        var command =
            new Command("reload",
                "Reload a module's code and batch handler on every node. A node that cannot load them keeps the previous code.") { name, by };
        var view = new ApiView(context, command, isWatched: false, ApiView.LoadTimeout);
        command.SetAction((parse, cancellation) => view.ShowAsync(
            parse, (node, stop) => node.PostAsync(ApiRoutes.Modules.Reload, new ModuleOrder(parse.GetValue(name)!, parse.GetValue(by)!), stop),
            DescribeReload, cancellation, response => HasReloadedAlike(response.Nodes) ? CommandRoot.Done : CommandRoot.Failed));
        return command;
    }

    private Command Skip()
    {
        var name = new Argument<string>("NAME") { Description = "Module name, as listed by \"modules list\". It includes the module's batch handler." };
        var by = NodeClient.By("Operator name to record in the event log.");
        var command = new Command("skip", "End a module's suspension on every node. Its failed calls become dead letters, so that reading continues.")
        {
            name, by,
        };
        var view = new ApiView(context, command, isWatched: false, ApiView.LoadTimeout);
        command.SetAction((parse, cancellation) => view.ShowAsync(
            parse,
            (node, stop) => node.PostAsync(ApiRoutes.Modules.Skip, new ModuleOrder(parse.GetValue(name)!, parse.GetValue(by)!), stop),
            DescribeSkip, cancellation,
            response => response.Nodes.All(node => node.Problem is null) ? CommandRoot.Done : CommandRoot.Failed));
        return command;
    }

    private static string DescribeSkip(ModuleOrderedView response) => string.Join('\n', response.Nodes
        .Select(node => Visible($"{node.Node}: {node.Problem ?? (node.WasSuspended == true ? "skipped" : "was not suspended")}"))
        .Append("Failed calls now become dead letters, until a call succeeds or the code changes. To see them, run: analytics dead-letters list"));

    private static bool HasReloadedAlike(IReadOnlyList<NodeOutcomeView> nodes) => nodes.All(node => node.Problem is null) && NodesByVersion(nodes).Count <= 1;

    private static ILookup<string, string> NodesByVersion(IReadOnlyList<NodeOutcomeView> nodes) =>
        nodes.Where(node => node.Version is not null).ToLookup(node => node.Version!, node => node.Node);

    private static string DescribeReload(ModuleOrderedView response)
    {
        var nodes = response.Nodes;
        var lines = nodes.Select(node => $"{node.Node}: {(node.Problem is { } problem ? $"kept the previous code: {problem}" : "reloaded")}");
        if (nodes.Any(node => node.Deployed == true))
            lines = lines.Append("The code is deployed, so a reload only restarts it. To use changed files, run: analytics modules deploy");
        if (NodesByVersion(nodes) is { Count: > 1 } versions) lines = lines.Append(NodeHealth.DescribeVersions(response.Module, versions));
        return string.Join('\n', lines.Select(line => Visible(line)));
    }

    private static Command New()
    {
        var name = new Argument<string>("NAME") { Description = "Module name in the pipeline file. Use letters, digits and underscores." };
        var python = new Option<bool>("--python") { Description = "Create a Python function. This is the default." };
        var csharp = new Option<bool>("--csharp") { Description = "Create a C# class in its own project." };
        var pipeline = new Option<string?>("--pipeline")
        {
            Description =
                "Pipeline file to add the module to. The code is written to the \"modules\" directory next to it. [default: cluster-config/pipeline.json or "
                    + "pipeline.json in the current directory; if neither exists, cluster-config is created]",
        };
        var vectorized = new Option<bool>("--vectorized") { Description = "Create a module that takes many stations in one call." };
        var command = new Command("new", "Create a module and its test, and add the module to the pipeline file.")
        {
            name, python, csharp, vectorized, pipeline,
        };
        command.SetAction(parse =>
        {
            if (parse.GetValue(python) && parse.GetValue(csharp))
                throw new BadArgumentsException("Specify either --python or --csharp, not both.");
            parse.InvocationConfiguration.Output.WriteLine(HelpText.AsTyped(ModuleScaffold.Write(
                parse.GetValue(name)!, parse.GetValue(csharp) ? ModuleLanguage.CSharp : ModuleLanguage.Python, parse.GetValue(pipeline),
                parse.GetValue(vectorized))));
            return CommandRoot.Done;
        });
        return command;
    }
}
