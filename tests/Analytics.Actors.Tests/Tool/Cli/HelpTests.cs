using System.CommandLine;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.Terminal;
using Analytics.Actors.Workshop;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Checks that the <c>--help</c> output fits an 80 x 24 terminal.</summary>
public class HelpTests
{
    private const int Width = 80, Height = 24;

    public static TheoryData<string> Commands =>
        new(Below(CommandRoot.Root(CliContext.Default, Workbench.Commands)).Select(command => string.Join(' ', HelpText.Names(command))));

    [Theory, MemberData(nameof(Commands))]
    [Trait("Tier", "Gate")]
    public async Task No_line_of_the_help_of_a_command_is_wider_than_a_terminal(string name)
    {
        var run = await CommandRun.InWorkshopAsync([.. name.Split(' '), "--help"]);
        run.Code.ShouldBe(0);
        run.Output.ShouldStartWith($"analytics {name}");
        run.Lines.Where(line => Screen.Cells(line) > Width).ShouldBeEmpty("shorten the example, or break it with \\; paragraphs are folded by themselves");
    }

    [Fact]
    public async Task The_root_help_lists_every_command_on_one_screen()
    {
        var run = await CommandRun.RunAsync("--help");
        run.Lines.Where(line => Screen.Cells(line) > Width).ShouldBeEmpty();
        // The prompt needs a line too.
        run.Lines.Count.ShouldBeLessThan(Height, "let related commands share a row in CommandRoot");
        var words = run.Output.Split([' ', ',', '\n'], StringSplitOptions.RemoveEmptyEntries).ToHashSet();
        CommandRoot.Root(CliContext.Default).Subcommands.Where(command => !command.Hidden).Select(command => command.Name).Except(words).ShouldBeEmpty();
    }

    // A shared option remembers each of its commands. Every further tree of the process would be slower to build, and none could be collected.
    [Fact]
    public void Two_command_trees_share_no_command_option_or_argument()
    {
        Symbols().Intersect(Symbols()).Select(symbol => symbol.Name).ShouldBeEmpty();

        static IEnumerable<Symbol> Symbols() => Below(CommandRoot.Root(CliContext.Default, Workbench.Commands))
            .SelectMany(command => (Symbol[])[command, .. command.Options, .. command.Arguments]);
    }

    [Fact]
    public void The_overview_lists_the_visible_commands_of_the_tree()
    {
        var root = new CommandTree("") { new Command("extra", "Added without a summary."), new Command("secret") { Hidden = true } };
        root.AddSection("inspect", ([new Command("a"), new Command("b")], "Two commands."), ([new Command("c")], "One command."));
        root.Subcommands.Select(command => command.Name).ShouldBe(["extra", "secret", "a", "b", "c"]);
        HelpText.OfRoot(root, Width).Split('\n').Skip(2).ShouldBe(
        [
            "inspect   a, b               Two commands.",
            "          c                  One command.",
            "          extra              Added without a summary.",
        ]);
    }

    [Fact]
    public async Task An_argument_error_refers_to_the_relevant_help()
    {
        (await CommandRun.RunAsync("cluster", "down", "--yse")).Error.ShouldBe(
            "Unknown option \"--yse\". Did you mean \"--yes\"?\nRun \"analytics cluster down --help\" for usage.\n");
        foreach (var (line, expected) in new[]
        {
            ("clustre status", "Unknown command \"clustre\". Did you mean \"cluster\"?\nRun \"analytics --help\" for usage.\n"),
            ("cluster stauts --json", "Unknown command \"stauts\". Did you mean \"status\"?\nRun \"analytics cluster --help\" for usage.\n"),
            ("cluster", "\"cluster\" requires a subcommand: show, status, leave, down, tail.\nRun \"analytics cluster --help\" for usage.\n"),
            ("trace", "\"trace\" requires --records.\nRun \"analytics trace --help\" for usage.\n"),
            ("cluster leave", "\"cluster leave\" requires NODE.\nRun \"analytics cluster leave --help\" for usage.\n"),
            ("cluster status --jsno", "Unknown option \"--jsno\". Did you mean \"--json\"?\nRun \"analytics cluster status --help\" for usage.\n"),
            ("cluster leave a b", "Unexpected argument \"b\".\nRun \"analytics cluster leave --help\" for usage.\n"),
        })
        {
            var run = await CommandRun.RunAsync(line.Split(' '));
            (run.Code, run.Error).ShouldBe((2, expected));
        }

        (await CommandRun.RunAsync()).Error.ShouldStartWith("analytics COMMAND");
    }

    private static IEnumerable<Command> Below(Command command) =>
        command.Subcommands.Where(below => !below.Hidden).SelectMany(below => Below(below).Prepend(below));
}
