using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.Cli.Topics;
using Analytics.Actors.Tool.Terminal;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>The arguments of the <c>replay</c> command.</summary>
/// <param name="Speed">The ratio of event time to real time. 0 replays at maximum speed.</param>
/// <param name="ToNow">Whether to shift all times by whole weeks so that the data ends at the current time.</param>
internal sealed record ReplayRequest(string Data, double Speed, int PushHours, int? Days, bool ToNow);

/// <summary>The <c>replay</c> command. It produces real data to Kafka at a chosen speed.</summary>
internal static class ReplayCommand
{
    private const int UnacknowledgedMax = 1_000;
    private static readonly DateTime DataStart = new(2023, 4, 1, 0, 0, 0, DateTimeKind.Unspecified);
    private static readonly DateTime DataEnd = new(2023, 10, 1, 0, 0, 0, DateTimeKind.Unspecified);

    /// <summary>
    /// Returns the number of weeks by which to shift the data, so that its last requested day is within the week before now.
    /// </summary>
    internal static int WeeksToNow(int? days, DateTime now)
    {
        var end = days is { } first && DataStart.AddDays(first) < DataEnd ? DataStart.AddDays(first) : DataEnd;
        return (int)Math.Floor((now - end).TotalDays / 7);
    }

    public static Command Command()
    {
        var data = new Option<string>(
            "--data") { Description = "Directory that contains the data sets.", Required = true, HelpName = "DIR" };
        var speed = new Option<double>("--speed")
        {
            Description = "Ratio of event time to real time. 3600 replays one hour per second; 0 replays at maximum speed.",
            DefaultValueFactory = _ => 3600,
        };
        var hours = new Option<int>("--push-hours")
        {
            Description = "Interval in hours between pushes of the last 168 hours of data. Must be a divisor of 24.",
            DefaultValueFactory = _ => 1,
        };
        var days = new Option<int?>("--days") { Description = "Number of days to replay from the start of the data. [default: all]" };
        var shift = new Option<bool>(
            "--to-now") { Description = "Shift all times by whole weeks so that the data ends at the current time." };
        var command = new Command(
            "replay", "Replay published charging data into Kafka at a chosen speed.") { data, speed, hours, days, shift };
        var kafkaOptions = new KafkaTargetOptions(command);
        command.SetAction((parse, cancellation) => RunAsync(
            new ReplayRequest(
                parse.GetValue(data)!, parse.GetValue(speed), parse.GetValue(hours), parse.GetValue(days), parse.GetValue(shift)),
            () => kafkaOptions.FindAsync(parse, "analytics-replay", cancellation), parse.InvocationConfiguration.Output,
            parse.InvocationConfiguration.Error,
            cancellation));
        return command;
    }

    private static async Task<int> RunAsync(
        ReplayRequest request, Func<Task<KafkaTarget>> find, TextWriter output, TextWriter error, CancellationToken cancellation)
    {
        if (!Directory.Exists(request.Data)) throw new BadArgumentsException($"--data {request.Data}: the directory does not exist.");
        if (request.Speed < 0) throw new BadArgumentsException($"--speed {request.Speed}: must be 0 or greater.");
        if (request.PushHours is < 1 or > 24 || 24 % request.PushHours != 0)
            throw new BadArgumentsException($"--push-hours {request.PushHours}: must be a divisor of 24.");
        using var target = await find().ConfigureAwait(false);
        var localNow = target.Pipeline.TimeZone.ToLocalTime(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        var options = new ReplayOptions
        {
            HoursBetweenPushes = request.PushHours,
            Stations = MelbourneStations.Usable,
            TimeZone = target.Pipeline.TimeZone,
            To = request.Days is { } days ? DataStart.AddDays(days) : DateTime.MaxValue,
            ShiftWeeks = request.ToNow ? WeeksToNow(request.Days, localNow) : 0,
        };
        var kafka = target.Kafka;
        using var producer = new PartitionProducer(kafka);
        using var admin = new TopicAdmin(kafka);
        using var capacity = new SemaphoreSlim(UnacknowledgedMax, UnacknowledgedMax);
        var partitions = new Dictionary<string, int>(StringComparer.Ordinal);
        var begun = Stopwatch.StartNew();
        var progress = ProgressLine.ForStderr(error);
        long? firstMs = null;
        long sent = 0, failed = 0;
        string? failure = null;
        try
        {
            foreach (var record in ReplayData.Read(request.Data, options))
            {
                firstMs ??= record.TimestampMs;
                if (request.Speed > 0)
                {
                    var due = TimeSpan.FromMilliseconds((record.TimestampMs - firstMs.Value) / request.Speed);
                    if (due > begun.Elapsed) await Task.Delay(due - begun.Elapsed, cancellation).ConfigureAwait(false);
                }

                if (!partitions.TryGetValue(record.Topic, out var count))
                {
                    count = await admin.GetPartitionCountAsync(record.Topic).ConfigureAwait(false)
                        ?? throw new BadArgumentsException(
                            $"Topic {record.Topic} does not exist on {kafka.BootstrapServers}. "
                                + "Create it, or start a development broker with \"analytics broker\".");
                    partitions.Add(record.Topic, count);
                }

                progress.Report(
                    () => string.Create(CultureInfo.InvariantCulture,
                        $"{sent:#,0} records sent, event time {RecordTimestamp.Format(record.TimestampMs)}"));
                await capacity.WaitAsync(cancellation).ConfigureAwait(false);
                var partition = record.Key is { } key ? Murmur2.Partition(key, count) : (int)(sent % count);
                sent++;
                producer.Send(new TopicPartition(record.Topic, partition), record.Key, record.Value, [], record.TimestampMs, outcome =>
                {
                    if (outcome.Result != SendResult.Sent)
                    {
                        Interlocked.Increment(ref failed);
                        failure ??= outcome.Error;
                    }

                    capacity.Release();
                });
            }
        }
        catch (OperationCanceledException)
        {
            // After Ctrl-C, the records in flight are flushed below.
        }

        progress.Clear();
        var flushed = producer.Flush(TimeSpan.FromSeconds(30));
        await output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture,
            $"{sent - failed} records sent in {begun.Elapsed.TotalSeconds:0.0} s{(failed > 0 ? $", {failed} failed: {failure}" : "")}"
            + $"{(flushed ? "" : ", some not acknowledged")}")).ConfigureAwait(false);
        return failed == 0 && flushed ? CommandRoot.Done : CommandRoot.Failed;
    }
}
