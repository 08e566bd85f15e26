using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Workers;
using Microsoft.Extensions.DependencyInjection;

namespace Analytics.Actors.Node.Modules.Services;

/// <summary>Gives each call its own service scope and its own instance of the user's class, as ASP.NET Core does for a request.</summary>
internal sealed class ScopedModule : IModuleAdapter
{
    private readonly IServiceProvider root;
    private readonly Func<IServiceProvider, IModule> create;

    private ScopedModule(IModule sample, IServiceProvider root, Func<IServiceProvider, IModule> create)
    {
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
    /// <param name="create">Returns a module whose instance the caller disposes.</param>
    public static IModule Create(IServiceProvider root, Func<IServiceProvider, IModule> create) =>
        Task.Run(() => RunAsync(root, create, sample => new ValueTask<IModule>(Like(sample, root, create))).AsTask()).GetAwaiter().GetResult();

    /// <param name="sample">An instance that tells the name and the kind of the module.</param>
    public static IModule Like(IModule sample, IServiceProvider root, Func<IServiceProvider, IModule> create)
    {
        var scoped = new ScopedModule(sample, root, create);
        return sample is VectorizedModule ? new Vectorized(scoped) : scoped;
    }

    public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation) =>
        RunAsync(root, create, module => module.CallAsync(input, cancellation));

    private static async ValueTask<T> RunAsync<T>(IServiceProvider root, Func<IServiceProvider, IModule> create, Func<IModule, ValueTask<T>> call)
    {
        await using var scope = root.CreateAsyncScope();
        var module = create(scope.ServiceProvider);
        try
        {
            return await call(module).ConfigureAwait(false);
        }
        finally
        {
            await ModuleInstances.DisposeAsync(module).ConfigureAwait(false);
        }
    }

    private sealed class Vectorized(ScopedModule scoped) : VectorizedModule, IModuleAdapter
    {
        public override string Name => scoped.Name;

        public Type UserType => scoped.UserType;

        public ITypedInput? Input => scoped.Input;

        public object? Instance => null;

        public override ValueTask<StationOutcomes> CallAsync(IReadOnlyList<ModuleInput> inputs, CancellationToken cancellation) =>
            RunAsync(scoped.root, scoped.create, module => ((VectorizedModule)module).CallAsync(inputs, cancellation));
    }
}
