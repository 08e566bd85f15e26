using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;
using Microsoft.Extensions.DependencyInjection;

namespace Analytics.Actors.Modules.Code.Services;

/// <summary>Gives each call its own service scope and its own instance of the user's class, as ASP.NET Core does for a request.</summary>
internal sealed class ScopedModule : IModuleAdapter
{
    private readonly IServiceProvider root;
    private readonly Func<IServiceProvider, IModule> create;
    private readonly object? shared;

    private ScopedModule(IModule sample, IServiceProvider root, Func<IServiceProvider, IModule> create, object? shared)
    {
        this.shared = shared;
        this.root = root;
        this.create = create;
        Name = sample.Name;
        UserType = ModuleInstances.TypeOf(sample);
        Input = ModuleInstances.InputOf(sample);
    }

    public string Name { get; }

    public Type UserType { get; }

    public ITypedInput? Input { get; }

    public object? Instance => null;

    /// <summary>Creates and disposes a first instance, which shows that the services exist.</summary>
    /// <remarks>The instance is created on the calling thread, because a container such as Autofac may hold a lock that the services need.</remarks>
    /// <param name="create">Returns a module whose instance the caller disposes.</param>
    public static IModule Create(IServiceProvider root, Func<IServiceProvider, IModule> create) =>
        RunAsync(root, create, shared: null, sample => new ValueTask<IModule>(Like(sample, root, create))).AsTask().GetAwaiter().GetResult();

    /// <param name="sample">An instance that tells the name and the kind of the module.</param>
    /// <param name="shared">An instance that no call may dispose, if <paramref name="create"/> returns it again.</param>
    public static IModule Like(IModule sample, IServiceProvider root, Func<IServiceProvider, IModule> create, object? shared = null)
    {
        var scoped = new ScopedModule(sample, root, create, shared);
        return sample is VectorizedModule ? new Vectorized(scoped) : scoped;
    }

    public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation) =>
        RunAsync(root, create, shared, module => module.CallAsync(input, cancellation));

    private static async ValueTask<T> RunAsync<T>(
        IServiceProvider root, Func<IServiceProvider, IModule> create, object? shared, Func<IModule, ValueTask<T>> call)
    {
        var scope = root.CreateAsyncScope();
        await using var disposal = scope.ConfigureAwait(false);
        var module = create(scope.ServiceProvider);
        try
        {
            return await call(module).ConfigureAwait(false);
        }
        finally
        {
            var isShared = ReferenceEquals(ModuleInstances.InstanceOf(module), shared);
            if (!isShared) await ModuleInstances.DisposeAsync(module).ConfigureAwait(false);
        }
    }

    private sealed class Vectorized(ScopedModule scoped) : VectorizedModule, IModuleAdapter
    {
        public override string Name => scoped.Name;

        public Type UserType => scoped.UserType;

        public ITypedInput? Input => scoped.Input;

        public object? Instance => null;

        public override ValueTask<StationOutcomes> CallAsync(IReadOnlyList<ModuleInput> inputs, CancellationToken cancellation) =>
            RunAsync(scoped.root, scoped.create, scoped.shared, module => ((VectorizedModule)module).CallAsync(inputs, cancellation));
    }
}
