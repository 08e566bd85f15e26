using Akka;
using Akka.Streams.Dsl;

namespace Analytics.Actors.Node.Embedding.Uploads;

/// <summary>Wraps a reader as an Akka Streams source that reads an element only when the next stage requests one.</summary>
/// <remarks><c>Source.UnfoldResourceAsync</c> is no alternative, because its own dispatcher puts a buffer behind it.</remarks>
internal sealed class ReaderSource<T>(IAsyncEnumerable<T> reader) : IAsyncEnumerable<T>
{
    public Source<T, NotUsed> ToSource() => Source.From(() => (IAsyncEnumerable<T>)this);

    public IAsyncEnumerator<T> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
        new Enumerator(reader.GetAsyncEnumerator(cancellationToken));

    /// <summary>
    /// A stopping stream cancels its open read and disposes the enumerator at once, which an iterator refuses. If that read then returned an upload, the
    /// reader would stay in its consumer group.
    /// </summary>
    private sealed class Enumerator(IAsyncEnumerator<T> inner) : IAsyncEnumerator<T>
    {
        private Task reading = Task.CompletedTask;

        public T Current => inner.Current;

        public ValueTask<bool> MoveNextAsync()
        {
            var next = inner.MoveNextAsync().AsTask();
            reading = next;
            return new ValueTask<bool>(next);
        }

        public async ValueTask DisposeAsync()
        {
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await inner.DisposeAsync().ConfigureAwait(false);
        }
    }
}
