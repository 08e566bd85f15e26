namespace Analytics.Actors.Core.Windows;

/// <summary>
/// A weakly referenced cache for a value that can be recomputed. Consecutive callers share the value until the garbage collector reclaims it, so a
/// million idle stations retain nothing. Two threads may compute the value concurrently, with equal results.
/// </summary>
internal struct WeakCache<T>
    where T : class
{
    private WeakReference<T>? reference;

    public readonly bool TryGet(out T value)
    {
        value = null!;
        return Volatile.Read(in reference) is { } known && known.TryGetTarget(out value!);
    }

    public T Set(T value)
    {
        Volatile.Write(ref reference, new WeakReference<T>(value));
        return value;
    }
}
