using System.Text;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Node.Testing;

/// <summary>A <see cref="PipelineRun"/> that a test drives: send, advance, assert. Virtual time moves only with these steps.</summary>
/// <remarks>A step ends when all the calls that it causes have ended, including those for items. A test can answer a waiting module before it awaits
/// the step. Steps run in the order in which they were started.</remarks>
public sealed class PipelineSteps : PipelineRun, IAsyncDisposable
{
    private readonly RunSetup setup;
    private readonly TraceSteps steps;
    private readonly CancellationTokenSource disposal = new();
    private Task last = Task.CompletedTask;

    internal PipelineSteps(RunSetup setup)
        : base(setup)
    {
        this.setup = setup;
        var trace = new TraceObserver(setup.Pipeline, setup.Modules, new HashSet<string>(), TraceFile.WriterTo(setup.Effects), disposal.Token);
        steps = new TraceSteps(setup.Pipeline, setup.Log.Watch(trace));
    }

    /// <summary>Gets the virtual time. It starts at the timestamp of the first record, or else at 2025-11-04 03:00 UTC.</summary>
    public DateTimeOffset Now => DateTimeOffset.FromUnixTimeMilliseconds(steps.NowMs);

    /// <summary>Sends a record.</summary>
    /// <param name="topic">A Kafka topic that the pipeline reads.</param>
    /// <param name="value">The record's value, usually JSON. Null sends a tombstone.</param>
    /// <param name="key">The record's key, or null.</param>
    /// <param name="timestamp">The record's Kafka timestamp, by default <see cref="Now"/>. A later one advances the time first.</param>
    /// <exception cref="TraceInputException">The pipeline does not read the topic.</exception>
    public Task SendAsync(string topic, string? value, string? key = null, DateTimeOffset? timestamp = null) =>
        Start(new RecordedLine(0, topic, BytesOf(value)) { Key = BytesOf(key), TimestampMs = timestamp?.ToUnixTimeMilliseconds() });

    /// <summary>Advances the virtual time, and fires the timers that are due by then.</summary>
    public Task AdvanceAsync(TimeSpan duration)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(duration, TimeSpan.Zero);
        return Start(new RecordedLine(0, null, null) { AdvanceMs = (long)duration.TotalMilliseconds });
    }

    /// <summary>Cancels a step that is still running, and stops the workers of the modules. The queries remain usable.</summary>
    public async ValueTask DisposeAsync()
    {
        if (disposal.IsCancellationRequested) return;
        await disposal.CancelAsync().ConfigureAwait(false);
        await last.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await setup.DisposeAsync().ConfigureAwait(false);
        disposal.Dispose();
    }

    private static byte[]? BytesOf(string? text) => text is null ? null : Encoding.UTF8.GetBytes(text);

    private Task Start(RecordedLine step)
    {
        ObjectDisposedException.ThrowIf(disposal.IsCancellationRequested, this);
        return last = RunAfterAsync(last, step);
    }

    private async Task RunAfterAsync(Task previous, RecordedLine step)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        disposal.Token.ThrowIfCancellationRequested();
        await setup.RunAsync(() => steps.Apply(step)).ConfigureAwait(false);
    }
}
