using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// The services of the actors that an application adds to the node's actor system. Akka's own services come from the node, because the application may
/// have another actor system. All others come from the application.
/// </summary>
internal sealed class ActorServices(IServiceProvider node, IServiceProvider application)
    : IKeyedServiceProvider, IServiceScopeFactory, IServiceProviderIsKeyedService
{
    public object? GetService(Type serviceType) =>
        serviceType.IsInterface && serviceType.IsInstanceOfType(this) ? this : OwnerOf(serviceType).GetService(serviceType);

    public object? GetKeyedService(Type serviceType, object? serviceKey) => application.GetKeyedService(serviceType, serviceKey);

    public object GetRequiredKeyedService(Type serviceType, object? serviceKey) => application.GetRequiredKeyedService(serviceType, serviceKey);

    public bool IsService(Type serviceType) => Has(OwnerOf(serviceType), serviceType);

    public bool IsKeyedService(Type serviceType, object? serviceKey) =>
        application.GetService<IServiceProviderIsKeyedService>()?.IsKeyedService(serviceType, serviceKey) == true;

    public IServiceScope CreateScope() => new Scope(node, application.CreateAsyncScope());

    private static bool Has(IServiceProvider services, Type type) => services.GetService<IServiceProviderIsService>()?.IsService(type) != false;

    private IServiceProvider OwnerOf(Type type)
    {
        var belongsToActorSystem = type.Namespace?.Split('.')[0] == nameof(Akka) || type == typeof(IHostApplicationLifetime);
        return belongsToActorSystem && Has(node, type) ? node : application;
    }

    private sealed class Scope(IServiceProvider node, AsyncServiceScope scope) : IServiceScope, IAsyncDisposable
    {
        public IServiceProvider ServiceProvider { get; } = new ActorServices(node, scope.ServiceProvider);

        public void Dispose() => scope.Dispose();

        public ValueTask DisposeAsync() => scope.DisposeAsync();
    }
}
