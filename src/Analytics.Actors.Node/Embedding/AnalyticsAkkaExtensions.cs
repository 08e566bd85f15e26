using Akka;
using Akka.Actor;
using Akka.Hosting;
using Akka.Streams.Dsl;
using Analytics.Actors.Node.Embedding.Questions;

namespace Analytics.Actors.Node.Embedding;

/// <summary>Extension methods that connect the actors and the streams of an application to its embedded node.</summary>
public static class AnalyticsAkkaExtensions
{
    /// <summary>
    /// Starts a <see cref="StationsActor"/> and adds it to the <see cref="ActorRegistry"/>. The application's services must have an
    /// <see cref="IAnalyticsClient"/>, which <c>AddAnalytics</c> registers.
    /// </summary>
    public static AkkaConfigurationBuilder WithAnalytics(this AkkaConfigurationBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.WithCustomSerializer("analytics-stations", StationMessageSerializer.Types, system => new StationMessageSerializer(system));
        return builder.WithActors((system, registry, resolver) =>
        {
            if (registry.TryGet<StationsActor>(out _)) return;
            var client = resolver.GetService<IAnalyticsClient>()
                ?? throw new InvalidOperationException("WithAnalytics needs an embedded node. Call AddAnalytics on the application's services.");
            registry.Register<StationsActor>(system.ActorOf(Props.Create(() => new StationsActor(client)), "analytics-stations"));
        });
    }

    /// <summary>
    /// Returns <see cref="IAnalyticsClient.ReadUploadsAsync"/> as a source. Each materialization is one reader. An upload is done when the next stage
    /// requests another one. Do all its work in one stage with a parallelism of 1, directly after the source. A failure in a later stage loses the upload.
    /// </summary>
    public static Source<Upload<T>, NotUsed> UploadSource<T>(this IAnalyticsClient client, string module, string group)
    {
        ArgumentNullException.ThrowIfNull(client);
        // Source.UnfoldResourceAsync would read ahead, because its own dispatcher puts a buffer behind it.
        return Source.From(() => client.ReadUploadsAsync<T>(module, group));
    }

    /// <summary>Returns <see cref="IAnalyticsClient.ReadPayloadsAsync"/> as a source, with the rules of <see cref="UploadSource"/>.</summary>
    public static Source<Payload<T>, NotUsed> PayloadSource<T>(this IAnalyticsClient client, string module, string group)
    {
        ArgumentNullException.ThrowIfNull(client);
        return Source.From(() => client.ReadPayloadsAsync<T>(module, group));
    }
}
