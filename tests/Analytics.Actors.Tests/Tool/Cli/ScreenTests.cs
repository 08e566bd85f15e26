using System.CommandLine;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests the layout of text and tables that are wider than the terminal.</summary>
public class ScreenTests
{
    [Theory]
    [InlineData("a short line", "a short line")]
    [InlineData("one two three four five six", "one two three four|  five six")]
    [InlineData("    deep one two three", "    deep one two|      three")]
    [InlineData("abcdefghijklmnopqrstuvwxyz", "abcdefghijklmnopqrst|  uvwxyz")]
    [InlineData("充电站充电站充电站充电站充电站", "充电站充电站充电站充|  电站充电站")]
    public void A_long_line_wraps_with_an_indent(string text, string folded)
    {
        Screen.Fit(text, 20).ShouldBe(folded.Replace('|', '\n'));
        Screen.Fit(text, null).ShouldBe(text);
    }

    [Theory]
    [InlineData("充电站", 6)]
    [InlineData("e\u0301", 1)]
    [InlineData("充电\t站", 7)]
    public void The_width_of_a_text_is_the_sum_of_its_characters(string text, int cells) => Screen.Cells(text).ShouldBe(cells);

    [Fact]
    public void Any_text_fits_any_width()
    {
        foreach (var width in Enumerable.Range(2, 30))
        {
            foreach (var text in (string[])["", " ", new string(' ', 90), "                        deep", "a  b   c    d     e      f", "充 电站充\u0301电 x"])
                Screen.Fit(text, width).Split('\n').ShouldAllBe(line => Screen.Cells(line) <= width);
        }
    }

    [Fact]
    public void A_wide_table_hides_optional_columns_and_truncates_text()
    {
        string[] columns = ["node", ">shards", "address…", "?>lag", "detail…"];
        string[][] rows =
            [["node-1", "12", "http://127.0.0.1:8000", "7", "all is well, and nothing else has to be said of it here"], ["充电", "3", "-", "1,234", "-"]];
        Tables.Render(columns, rows, 1_000).Split('\n').ShouldBe(
        [
            "node    shards  address                  lag  detail",
            "node-1      12  http://127.0.0.1:8000      7  all is well, and nothing else has to be said of it here",
            "充电         3  -                      1,234  -",
        ]);
        Tables.Render(columns, rows, 70).Split('\n').ShouldBe(
        [
            "node   shards address                 lag detail",
            "node-1     12 http://127.0.0.1:8000     7 all is well, and nothing el…",
            "充电        3 -                     1,234 -",
        ]);
        Tables.Render(columns, rows, 40).Split('\n').ShouldBe(
        [
            "node   shards address      detail",
            "node-1     12 http://127.… all is well,…",
            "充电        3 -            -",
            "Hidden columns: lag (widen the terminal",
            "    or use --json)",
        ]);
    }

    [Fact]
    public void A_long_last_column_wraps_within_its_column() =>
        Tables.Render(["id", "why"], [["1", "all is well, and nothing else has to be said"]], 30).Split('\n')
            .ShouldBe(["id  why", "1   all is well, and nothing", "    else has to be said"]);

    [Fact]
    public void Values_common_to_all_rows_are_printed_once_if_space_is_short()
    {
        string[] columns = [">shard", "node", "phase", ">epoch", ">lag"];
        string[][] rows = [["0", "node-1", "running", "1", "7"], ["1", "node-1", "running", "1", "12"]];
        Tables.Render(columns, rows, 20).Split('\n')
            .ShouldBe(["shard  lag", "    0    7", "    1   12", "All rows: node", "    node-1, phase", "    running, epoch 1"]);
        Tables.Render(columns, rows, 34).Split('\n')[0].ShouldBe("shard  node    phase    epoch  lag");
        Tables.Render(columns, rows[..1], 33).Split('\n')[0].ShouldBe("shard node   phase   epoch lag", "a single row has nothing in common with others");
    }

    [Theory]
    [InlineData(null, null, "analytics cluster status")]
    [InlineData(null, "/home/anna/.dotnet/tools/.store/analytics.actors.tool/1.0.0/tools/net11.0/linux-x64/", "analytics cluster status")]
    [InlineData(null, "/home/anna/.nuget/packages/analytics.actors.tool.linux-x64/1.0.0/tools/net11.0/linux-x64/", "dotnet analytics cluster status")]
    [InlineData("./analytics", null, "./analytics cluster status")]
    [InlineData("/usr/local/bin/analytics", null, "analytics cluster status")]
    [InlineData("/opt/clone/analytics", null, "/opt/clone/analytics cluster status")]
    public void Commands_in_messages_use_the_name_by_which_the_program_was_started(string? script, string? tool, string typed)
    {
        var name = ProgramName.Of(script, tool, "/usr/bin:/usr/local/bin");
        HelpText.AsTyped("it is down: analytics cluster status", name).ShouldBe($"it is down: {typed}");
        HelpText.AsTyped("/var/lib/analytics node.json, group analytics: nothing", name).ShouldBe("/var/lib/analytics node.json, group analytics: nothing");

        // The same applies to text from a node's response.
        var view = new ApiView(new CliContext(TimeProvider.System, false) { Program = name }, new Command("sources"));
        view.Fit("METERS  STOPPED: trimmed. Say where to go on: analytics cluster status").ShouldBe($"METERS  STOPPED: trimmed. Say where to go on: {typed}");
    }

    [Theory]
    [InlineData(true, "xterm-256color", null, true)]
    [InlineData(true, null, "", true)]
    [InlineData(true, "dumb", null, false)]
    [InlineData(true, "xterm", "1", false)]
    [InlineData(false, "xterm", null, false)]
    public void Output_is_redrawn_in_place_only_if_the_terminal_supports_and_allows_it(bool isTerminal, string? term, string? noColor, bool isLive) =>
        Screen.CanRedraw(isTerminal, term, noColor).ShouldBe(isLive);
}
