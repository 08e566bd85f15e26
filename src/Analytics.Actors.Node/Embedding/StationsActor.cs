using Akka.Actor;

namespace Analytics.Actors.Node.Embedding;

/// <summary>
/// Answers <see cref="GetStation"/> for all stations of the cluster. The actor lives in the application's actor system, so its reference stays valid when
/// the embedded node rejoins its cluster. It handles questions concurrently.
/// </summary>
public sealed class StationsActor : ReceiveActor
{
    private readonly CancellationTokenSource stopping = new();
    private readonly IAnalyticsClient client;

    /// <summary>Creates the actor. <see cref="AnalyticsAkkaExtensions.WithAnalytics"/> does that for an actor system of Akka.Hosting.</summary>
    public StationsActor(IAnalyticsClient client)
    {
        this.client = client;
        Receive<GetStation>(question => AskAsync(question).PipeTo(Sender, Self));
    }

    /// <inheritdoc/>
    protected override void PostStop() => stopping.Cancel();

    private async Task<object> AskAsync(GetStation question)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping.Token);
        try
        {
            limit.CancelAfter(question.Timeout);
            var station = await client.GetStationAsync(question.StationId, limit.Token).ConfigureAwait(false);
            return station is null ? new StationNotFound(question.StationId) : station;
        }
        catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
        {
            return new Status.Failure(new TimeoutException($"Station {question.StationId} did not answer within {question.Timeout}."), question);
        }
        catch (Exception failure)
        {
            return new Status.Failure(failure, question);
        }
    }
}

/// <summary>
/// The message that asks a <see cref="StationsActor"/> for a station. The reply is a <see cref="StationSnapshot"/>, a <see cref="StationNotFound"/>, or a
/// <see cref="Status.Failure"/> whose state is this message.
/// </summary>
/// <param name="StationId">The station id.</param>
public sealed record GetStation(string StationId)
{
    /// <summary>Gets how long the actor waits for the station, as during a failover. The default is one minute.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(1);
}

/// <summary>The reply to <see cref="GetStation"/> if the station does not exist.</summary>
/// <param name="StationId">The id in the question.</param>
public sealed record StationNotFound(string StationId);
