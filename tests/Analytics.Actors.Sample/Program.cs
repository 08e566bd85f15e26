// An ASP.NET Core service with an embedded node. A module computes the load of each station's grid connection, a route returns the state of a
// station, and an actor watches the uploads.
using Akka.Hosting;
using Analytics.Actors.Node.Embedding;
using Analytics.Actors.Sample;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddAnalytics();
builder.Services.AddModule<GridLoad>("grid_load");
builder.Services.AddAkka("sample", akka => akka
    .WithAnalytics()
    .WithActors((system, _, resolver) => system.ActorOf(resolver.Props<OverloadAlarm>(), "overload-alarm")));

var app = builder.Build();
app.MapHealthChecks("/health");
app.MapGet("/stations/{id}", async (string id, IAnalyticsClient client, CancellationToken cancellation) =>
{
    try
    {
        return await client.GetStationAsync(id, cancellation) is { } station ? Results.Ok(station) : Results.NotFound();
    }
    catch (StationUnavailableException refused)
    {
        return Results.Problem(refused.Message, statusCode: StatusCodes.Status503ServiceUnavailable);
    }
});
app.Run();
