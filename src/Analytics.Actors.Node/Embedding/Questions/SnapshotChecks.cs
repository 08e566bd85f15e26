using System.Collections.Concurrent;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code.Plain.Binding;

namespace Analytics.Actors.Node.Embedding.Questions;

/// <summary>Reports the misspelled names with which an application reads snapshots. The snapshots share it, so that each warning appears once.</summary>
/// <param name="warn">Receives a warning about a property that receives no value.</param>
/// <param name="requireModule">Throws <see cref="ArgumentException"/> if the pipeline lacks the module.</param>
internal sealed class SnapshotChecks(Action<string> warn, Action<string>? requireModule = null)
{
    /// <summary>For a snapshot that the application has created itself.</summary>
    public static readonly SnapshotChecks None = new(_ => { });

    private readonly ConcurrentDictionary<(string Module, Type Type), object> binders = [];

    public void RequireModule(string module) => requireModule?.Invoke(module);

    public ResultBinder<T> BinderOf<T>(string module) => (ResultBinder<T>)binders.GetOrAdd((module, typeof(T)), _ =>
        new ResultBinder<T>(problem => warn($"Reading the result of module {module} as {TypeNames.Of(typeof(T))}: {problem}")));
}
