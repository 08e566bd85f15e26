using System.Reflection;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Modules.Workers.Output;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Embedding;

/// <summary>Finds the modules and batch handlers in an application's container, and honors their lifetimes.</summary>
internal sealed class RegisteredModules(ApplicationServices application, ILoggerFactory logging) : IAsyncDisposable
{
    private const string TransientHint =
        "each call gets a new instance, because the class is transient and needs a service scope. To choose, register it with AddScoped or AddSingleton";

    // Only an instance tells its name, and the root container must not create a scoped one. The scope also owns the transient modules.
    private readonly AsyncServiceScope scope = application.Root.CreateAsyncScope();
    private readonly List<IModule> owned = [];

    public List<IModule> Resolve() =>
    [
        .. Resolve<IModule>(module => module),
        .. Resolve<IBatchHandler>(handler => new HandlerModule(handler)),
        .. application.Root.GetServices<PlainRegistration>().Select(Resolve),
    ];

    public async ValueTask DisposeAsync()
    {
        var disposals = owned.ConvertAll(module => ModuleInstances.DisposeAsync(module).AsTask());
        owned.Clear();
        await Task.WhenAll(disposals).ConfigureAwait(false);
        await scope.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Creates what the container would create for this registration alone. The caller disposes it.</summary>
    private static object Create(ServiceDescriptor registration, IServiceProvider services) =>
        registration.ImplementationFactory?.Invoke(services) ?? ActivatorUtilities.CreateInstance(services, registration.ImplementationType!);

    private IEnumerable<IModule> Resolve<T>(Func<T, IModule> adapt)
    {
        var registrations = application.Registrations.Where(service => service.ServiceType == typeof(T) && !service.IsKeyedService).ToList();
        // Instances have the order of their registrations. Another container, such as Autofac, can append its own.
        return scope.ServiceProvider.GetServices<T>()
            .Select((instance, index) => WithLifetime(adapt(instance), registrations.ElementAtOrDefault(index), created => adapt((T)created)));
    }

    private IModule Resolve(PlainRegistration plain)
    {
        if (application.Registrations.LastOrDefault(service => service.ServiceType == plain.Type && !service.IsKeyedService) is { } registration)
            return WithLifetime(plain.Adapt(scope.ServiceProvider.GetRequiredService(plain.Type)), registration, plain.Adapt);

        var constructor = ModuleConstructor.Find(plain.Type);
        var parameters = constructor.GetParameters();
        var services = new ModuleServices(logging, Application: application);
        if (parameters.Any(application.NeedsScope)) return ScopedModule.Create(application.Root, Construct);
        var module = Construct(application.Root);
        owned.Add(module);
        return module;

        IModule Construct(IServiceProvider container)
        {
            var arguments = Array.ConvertAll(parameters, parameter => services.Resolve(plain.Name, parameter, container));
            return plain.Adapt(constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, arguments, null));
        }
    }

    private IModule WithLifetime(IModule module, ServiceDescriptor? registration, Func<object, IModule> adapt)
    {
        if (registration is null || !IsPerCall(registration.Lifetime, ModuleInstances.TypeOf(module))) return module;
        // A factory can return one object for all scopes.
        var first = ModuleInstances.InstanceOf(module);
        return ScopedModule.Like(module, application.Root, CreateForCall, shared: first);

        IModule CreateForCall(IServiceProvider services)
        {
            var created = adapt(Create(registration, services));
            var isNew = !ReferenceEquals(ModuleInstances.InstanceOf(created), first);
            if (isNew && registration.Lifetime == ServiceLifetime.Transient) ModuleScope.Current?.Hint(TransientHint);
            return created;
        }
    }

    // A transient module whose services can be shared keeps one instance, so that it need not load its model for each call.
    private bool IsPerCall(ServiceLifetime lifetime, Type type) => lifetime switch
    {
        ServiceLifetime.Scoped => true,
        ServiceLifetime.Transient => application.NeedsScope(type),
        _ => false,
    };
}

/// <summary>A plain class that an application has added as a module or a batch handler.</summary>
internal sealed record PlainRegistration(Type Type, string Name, Func<object, IModule> Adapt);
