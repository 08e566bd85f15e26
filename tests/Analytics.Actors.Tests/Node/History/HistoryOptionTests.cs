using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Tidy;

namespace Analytics.Actors.Tests.Node.History;

/// <summary>Tests the node options of the result history, and the pipeline's warning about batch handlers.</summary>
public sealed class HistoryOptionTests
{
    [Fact]
    public void The_password_of_the_history_database_is_never_shown()
    {
        var shown = Read("store.path=a.db", "history.url=postgres://me:hunter2@db/history").Options.ShouldNotBeNull().Describe();
        shown.ShouldContain("history.url: postgres://me:***@db/history");
        var problem = Read("store.path=a.db", "history.url=me hunter2").Problems.ShouldHaveSingleItem().ToString();
        problem.ShouldContain("history.url");
        (shown + problem).ShouldNotContain("hunter2");
    }

    [Theory]
    [InlineData("store.path=a.db", "history.path=./a.db", "must differ from the store's file")]
    [InlineData("store.url=postgres://db/state", "history.url=sqlite:b.db", "all nodes must share the history")]
    public void A_history_file_that_cannot_work_is_refused(string store, string history, string rule) =>
        Read(store, history).Problems.ShouldHaveSingleItem().ToString().ShouldContain(rule);

    [Fact]
    public void A_module_with_a_handler_and_a_history_is_warned_about_what_is_kept() =>
        PipelineFiles.Valid(SmallPipelines.Build(""" "T": {} """, """ "m": { "topics": ["T"], "history": "1d", "batch": { "handler": true } } """))
            .Warnings.ShouldHaveSingleItem().ToString().ShouldContain("keeps only what the batch handler returns in the form of an upload");

    [Theory]
    [InlineData("", "are deleted from the result history")]
    [InlineData(""", "m": { "topics": ["T"] }""", "are deleted from the result history")]
    [InlineData(""", "m": { "topics": ["T"], "enabled": false }""", "are deleted from the result history")]
    [InlineData(""", "m": { "topics": ["T"], "enabled": false, "history": "1d" }""", "deletes older results")]
    public void The_plan_names_each_change_that_deletes_stored_results(string after, string effect)
    {
        ConfigurationPlan.Of(With(""", "m": { "topics": ["T"], "history": "90d" }"""), With(after)).Changes
            .Where(change => change.Effect.Contains("result history", StringComparison.Ordinal)).ShouldHaveSingleItem().Effect.ShouldContain(effect);

        static PipelineConfiguration With(string module) =>
            PipelineFiles.Valid(SmallPipelines.Build(""" "T": {} """, """ "other": { "topics": ["T"], "history": "1d" } """ + module));
    }

    [Fact]
    public void The_development_script_deletes_the_journal_with_the_store() =>
        File.ReadLines(Path.Combine(Repository.Root, "deploy/scripts/run.sh")).Single(line => line.Contains("rm -f", StringComparison.Ordinal))
            .ShouldContain($" {JournalDatabase.FileBeside(".run/development.db")}*");

    private static NodeOptionsResult Read(params string[] settings) => NodeConfiguration.ReadEmbedded(
        null, "a test", "test", "",
        settings.Append("kafka.bootstrapServers=kafka:9092").Select(setting => setting.Split('=', 2))
            .Select(pair => new ConfigurationOverride(pair[0], pair[1], pair[0], 1)));
}
