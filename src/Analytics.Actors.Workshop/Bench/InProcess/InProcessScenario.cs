namespace Analytics.Actors.Workshop.Bench.InProcess;

/// <summary>Base class for scenarios that run the production core on one thread without Kafka. Results are based on CPU time.</summary>
internal abstract class InProcessScenario : IBenchScenario
{
    public abstract string Name { get; }

    public abstract string Description { get; }

    public virtual IEnumerable<string> CaseNames => [];

    public Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation) =>
        Task.Factory.StartNew(() => Run(options, progress, cancellation), cancellation, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    protected abstract IReadOnlyList<BenchFigure> Run(BenchOptions options, IBenchProgress progress, CancellationToken cancellation);
}
