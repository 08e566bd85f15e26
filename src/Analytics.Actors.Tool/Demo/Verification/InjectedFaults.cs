using Analytics.Actors.Core;

namespace Analytics.Actors.Tool.Demo.Verification;

/// <summary>
/// The faults of <c>demo --fault</c>. They change the node's checksums as if it had dropped or duplicated events, and the report must show them.
/// </summary>
internal readonly record struct InjectedFaults(int Drop, int Duplicate)
{
    public int Count => Drop + Duplicate;

    /// <param name="eventsOf">Returns the events that a checksum covers.</param>
    public void ApplyTo<TKey>(Dictionary<TKey, EventChecksum> applied, Func<TKey, IEnumerable<EventOffset>> eventsOf) where TKey : notnull
    {
        if (Count == 0) return;
        var most = Count;

        // The faults take turns among the checksums, because a drop and a duplicate in the same one cancel each other's count.
        var events = applied.Keys.SelectMany(key => eventsOf(key).Take(most).Select((place, turn) => (key, place, turn))).OrderBy(one => one.turn);
        foreach (var (number, (key, place, _)) in events.Take(Count).ToList().Index())
            applied[key] = number < Drop ? applied[key].Without(place) : applied[key].With(place);
    }
}
