using System.Runtime.CompilerServices;
using System.Text;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Kafka.Groups;
using Analytics.Actors.Node.Embedding.Questions;
using Analytics.Actors.Node.Embedding.Uploads;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Membership.Questions;

namespace Analytics.Actors.Node.Embedding;

/// <summary>
/// The client of an embedded node. It exists before the node, so that any service can depend on it. <see cref="AnalyticsService"/> reports when the node
/// has started and stopped.
/// </summary>
internal sealed class AnalyticsClient : IAnalyticsClient, IDisposable
{
    // Null if the node has stopped before the end of its startup.
    private readonly TaskCompletionSource<StartedNode?> started = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // These sources have no timer, and calls may use them after the disposal of the client.
    private readonly CancellationTokenSource stopped = new(), disposed = new();

    public void NodeStarted(NodeHost node)
    {
        Action<string> warn = node.Context.Logger.ClientWarning;
        var checks = new SnapshotChecks(warn, module => ModuleOf(node.Pipeline, module));
        started.TrySetResult(new StartedNode(node, new QuestionAsker(node, TimeProvider.System), new TypedInputs(warn), checks));
    }

    /// <summary>Ends all questions. Readers need only Kafka, so they continue.</summary>
    public void NodeStopped()
    {
        started.TrySetResult(null);
        stopped.Cancel();
    }

    public void Dispose()
    {
        NodeStopped();
        disposed.Cancel();
    }

    public async Task<StationSnapshot?> GetStationAsync(string stationId, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(stationId);
        var node = await started.Task.WaitAsync(cancellation).ConfigureAwait(false) ?? throw Stopped();
        var answer = await AskAsync(node, stationId, "", cancellation).ConfigureAwait(false);
        return answer.NotFound ? null : AnswerReader.SnapshotOf(answer.Snapshot, node.Checks);
    }

    public async Task<T?> GetInputAsync<T>(string stationId, string module, CancellationToken cancellation = default)
        where T : class
    {
        ArgumentNullException.ThrowIfNull(stationId);
        ArgumentNullException.ThrowIfNull(module);
        var node = await started.Task.WaitAsync(cancellation).ConfigureAwait(false) ?? throw Stopped();
        var pipeline = node.Host.Pipeline;
        var declared = ModuleOf(pipeline, module);
        if (declared.Span is not null)
            throw new ArgumentException($"Module {module} has an input only when an event-time window closes. Use GetStationAsync instead.", nameof(module));
        var bind = node.Inputs.For<T>(pipeline, declared);
        var answer = await AskAsync(node, stationId, module, cancellation).ConfigureAwait(false);
        return answer.NotFound ? null : bind(AnswerReader.InputOf(answer.Input, pipeline));
    }

    public IAsyncEnumerable<Upload<T>> ReadUploadsAsync<T>(string module, string group, CancellationToken cancellation = default) =>
        ReadAsync<Upload<T>>(module, group, warn => new UploadBinder<T>(warn).ReadUpload, cancellation);

    public IAsyncEnumerable<Payload<T>> ReadPayloadsAsync<T>(string module, string group, CancellationToken cancellation = default) =>
        ReadAsync<Payload<T>>(module, group, warn => new UploadBinder<T>(warn).ReadPayload, cancellation);

    private static StationUnavailableException Stopped() => new("Cannot ask a station, because the embedded node has stopped.");

    private static ModuleConfiguration ModuleOf(PipelineConfiguration pipeline, string module) => pipeline.Modules.GetValueOrDefault(module)
        ?? throw new ArgumentException($"The pipeline does not declare \"{module}\"{NearestName.Suggest(module, pipeline.Modules.Keys)}", nameof(module));

    private async Task<Answer> AskAsync(StartedNode node, string stationId, string module, CancellationToken cancellation)
    {
        // No record can have created a station with an invalid id, and such an id could match the key of another row in the store.
        var isValid = StationIds.ReadText(Encoding.UTF8.GetBytes(stationId), out var trimmed, allowsZero: true) is null;
        if (!isValid) return new Answer { NotFound = true };
        var id = StationIds.InCase(Encoding.UTF8.GetString(trimmed), node.Host.Pipeline.IdCase);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, stopped.Token);
        try
        {
            return await node.Asker.AskAsync(id, module, ending.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw Stopped();
        }
    }

    /// <param name="createBinder">Takes the recipient of warnings. The binder returns null for a record that is no upload.</param>
    private async IAsyncEnumerable<TRecord> ReadAsync<TRecord>(
        string module, string group, Func<Action<string>, Func<GroupRecord, TRecord?>> createBinder, [EnumeratorCancellation] CancellationToken cancellation)
        where TRecord : OutputRecord
    {
        ArgumentNullException.ThrowIfNull(module);
        ArgumentException.ThrowIfNullOrWhiteSpace(group);
        var node = await started.Task.WaitAsync(cancellation).ConfigureAwait(false)
            ?? throw new InvalidOperationException("Cannot read uploads, because the embedded node has not started.");
        var reader = new UploadSubscription(node.Host, ModuleOf(node.Host.Pipeline, module), group);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, disposed.Token);
        await foreach (var record in reader.ReadAsync(createBinder(reader.Warn), ending.Token).ConfigureAwait(false)) yield return record;
    }

    private sealed record StartedNode(NodeHost Host, QuestionAsker Asker, TypedInputs Inputs, SnapshotChecks Checks);
}
