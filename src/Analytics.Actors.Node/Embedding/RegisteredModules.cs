using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Node.Modules.Services;
using Microsoft.Extensions.DependencyInjection;

namespace Analytics.Actors.Node.Embedding;

/// <summary>Finds the modules and batch handlers in an application's container, and honors their lifetimes.</summary>
internal sealed class RegisteredModules(ApplicationServices application) : IAsyncDisposable
{
    // Only an instance tells its name, and the root container must not create a scoped one. The scope also owns the transient modules.
    private readonly AsyncServiceScope scope = application.Root.CreateAsyncScope();

    public List<IModule> Resolve() => [.. Resolve<IModule>(module => module), .. Resolve<IBatchHandler>(handler => new HandlerModule(handler))];

    public ValueTask DisposeAsync() => scope.DisposeAsync();

    /// <summary>Creates what the container would create for this registration alone. The caller disposes it.</summary>
    private static object Create(ServiceDescriptor registration, IServiceProvider services) =>
        registration.ImplementationFactory?.Invoke(services) ?? ActivatorUtilities.CreateInstance(services, registration.ImplementationType!);

    private IEnumerable<IModule> Resolve<T>(Func<T, IModule> adapt)
    {
        var registrations = application.Registrations.Where(service => service.ServiceType == typeof(T) && !service.IsKeyedService).ToList();
        // Instances have the order of their registrations. Another container, such as Autofac, can append its own.
        foreach (var (index, instance) in scope.ServiceProvider.GetServices<T>().Index())
        {
            var module = adapt(instance);
            yield return registrations.ElementAtOrDefault(index) is { } registration && IsPerCall(registration, instance!)
                ? ScopedModule.Like(module, application.Root, services => adapt((T)Create(registration, services)))
                : module;
        }
    }

    private bool IsPerCall(ServiceDescriptor registration, object instance)
    {
        // A factory can forward to a singleton, which no call may dispose.
        var isSingleton = registration.Lifetime == ServiceLifetime.Singleton || application.Registrations.Any(service =>
            service is { Lifetime: ServiceLifetime.Singleton, IsKeyedService: false } && service.ServiceType == instance.GetType()
            && ReferenceEquals(application.Root.GetService(service.ServiceType), instance));
        if (isSingleton) return false;
        // A transient module whose services can be shared need not load its model for each call.
        var parameters = instance.GetType().GetConstructors().SelectMany(constructor => constructor.GetParameters());
        return registration.Lifetime == ServiceLifetime.Scoped || parameters.Any(application.NeedsScope);
    }
}
