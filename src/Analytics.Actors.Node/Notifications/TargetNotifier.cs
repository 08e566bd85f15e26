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
/// Keeps one target informed. It stores the reported outages only after the target has accepted the message, so a crash can repeat a
/// message, and a takeover sends the changes that are still unreported.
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

    private static readonly TimeSpan RetryAfterMax = TimeSpan.FromHours(1), WriteLimit = TimeSpan.FromSeconds(5);

    private HashSet<string> pending = [];
    private NotifiedOutages? unsaved;
    private int delays, pauses;
    private DateTimeOffset retryAt;
    private string? problem;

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
            if (reading is FleetObservation.Current fleet) await NotifyAsync(fleet, stopping).ConfigureAwait(false);
            else if (reading is FleetObservation.Unreliable unreliable) Pause(unreliable.Reason);
            else Reset();
        }
        catch (Exception) when (stopping.IsCancellationRequested)
        {
            // The next owner repeats the comparison.
        }
        catch (NotificationFailedException failure)
        {
            context.Metrics.Count(target.Name, isSent: false);
            retryAt = context.Time.GetUtcNow() + (failure.RetryAfter < RetryAfterMax ? failure.RetryAfter : RetryAfterMax);
            Report($"Cannot send notifications to {target.Name}. {failure.Message} Run: analytics notify test {target.Name}");
        }
        catch (Exception failure)
        {
            Pause(failure.Message);
        }
    }

    private async Task NotifyAsync(FleetObservation.Current fleet, CancellationToken stopping)
    {
        await SaveAsync().ConfigureAwait(false);
        var reported = NotifiedOutages.Parse(await context.Store.ReadNotifiedAsync(target.Name, stopping).ConfigureAwait(false));
        if (pauses > PausesTolerated) Report(null);
        pauses = 0;
        var earlier = pending;
        pending = [.. Notification.Compare(target, reported, fleet, context.StoreId()).Subjects];
        if (pending.Count == 0) Reset();
        if (!pending.IsSubsetOf(earlier) && delays++ < DelaysMax) return;
        // Two comparisons must agree on a change, because the first one after a backlog or a takeover can read an outdated state.
        if (!pending.Overlaps(earlier) || context.Time.GetUtcNow() < retryAt) return;

        var notification = Notification.Compare(target, reported, fleet, context.StoreId(), earlier);
        await NotificationSender.SendAsync(target, notification, context.Time, stopping).ConfigureAwait(false);
        context.Metrics.Count(target.Name, isSent: true);
        var title = NotificationText.Title(notification);
        context.Logger.NotificationSent(target.Name, title);
        Reset();
        unsaved = notification.Reported;
        await SaveAsync().ConfigureAwait(false);
    }

    // A shutdown does not cancel the write, because the next sender would repeat the message.
    private async Task SaveAsync()
    {
        if (unsaved is null) return;
        using var limit = new CancellationTokenSource(WriteLimit, context.Time);
        await context.Store.WriteNotifiedAsync(target.Name, unsaved.ToJson(), limit.Token).ConfigureAwait(false);
        unsaved = null;
    }

    private void Pause(string reason)
    {
        if (++pauses > PausesTolerated)
            Report($"Notifications to {target.Name} are paused. {reason}", isRepeat: pauses > PausesTolerated + 1);
    }

    private void Reset()
    {
        (pending, unsaved, delays, pauses) = ([], null, 0, 0);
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
