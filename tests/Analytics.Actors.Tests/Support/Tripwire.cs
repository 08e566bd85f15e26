using System.Collections;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Tests.Support;

/// <summary>Runs an action while a shard applies a station event, so that a test can make the engine throw or hang inside a record.</summary>
/// <remarks>A station checks the required topics of a module by their index, once for each trigger. All other code enumerates them.</remarks>
internal sealed class Tripwire(IReadOnlyList<string> topics, Action action) : IReadOnlyList<string>
{
    public int Count => topics.Count;

    public string this[int index]
    {
        get
        {
            action();
            return topics[index];
        }
    }

    public static PipelineConfiguration In(PipelineConfiguration pipeline, Action action) => pipeline with
    {
        Modules = pipeline.Modules.ToDictionary(
            module => module.Key, module => module.Value with { RequiredTopics = new Tripwire(module.Value.RequiredTopics, action) }),
    };

    public IEnumerator<string> GetEnumerator() => topics.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
