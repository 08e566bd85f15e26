using Analytics.Actors.Workshop.Bench.History;
using Analytics.Actors.Workshop.Bench.Nodes;
using Analytics.Actors.Workshop.Bench.Wal;
using Analytics.Actors.Workshop.Bench.Workloads;
using Npgsql;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Fleet;

/// <summary>
/// One run of <c>bench fleet</c>. A new node processes a backlog, then live traffic, and finally a full hour at which every gun sends a reading.
/// The chargers keep sending while the node catches up. An earlier node reads the warm history, so that its cost is not measured.
/// </summary>
internal sealed class FleetRun
{
    private const int Shards = 16;

    private static readonly TimeSpan LiveTimeMin = TimeSpan.FromSeconds(10), ReliableLiveTime = TimeSpan.FromSeconds(120);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500), QuietTime = TimeSpan.FromSeconds(2), HourLimit = TimeSpan.FromMinutes(10);

    private readonly FleetCase fleet;
    private readonly FleetTraffic traffic;
    private readonly BenchOptions options;
    private readonly IBenchProgress progress;
    private readonly DateTimeOffset fullHour, backlogStart;
    private long nextSecond, frames;

    public FleetRun(FleetCase fleet, BenchOptions options, IBenchProgress progress)
    {
        this.fleet = fleet;
        this.options = options;
        this.progress = progress;
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        fullHour = DateTimeOffset.FromUnixTimeSeconds(60 * (long)Math.Ceiling((now + (options.Seconds ?? fleet.DefaultSeconds)) / 60));
        backlogStart = DateTimeOffset.FromUnixTimeSeconds(now).AddHours(-FleetCase.BacklogHours);
        nextSecond = backlogStart.AddHours(-fleet.WarmHours).ToUnixTimeSeconds();
        traffic = new FleetTraffic(fleet.Chargers, nextSecond, startsIdle: fleet.WarmHours > 0);
    }

    public async Task<FleetResult> RunAsync(CancellationToken cancellation)
    {
        await using var database = await BenchDatabase.CreateAsync(options.PostgreSqlUrl, cancellation).ConfigureAwait(false);
        await using var connections = NpgsqlDataSource.Create((string)database.StoreSettings["url"]!);
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, Shards).ConfigureAwait(false);
        var partitions = await broker.AddTopicAsync(FleetTraffic.Topic, cancellation).ConfigureAwait(false);
        var pipeline = await FleetPipeline.CreateAsync(broker, fleet, backlogStart, fullHour, cancellation).ConfigureAwait(false);
        var group = $"{broker.GroupPrefix}-fleet";
        await broker.AddGroupAsync(group, () => Task.CompletedTask, cancellation).ConfigureAwait(false);
        using var feed = new BenchFeed(broker.Kafka, ("linger.ms", "20"), ("batch.size", "16384"));
        ValueTask SendAsync(WorkloadRecord record) => feed.SendAsync(partitions[broker.PartitionOf(record.Key)], record, null, cancellation);

        var meter = new WalMeter(connections);
        var files = new NodeFiles(broker.Kafka, group, Shards, pipeline) { IsExactlyOnce = options.IsExactlyOnce };
        if (fleet.WarmHours > 0)
        {
            await ProduceAsync(backlogStart, SendAsync, cancellation).ConfigureAwait(false);
            feed.Finish();
            await using var first = new DefaultNode();
            await first.StartAsync(files, database.StoreSettings, options.Program, cancellation).ConfigureAwait(false);
            await CatchUpAsync(first, meter, isLive: false, cancellation).ConfigureAwait(false);
            progress.Report(Invariant($"{fleet.Label}: filled the windows with {frames:N0} frames"));
            frames = 0;
        }

        await ProduceAsync(DateTimeOffset.UtcNow, SendAsync, cancellation).ConfigureAwait(false);
        feed.Finish();
        progress.Report(Invariant($"{fleet.Label}: produced a backlog of {frames:N0} frames"));
        await using var retained = await RetainWalAsync(connections, cancellation).ConfigureAwait(false);
        // The node consumes before it reports that it is ready, so the backlog includes the startup.
        var start = new FleetReading(DateTimeOffset.UtcNow, 0, 0, await meter.ServerBytesAsync(cancellation).ConfigureAwait(false), []);
        FleetResult result;
        await using (var node = new DefaultNode())
        {
            await node.StartAsync(files, database.StoreSettings, options.Program, cancellation).ConfigureAwait(false);
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var producing = ProduceAsync(fullHour, SendAsync, stop.Token);
            try
            {
                result = await MeasureAsync(node, meter, start, EndHourAsync, cancellation).ConfigureAwait(false);
            }
            catch (BenchFailedException) when (producing.Exception is { } failure)
            {
                throw new BenchFailedException($"Cannot produce the live traffic: {failure.GetBaseException().Message}");
            }
            finally
            {
                await stop.CancelAsync().ConfigureAwait(false);
                await producing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            async Task EndHourAsync()
            {
                await producing.ConfigureAwait(false);
                await WaitUntilAsync(fullHour, cancellation).ConfigureAwait(false);
                foreach (var record in traffic.ClockReadings(fullHour.ToUnixTimeSeconds())) await SendAsync(record).ConfigureAwait(false);
                feed.Finish();
            }
        }

        if (retained is not null) result = await WithImagesAsync(result, retained, cancellation).ConfigureAwait(false);
        // The tables lag behind the change logs until the node has stopped.
        return result with { StateBytes = await meter.StationBytesAsync(cancellation).ConfigureAwait(false) };
    }

    private static Task WaitUntilAsync(DateTimeOffset time, CancellationToken cancellation) =>
        Task.Delay(TimeSpan.FromTicks(Math.Max(0, (time - DateTimeOffset.UtcNow).Ticks)), cancellation);

    private static async Task<FleetResult> WithImagesAsync(FleetResult result, RetainedWal retained, CancellationToken cancellation)
    {
        FleetReading[] readings = [result.Start with { ImageBytes = 0 }, result.CaughtUp, result.Settled, result.BeforeHour, result.End];
        for (var index = 1; index < readings.Length; index++)
        {
            var added = await retained.ImageBytesAsync(readings[index - 1].WalBytes, readings[index].WalBytes, cancellation).ConfigureAwait(false);
            readings[index] = readings[index] with { ImageBytes = readings[index - 1].ImageBytes + added };
        }

        return result with { Start = readings[0], CaughtUp = readings[1], Settled = readings[2], BeforeHour = readings[3], End = readings[4] };
    }

    private async Task<RetainedWal?> RetainWalAsync(NpgsqlDataSource connections, CancellationToken cancellation)
    {
        try
        {
            return await RetainedWal.StartAsync(connections, cancellation).ConfigureAwait(false);
        }
        catch (PostgresException refusal)
        {
            progress.Report(
                "Measuring the WAL only with its page images, because the extension pg_walinspect or a replication slot is not available: "
                + refusal.MessageText);
            return null;
        }
    }

    // Spreads the frames of each second over that second, because a burst would share one checkpoint. Past frames are sent without delay.
    private async Task ProduceAsync(DateTimeOffset until, Func<WorkloadRecord, ValueTask> send, CancellationToken cancellation)
    {
        for (; nextSecond < until.ToUnixTimeSeconds(); nextSecond++)
        {
            var records = traffic.At(nextSecond).ToList();
            foreach (var (index, record) in records.Index())
            {
                var dueMs = record.TimestampMs + (1_000L * index / records.Count);
                await WaitUntilAsync(DateTimeOffset.FromUnixTimeMilliseconds(dueMs), cancellation).ConfigureAwait(false);
                await send(record with { TimestampMs = dueMs }).ConfigureAwait(false);
                Interlocked.Increment(ref frames);
            }
        }
    }

    private async Task<FleetResult> MeasureAsync(DefaultNode node, WalMeter meter, FleetReading start, Func<Task> endHour, CancellationToken cancellation)
    {
        Task<FleetReading> ReadAsync(TimeSpan delay) => FleetReading.TakeAsync(node, meter, delay, cancellation);

        var caughtUp = await CatchUpAsync(node, meter, isLive: true, cancellation).ConfigureAwait(false);
        progress.Report($"{fleet.Label}: processed the backlog; measuring live traffic");
        if (fullHour - caughtUp.Time < ReliableLiveTime) progress.Report("Warning: the live traffic is too short for reliable figures. Raise --seconds.");
        await meter.CountEntityWritesAsync(cancellation).ConfigureAwait(false);
        // Overdue timers, the compiler and the garbage collector still work on the effects of the backlog.
        var settled = await ReadAsync((fullHour - caughtUp.Time) / 3).ConfigureAwait(false);
        var settledBytes = await meter.EntityBytesAsync(cancellation).ConfigureAwait(false);
        await WaitUntilAsync(fullHour - PollInterval, cancellation).ConfigureAwait(false);
        var beforeHour = await ReadAsync(TimeSpan.Zero).ConfigureAwait(false);
        var entityBytes = await meter.EntityBytesAsync(cancellation).ConfigureAwait(false) - settledBytes;
        await endHour().ConfigureAwait(false);
        progress.Report($"{fleet.Label}: sent the readings of the full hour");
        var end = beforeHour;
        var lastUpload = beforeHour;
        while (end.Forecasts - beforeHour.Forecasts < fleet.Chargers || end.PendingWork > 0 || end.Time - lastUpload.Time < QuietTime)
        {
            end = await ReadAsync(PollInterval).ConfigureAwait(false);
            if (end.Uploads > lastUpload.Uploads) lastUpload = end;
            if (end.Time - fullHour > HourLimit)
                throw new BenchFailedException($"The node did not finish the full hour of {fleet.Label} within {HourLimit.TotalMinutes:0} minutes.");
        }

        return new FleetResult(fleet, start, caughtUp, settled, beforeHour, end)
        {
            BacklogHours = (caughtUp.Time - backlogStart).TotalHours,
            FramesPerHour = traffic.FramesPerSecond * 3_600,
            LastUploadSeconds = (lastUpload.Time - fullHour).TotalSeconds,
            EntityBytes = entityBytes,
            PeakBytes = node.Process.PeakResidentBytes(),
            WorkerBytes = node.Process.ChildResidentBytes(),
        };
    }

    /// <param name="isLive">True while the chargers are sending. Some work is then always pending.</param>
    private async Task<FleetReading> CatchUpAsync(DefaultNode node, WalMeter meter, bool isLive, CancellationToken cancellation)
    {
        var inTransit = isLive ? 20 + (2 * traffic.FramesPerSecond) : 0;
        // A scrape visits every station, so frequent scrapes would add to the CPU time of a large fleet.
        var interval = TimeSpan.FromSeconds(Math.Max(1, fleet.Chargers / 4_000.0));
        while (true)
        {
            var reading = await FleetReading.TakeAsync(node, meter, interval, cancellation).ConfigureAwait(false);
            if (reading.Time + LiveTimeMin > fullHour)
                throw new BenchFailedException($"The node did not process the backlog of {fleet.Label} before the full hour. Raise --seconds.");
            if (reading.Frames >= Interlocked.Read(ref frames) - inTransit && reading.PendingWork <= inTransit && (reading.HasHistory || !isLive))
                return reading;
        }
    }
}
