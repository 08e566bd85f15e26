using System.CommandLine;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Reporting;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The command <c>modules reset-state</c>.</summary>
internal static class ResetStateCommand
{
    public static Command Create(CliContext context)
    {
        var name = new Argument<string>("NAME") { Description = "Module name, as listed by \"modules list\"." };
        var station = new Option<string?>("--station") { Description = "Reset only this station. [default: all stations]", HelpName = "ID" };
        var (by, yes) = (NodeClient.By("Operator name to record in the event log."), ApiView.YesOption());
        var command = new Command("reset-state", "Delete the private state of a module. Windows and results are kept.") { name, station, by, yes };
        var view = new ApiView(context, command, isWatched: false, TimeSpan.FromMinutes(21));
        command.SetAction(async (parse, cancellation) =>
        {
            var (module, id) = (parse.GetValue(name), parse.GetValue(station));
            var question = $"This permanently deletes the private state of module {module} for {(id is null ? "all stations" : $"station {id}")}.";
            await view.ConfirmAsync(parse, parse.GetValue(yes), Visible(question), cancellation).ConfigureAwait(false);
            var body = new ModuleOrder(module!, parse.GetValue(by)!, id);
            return await view.ShowAsync(
                parse, (node, stop) => node.PostAsync(ApiRoutes.Modules.ResetState, body, stop), Describe, cancellation,
                response => response.Complete == true ? CommandRoot.Done : CommandRoot.Failed).ConfigureAwait(false);
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics modules reset-state plan
              analytics modules reset-state plan --station 4403001 --yes

            Waiting calls receive an empty state, and running calls are repeated with it. The exit code is 1 if a state may be left.
            Dead letters keep their copy of the state, so restore their results with "analytics recompute --deployed" instead of a replay.
            """);
        return command;
    }

    private static string Describe(ModuleOrderedView response)
    {
        var nodes = response.Nodes;
        var stations = nodes.Sum(node => node.Stations ?? 0);
        var done = $"Reset the private state of {response.Module} for {ReportFormat.Count(stations, "station")}.";
        if (response.Complete == true)
            return stations == 0 ? done : $"{done}\nFailed calls keep their copy of the old state. Recompute and discard them instead of a replay.";
        var problems = nodes.Where(node => node.Problem is not null).Select(node => Visible($"{node.Node}: {node.Problem}"))
            .DefaultIfEmpty("A shard has no owner. Repeat the command after the failover.");
        return string.Join('\n', stations == 0 ? problems : problems.Prepend($"{done} The reset is incomplete."));
    }
}
