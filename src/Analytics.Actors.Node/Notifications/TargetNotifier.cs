using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Storage;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Notifications;

/// <summary>The dependencies that the notifiers of all targets share.</summary>
internal sealed record NotifierContext(
    Func<CancellationToken, Task<FleetObservation>> ReadFleet, CheckpointStore Store, Func<string> StoreId, NotificationMetrics Metrics,
    ILogger Logger, TimeProvider Time);

/// <summary>
/// Keeps one target informed. It stores the subjects of a message as unconfirmed before it sends, so after a failure or a crash,
/// the next message has their current states, whether or not the target has received the earlier one.
/// </summary>
internal sealed class TargetNotifier(NotificationOptions target, NotifierContext context)
{
    /// <summary>
    /// A message waits while each comparison finds further changes, but for no more than this number of comparisons. The chargers of a site
    /// are detected as offline over one heartbeat interval, which is usually five minutes.
    /// </summary>
    public const int DelaysMax = 6;

    /// <summary>A restart or a takeover interrupts fewer comparisons than this, and is no health problem.</summary>
    public const int PausesTolerated = 5;

    /// <summary>The distance between failed attempts doubles up to this number of intervals.</summary>
    public const int BackoffMax = 8;

    // A server may lock an account after repeated attempts with a wrong password.
    private const int PermanentBackoffMax = 64;

    private static readonly TimeSpan RetryAfterMax = TimeSpan.FromHours(1), WriteLimit = TimeSpan.FromSeconds(5);

    private HashSet<string> pending = [];
    private int delays, pauses, backoff;
    private DateTimeOffset retryAt;
    private string? problem, deliveryProblem;

    public async Task RunAsync(CancellationToken stopping)
    {
        context.Metrics.Add(target.Name);
        while (!stopping.IsCancellationRequested)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(target.IntervalMs), context.Time, stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!stopping.IsCancellationRequested) await CompareAsync(stopping).ConfigureAwait(false);
        }
    }

    /// <summary>Runs one comparison. A failure becomes a health problem, and the next comparison repeats the attempt.</summary>
    public async Task CompareAsync(CancellationToken stopping)
    {
        try
        {
            var reading = await context.ReadFleet(stopping).ConfigureAwait(false);
            if (reading is FleetObservation.Unreliable unreliable)
            {
                Pause(unreliable.Reason);
                return;
            }

            if (reading is FleetObservation.Current fleet) await NotifyAsync(fleet, stopping).ConfigureAwait(false);
            else Reset();
            if (pauses > PausesTolerated) Report(deliveryProblem);
            pauses = 0;
        }
        catch (Exception) when (stopping.IsCancellationRequested)
        {
            // The next owner repeats the comparison.
        }
        catch (NotificationFailedException failure)
        {
            context.Metrics.Count(target.Name, isSent: false);
            pauses = 0;
            backoff = Math.Clamp(2 * backoff, 1, failure.IsPermanent ? PermanentBackoffMax : BackoffMax);
            // Half an interval less, so that a timer that fires early does not skip another comparison.
            var waitMs = Math.Max((backoff - 0.5) * target.IntervalMs, failure.RetryAfter.TotalMilliseconds);
            retryAt = context.Time.GetUtcNow().AddMilliseconds(Math.Min(waitMs, RetryAfterMax.TotalMilliseconds));
            deliveryProblem = $"Cannot send notifications to {target.Name}. {failure.Message} Run: analytics notify test {target.Name}";
            Report(deliveryProblem);
        }
        catch (Exception failure)
        {
            Pause(failure.Message);
        }
    }

    private async Task NotifyAsync(FleetObservation.Current fleet, CancellationToken stopping)
    {
        var reported = NotifiedOutages.Parse(await context.Store.ReadNotifiedAsync(target.Name, stopping).ConfigureAwait(false));
        var earlier = pending;
        pending = Notification.SubjectsOf(target, reported, fleet);
        if (pending.Count == 0) Reset();
        if (!pending.IsSubsetOf(earlier) && delays++ < DelaysMax) return;
        // Two comparisons must agree on a change, because the first one after a backlog or a takeover can read an outdated state.
        if (!pending.Overlaps(earlier) || context.Time.GetUtcNow() < retryAt) return;

        var notification = Notification.Compare(target, reported, fleet, context.StoreId(), earlier);
        await SaveAsync(notification.Attempted).ConfigureAwait(false);
        await NotificationSender.SendAsync(target, notification, context.Time, stopping).ConfigureAwait(false);
        context.Metrics.Count(target.Name, isSent: true);
        var title = NotificationText.Title(notification);
        context.Logger.NotificationSent(target.Name, title);
        Reset();
        await SaveAsync(notification.Reported).ConfigureAwait(false);
    }

    // A shutdown does not cancel the write, because the next sender would repeat the message.
    private async Task SaveAsync(NotifiedOutages reported)
    {
        using var limit = new CancellationTokenSource(WriteLimit, context.Time);
        await context.Store.WriteNotifiedAsync(target.Name, reported.ToJson(), limit.Token).ConfigureAwait(false);
    }

    private void Pause(string reason)
    {
        if (++pauses > PausesTolerated)
            Report($"Notifications to {target.Name} are paused. {reason}", isRepeat: pauses > PausesTolerated + 1);
    }

    private void Reset()
    {
        pending = [];
        delays = 0;
        backoff = 0;
        retryAt = default;
        deliveryProblem = null;
        Report(null);
    }

    /// <param name="isRepeat">True if only details such as the lag have changed, which are not logged again.</param>
    private void Report(string? current, bool isRepeat = false)
    {
        if (current is not null && current != problem && !isRepeat) context.Logger.NotificationFailed(current);
        problem = current;
        context.Metrics.SetProblem(target.Name, current);
    }
}
