using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.Offline;

namespace Analytics.Actors.Tests.Tool.Recompute;

/// <summary>Tests when <c>export</c> and <c>evaluate</c> start again from the oldest records.</summary>
public sealed class StatefulRunTests
{
    private const int RecordCount = 5;

    [Theory]
    [InlineData(true, true, RecordCount, "Note: m keeps private state. It started empty at 2025-11-04 00:00:00Z")]
    [InlineData(true, false, 2, "Warning: m keeps private state, which lacks the calls before 2025-11-04 03:00:00Z")]
    [InlineData(false, true, 2, "Dead letters: 0")]
    public async Task Private_state_needs_all_earlier_calls(bool keepsState, bool canRepeat, int calls, string lastLine)
    {
        using var error = new StringWriter();
        var recent = From(3) with { ReopenAsync = stateful => Task.FromResult(From(stateful.Contains("m") ? 0 : 3)) };

        var observer = await new StatefulRun(recent, [], error, default) { CanRepeat = () => canRepeat }.RunAsync(() => new CallCounter(keepsState));

        observer.Calls.ShouldBe(calls);
        error.ToString().TrimEnd().Split('\n')[^1].ShouldStartWith(lastLine);
    }

    [Theory]
    [InlineData("csharp:M.dll#M.Module", false, true, true)]
    [InlineData("csharp:M.dll#M.Module", true, true, false)]
    [InlineData("csharp:M.dll#M.Module", true, false, false)]
    [InlineData("python:m:f", false, true, false)]
    public async Task A_note_names_a_CSharp_module_that_returned_no_state(string code, bool keepsState, bool canRepeat, bool hasNote)
    {
        using var error = new StringWriter();
        var fields = $", \"code\": \"{code}\"";
        var recent = From(3, fields) with { ReopenAsync = _ => Task.FromResult(From(0, fields)) };

        await new StatefulRun(recent, [], error, default) { CanRepeat = () => canRepeat }.RunAsync(() => new CallCounter(keepsState));

        error.ToString().Contains("Note: m returned no private state", StringComparison.Ordinal).ShouldBe(hasNote);
    }

    private static PastRecords From(int first, string fields = "") => new(
        PipelineFiles.Valid($$"""{ "topics": { "T": {} }, "modules": { "m": { "topics": ["T"]{{fields}} } } }"""), CodeOptions.Beside("pipeline.json"),
        Enumerable.Range(first, RecordCount - first).Select(hour => new RecordedLine(0, "T", Encoding.UTF8.GetBytes($$"""{"stationId":"S1","kw":{{hour}}}"""))
        {
            Partition = 0, Offset = hour, TimestampMs = 1_762_214_400_000 + hour * 3_600_000L,
        }));

    private sealed class CallCounter(bool keepsState) : IOfflineObserver
    {
        public int Calls { get; private set; }

        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
        {
            var json = Encoding.UTF8.GetBytes($$"""{"calls":{{++Calls}}}""");
            return new CallOutcome(CallOutcomeKind.Result, json, "") { State = keepsState ? json : [] };
        }
    }
}
