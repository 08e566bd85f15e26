using Akka;
using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Analytics.Actors.Node.Embedding;

namespace Analytics.Actors.Sample;

/// <summary>Consumes the uploads of <see cref="GridLoad"/>, and warns of each station that exceeds its grid connection.</summary>
public sealed class OverloadAlarm : ReceiveActor
{
    private static readonly RestartSettings Backoff = RestartSettings.Create(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30), 0.2);

    private readonly IAnalyticsClient client;

    public OverloadAlarm(IAnalyticsClient client, ILogger<OverloadAlarm> log)
    {
        this.client = client;
        Receive<Upload<Utilization>>(upload =>
        {
            foreach (var entry in upload.Stations.Where(entry => entry.Result.Load > 1))
                log.LogWarning("Station {Station} uses {Percent:0}% of its grid connection.", entry.StationId, 100 * entry.Result.Load);
            Sender.Tell(Done.Instance);
        });
    }

    // With a parallelism of 1, an upload is done only after the actor has replied. The stream stops with the actor.
    protected override void PreStart()
    {
        var handled = client.UploadSource<Utilization>("grid_load", "overload-alarm").Ask<Done>(Self, TimeSpan.FromSeconds(30), parallelism: 1);
        RestartSource.WithBackoff(() => handled, Backoff).To(Sink.Ignore<Done>()).Run(Context.Materializer());
    }
}
