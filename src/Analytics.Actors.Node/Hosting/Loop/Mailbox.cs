namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>
/// A multi-writer, single-reader mailbox that is bounded by bytes. Posting never blocks, and a writer of data calls
/// <see cref="WaitForCapacity"/> after each item. Control messages (items of 0 bytes, such as commands and outcomes) are taken before data,
/// so that a backlog cannot delay a message that the loop is waiting for.
/// </summary>
internal sealed class Mailbox<T>(long bytesMax)
{
    /// <summary>The most data that is taken at once, before control messages are taken again.</summary>
    public const long DataBytesPerTake = 256 * 1024;

    private readonly Lock gate = new();

    // Spinning would take the processor from the threads that the reader waits for.
    private readonly ManualResetEventSlim hasItems = new(false, spinCount: 0);
    private readonly ManualResetEventSlim hasControl = new(false, spinCount: 0);
    private readonly ManualResetEventSlim hasGroup = new(false, spinCount: 0);
    private readonly ManualResetEventSlim hasCapacity = new(true);

    // The data of each channel, and the non-empty channels in round-robin order.
    private readonly Dictionary<int, Queue<(T Item, long Bytes)>> data = [];
    private readonly Queue<Queue<(T Item, long Bytes)>> turns = new();
    private int dataCount;
    private List<(T Item, long Bytes)> control = [];
    private List<(T Item, long Bytes)> taken = [];
    private long bytes;
    private int groupSize;
    private bool isClosed, isReaderBusy;

    public int Count
    {
        get { lock (gate) return control.Count + dataCount; }
    }

    /// <summary>Whether the mailbox is empty and the reader has called <see cref="EndTurn"/> since it last took items.</summary>
    public bool IsIdle
    {
        get { lock (gate) return isClosed || (!isReaderBusy && control.Count + dataCount == 0); }
    }

    /// <summary>Adds an item, even to a full mailbox. Returns false if the mailbox is closed.</summary>
    /// <param name="channel">The data channel. Each channel preserves its order, and channels are served round-robin.</param>
    /// <param name="isGrouped">True for a control message that need not end <see cref="WaitForGroup"/> alone.</param>
    public bool Post(T item, long itemBytes = 0, int channel = 0, bool isGrouped = false)
    {
        lock (gate)
        {
            // Checked under the lock, so that the reader finds every accepted item after it has closed the mailbox.
            if (isClosed) return false;
            if (itemBytes == 0)
            {
                control.Add((item, 0));
                if (!hasControl.IsSet) hasControl.Set();
            }
            else
            {
                var waiting = QueueOf(channel);
                if (waiting.Count == 0) turns.Enqueue(waiting);
                waiting.Enqueue((item, itemBytes));
                dataCount++;
                bytes += itemBytes;
            }

            if (!hasItems.IsSet) hasItems.Set();
            if (!hasGroup.IsSet && (!isGrouped || control.Count == groupSize)) hasGroup.Set();
            return true;
        }
    }

    /// <summary>Blocks until the mailbox is within its limit or closed.</summary>
    /// <param name="channel">The wait also ends when this channel holds at most one item, so that the backlog of other channels does not
    /// delay it.</param>
    public void WaitForCapacity(int channel)
    {
        while (true)
        {
            lock (gate)
            {
                if (isClosed || bytes <= bytesMax || QueueOf(channel).Count <= 1) return;
                hasCapacity.Reset();
            }

            hasCapacity.Wait();
        }
    }

    private Queue<(T Item, long Bytes)> QueueOf(int channel)
    {
        if (!data.TryGetValue(channel, out var waiting)) data.Add(channel, waiting = new Queue<(T Item, long Bytes)>());
        return waiting;
    }

    /// <summary>
    /// Waits for items until the timeout, and takes all control messages and some data. The list is valid until the next call.
    /// </summary>
    /// <param name="dataBytes">Data is taken until it reaches this size. 0 takes no data.</param>
    public IReadOnlyList<(T Item, long Bytes)> Take(TimeSpan atMost, long dataBytes = DataBytesPerTake)
    {
        if (atMost > TimeSpan.Zero) hasItems.Wait(atMost);
        lock (gate)
        {
            (control, taken) = (taken, control);
            isReaderBusy = true;
            control.Clear();
            if (!isClosed) hasControl.Reset();
            groupSize = 0;
            hasGroup.Reset();
            for (var takenBytes = 0L; takenBytes < dataBytes && turns.TryDequeue(out var waiting);)
            {
                var item = waiting.Dequeue();
                taken.Add(item);
                takenBytes += item.Bytes;
                dataCount--;
                if (waiting.Count > 0) turns.Enqueue(waiting);
            }

            if (!isClosed && dataCount == 0) hasItems.Reset();
            return taken;
        }
    }

    /// <summary>Waits until this many grouped messages or any other item have arrived.</summary>
    public void WaitForGroup(int size, TimeSpan atMost)
    {
        lock (gate)
        {
            if (control.Count >= size || dataCount > 0) return;
            groupSize = size;
        }

        hasGroup.Wait(atMost);
    }

    /// <summary>Waits for control messages and takes only those. Data stays in the mailbox.</summary>
    public IReadOnlyList<(T Item, long Bytes)> TakeControl(TimeSpan atMost)
    {
        if (atMost > TimeSpan.Zero) hasControl.Wait(atMost);
        return Take(TimeSpan.Zero, 0);
    }

    /// <summary>Frees the bytes of an item that has been processed.</summary>
    public void Done(long itemBytes)
    {
        if (itemBytes == 0) return;
        lock (gate)
        {
            bytes -= itemBytes;
            hasCapacity.Set();
        }
    }

    public void EndTurn()
    {
        lock (gate) isReaderBusy = false;
    }

    public void Close()
    {
        lock (gate)
        {
            isClosed = true;
            hasCapacity.Set();
            hasItems.Set();
            hasControl.Set();
            hasGroup.Set();
        }
    }
}
