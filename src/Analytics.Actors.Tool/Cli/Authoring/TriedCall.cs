using System.Diagnostics;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Authoring;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Export;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>Runs the call of <c>modules try</c>, and prints its input and its outcome.</summary>
internal sealed record TriedCall(ModuleConfiguration Declared, bool AsJson, TextWriter Output, TextWriter Error)
{
    public bool ShowsInput { get; init; } = true;

    /// <summary>
    /// True if the input lacks the state of earlier calls, so that the result of a module with private state would be wrong.
    /// </summary>
    public bool StopsAtState { get; init; }

    public required EffectRules Rules { get; init; }

    /// <summary>Receives the input, unless it is null.</summary>
    public PendingFile? InputFile { get; init; }

    /// <summary>Returns the exit code, or null if <see cref="StopsAtState"/> is set and the call has returned a state.</summary>
    public async Task<int?> RunAsync(IModule module, ModuleInput input, CancellationToken cancellation)
    {
        var (declared, asJson, output, error) = this;
        var limit = TimeSpan.FromMilliseconds(declared.CallTimeoutMs);
        // The file is written first, because it is most useful when the call fails.
        if (InputFile is { } file)
        {
            SavedInput.Write(file.TemporaryPath, declared, input);
            file.Commit();
        }

        // The duration of the call does not include loading.
        if (await LocalModules.LoadFailureAsync(module, cancellation).ConfigureAwait(false) is { } reason)
            throw new BadArgumentsException($"Cannot load module {module.Name}: {reason}");
        var given = JsonNode.Parse(input.ToJson(), documentOptions: new() { MaxDepth = 128 })!.AsObject();
        if (!asJson && ShowsInput)
            await output.WriteLineAsync($"Input for station {Visible(input.Station)}\n{ModuleCommands.Summarize(given)}\n")
                .ConfigureAwait(false);
        var begun = Stopwatch.GetTimestamp();
        // Run on another thread, so that code that never returns cannot block this one.
        var call = Task.Run(() => module.CallAsync(input, cancellation).AsTask(), cancellation);
        try
        {
            // Worker processes enforce the timeout themselves.
            var result = await call.WaitAsync(module is PythonModule ? Timeout.InfiniteTimeSpan : limit, cancellation)
                .ConfigureAwait(false);
            if (StopsAtState && !result.State.IsEmpty) return null;
            var took = Stopwatch.GetElapsedTime(begun).TotalMilliseconds;
            var outcome = Rules.Check(declared, input.Cause, [], CallOutcome.Of(result), input.TimeMs);
            if (outcome.Kind == CallOutcomeKind.Error) throw new ModuleCallException(outcome.Reason);
            var returned = result.IsNothing ? null : JsonNode.Parse(result.Json.Span);
            var text = returned is not null ? ModuleCommands.Summarize(returned.AsObject())
                : result.Reason is null ? "  no result" : $"  no result: {result.Reason}";
            var json = new JsonObject { ["module"] = module.Name, ["input"] = given.DeepClone(), ["result"] = returned };
            json["milliseconds"] = Math.Round(took, 3);
            if (result.Reason is not null) json["reason"] = result.Reason;
            if (!result.State.IsEmpty && JsonNode.Parse(result.State.Span) is JsonObject state)
            {
                text += $"\n\nNew private state ({result.State.Length} bytes, not saved)\n{ModuleCommands.Summarize(state)}";
                json["state"] = state;
            }
            if (outcome.Effects is { IsEmpty: false } effects)
            {
                text += $"\n\nTimers and items (not applied)\n{string.Join('\n', EffectViews.Describe(effects).Select(line => $"  {Visible(line)}"))}";
                json["effects"] = EffectViews.ToJson(effects);
            }

            await output.WriteLineAsync(asJson ? Json(json) : $"Result after {ModuleCommands.CallDuration(took)}\n{text}")
                .ConfigureAwait(false);
            return CommandRoot.Done;
        }
        catch (Exception failure) when (!cancellation.IsCancellationRequested)
        {
            // The module's own HTTP client can time out too. The module's log has printed the stack trace.
            var isOverdue = failure is TimeoutException && !call.IsFaulted;
            var line = isOverdue ? $"TimeoutException: The module did not return within {limit.TotalMilliseconds:0} ms." : ModuleErrors.Describe(failure);
            if (asJson) await output.WriteLineAsync(Json(new JsonObject { ["module"] = module.Name, ["input"] = given, ["error"] = line }))
                .ConfigureAwait(false);
            else await error.WriteLineAsync($"{declared.Name} raised {line}").ConfigureAwait(false);
            return CommandRoot.Failed;
        }
    }
}
