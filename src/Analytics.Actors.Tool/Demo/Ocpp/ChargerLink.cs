using System.Globalization;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>The connection between a simulated charger and its central system, which publishes the frames of both directions.</summary>
/// <param name="publish">Receives each frame at the simulated time at which the central system sees it.</param>
internal sealed class ChargerLink(ChargerModel model, Timeline timeline, Random random, Action<string> publish)
{
    private const int ErrorEvery = 25, RepeatEvery = 15;

    private readonly Queue<OcppCall> queued = new();
    private int messageCount;

    public bool IsOnline { get; private set; } = true;

    public void Disconnect() => IsOnline = false;

    /// <summary>Sends a heartbeat, and then the queued calls with their original times.</summary>
    public void Reconnect()
    {
        IsOnline = true;
        Send(ChargerPayloads.Heartbeat(timeline.NowMs));
        while (queued.TryDequeue(out var call)) Send(call);
    }

    /// <summary>Sends a call of a transaction. OCPP requires an offline charger to queue these calls.</summary>
    public void SendOrQueue(OcppCall call)
    {
        if (IsOnline) Send(call);
        else queued.Enqueue(call);
    }

    /// <summary>Sends a call. An offline charger discards it.</summary>
    public void Send(OcppCall call)
    {
        if (!IsOnline) return;
        var payload = call.Payload.ToJsonString();
        string Frame(string messageId) => $"""[2,"{messageId}","{call.Action}",{payload}]""";
        if (model.Has(ChargerQuirks.CallErrors) && random.Next(ErrorEvery) == 0)
        {
            var failedId = NextId();
            publish(Frame(failedId));
            publish($$"""[4,"{{failedId}}","InternalError","The database is unavailable.",{}]""");
        }

        var id = NextId();
        publish(Frame(id));
        if (!model.Has(ChargerQuirks.NoResults)) publish($"""[3,"{id}",{call.Result?.ToJsonString() ?? "{}"}]""");
        // Authorize has no time, so its repeat looks like a driver who presents the id again.
        if (!model.Has(ChargerQuirks.Repeats) || call.Action == "Authorize") return;
        if (random.Next(RepeatEvery) == 0) timeline.After(random.Next(1, 120) * 1_000L, () => Publish(Frame(id)));
    }

    /// <summary>Sends the unanswered SEND frame that OCPP 2.1 introduced.</summary>
    public void SendEventStream()
    {
        var time = ChargerPayloads.Time(timeline.NowMs);
        Publish($$"""[6,"{{NextId()}}","NotifyPeriodicEventStream",{"id":1,"pending":0,"basetime":"{{time}}","data":[{"t":0,"v":"41.5"}]}]""");
    }

    private void Publish(string frame)
    {
        if (IsOnline) publish(frame);
    }

    private string NextId() => (++messageCount).ToString(CultureInfo.InvariantCulture);
}
