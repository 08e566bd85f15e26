namespace Analytics.Actors.Core.Modules;

/// <summary>An item that a call has sent with <see cref="CallContext.Send"/>.</summary>
/// <param name="Topic">The declaration that receives the item.</param>
/// <param name="Key">The id of the receiving station, site or other key.</param>
/// <param name="Item">The object that the module has passed.</param>
public sealed record SentItem(string Topic, string Key, object Item);

/// <summary>
/// Tells a call why and when it runs, and collects its timers and items. A module receives it through a parameter of this type. A unit test can
/// construct one, pass it to the module, and inspect it.
/// </summary>
/// <remarks>The timers and items commit with the call's outcome and private state. A failed attempt has none. A context is not thread-safe.</remarks>
/// <param name="time">The value of <see cref="Time"/>.</param>
public sealed class CallContext(DateTimeOffset time)
{
    private OrderedDictionary<string, DateTimeOffset?>? timers;
    private List<SentItem>? items;
    private List<OutgoingItem>? serialized;

    /// <summary>The timestamp of the record that caused the call, or the time for which the timer was set. An item has the time of its cause.</summary>
    public DateTimeOffset Time => time;

    /// <summary>The topic whose data triggered the call. Null for a timer, an interval and an event-time window.</summary>
    public string? Topic { get; init; }

    /// <summary>The name of the timer that has fired, or null.</summary>
    public string? Timer { get; init; }

    /// <summary>How long ago <see cref="Time"/> was when the call started. It is large in a backlog, and never negative.</summary>
    public TimeSpan Lag { get; init; }

    /// <summary>The timers that this call has set, by name. A canceled timer has the value null.</summary>
    public IReadOnlyDictionary<string, DateTimeOffset?> Timers => timers ??= [];

    /// <summary>The items that this call has sent, in order.</summary>
    public IReadOnlyList<SentItem> Items => items ??= [];

    /// <summary>True after <see cref="Forget"/>.</summary>
    public bool IsForgotten { get; private set; }

    private Func<object, byte[]>? Serialize { get; init; }

    /// <summary>Calls this module for this key again at a time, with its input of that time. This replaces a timer of the same name.</summary>
    /// <param name="name">The value of <see cref="Timer"/> in that call.</param>
    /// <param name="at">Usually <see cref="Time"/> plus a duration. The real time would be wrong in a backlog.</param>
    public void SetTimer(string name, DateTimeOffset at)
    {
        ArgumentNullException.ThrowIfNull(name);
        (timers ??= [])[name] = at;
    }

    /// <summary>Removes the timer of this name, if the module has one for this key.</summary>
    public void CancelTimer(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        (timers ??= [])[name] = null;
    }

    /// <summary>Sends an item to a key. An item that the declaration does not accept fails this call.</summary>
    /// <param name="topic">A declaration that lists this module in <c>from</c>.</param>
    /// <param name="key">The id of the receiving station, site or other key.</param>
    /// <param name="item">An object that is serialized at once, like a result.</param>
    public void Send(string topic, string key, object item)
    {
        ArgumentNullException.ThrowIfNull(topic);
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(item);
        if (Serialize is not null) (serialized ??= []).Add(new OutgoingItem(topic, key, Serialize(item)));
        (items ??= []).Add(new SentItem(topic, key, item));
    }

    /// <summary>Deletes the module's private state for this key, and all timers that it has set for this key so far.</summary>
    public void Forget()
    {
        timers?.Clear();
        IsForgotten = true;
    }

    internal static CallContext Of(ModuleInput input, Func<object, byte[]> serialize) => new(DateTimeOffset.FromUnixTimeMilliseconds(input.Cause.TimeMs))
    {
        Topic = input.Cause.Topic,
        Timer = input.Cause.Timer,
        Lag = TimeSpan.FromMilliseconds(input.Cause.LagMs),
        Serialize = serialize,
    };

    internal CallEffects ToEffects()
    {
        if (timers is null && serialized is null && !IsForgotten) return CallEffects.None;
        TimerChange[] changes = [.. Timers.Select(timer => new TimerChange(timer.Key, timer.Value?.ToUnixTimeMilliseconds()))];
        return new CallEffects(changes, serialized ?? [], IsForgotten);
    }
}
