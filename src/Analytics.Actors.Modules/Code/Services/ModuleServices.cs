using System.Reflection;
using Analytics.Actors.Modules.Workers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Modules.Code.Services;

/// <summary>
/// What the constructor of a C# module can ask for. It is no container, because a container would keep <c>ILogger&lt;T&gt;</c> of replaced code.
/// </summary>
internal sealed record ModuleServices(ILoggerFactory Logging, WorkerLog? Log = null, ApplicationServices? Application = null)
{
    public static ModuleServices None { get; } = new(NullLoggerFactory.Instance);

    public static bool IsOfNode(Type type) =>
        IsLogging(type) || type == typeof(TimeProvider) || type == typeof(HttpClient) || type == typeof(IHttpClientFactory);

    /// <summary>True if the service comes from the application, which may also have configured its own HTTP clients or clock.</summary>
    public bool IsOfApplication(ParameterInfo parameter)
    {
        var type = parameter.ParameterType;
        if (Application is null || IsLogging(type)) return false;
        return type == typeof(IServiceProvider) || type == typeof(IServiceScopeFactory) || Application.Supplies(parameter);
    }

    /// <param name="scope">The application's services for one call, or null for its root container.</param>
    public object? Resolve(string module, ParameterInfo parameter, IServiceProvider? scope)
    {
        var type = parameter.ParameterType;
        if (IsOfApplication(parameter) || !IsOfNode(type))
        {
            var container = scope ?? Application!.Root;
            if (ApplicationServices.KeyOf(parameter) is { } key) return container.GetRequiredKeyedService(type, key);
            return parameter.HasDefaultValue ? container.GetService(type) ?? parameter.DefaultValue : container.GetRequiredService(type);
        }

        if (type == typeof(TimeProvider)) return TimeProvider.System;
        if (type == typeof(IHttpClientFactory)) return new HttpClients();
        if (type == typeof(HttpClient)) return new HttpClients().CreateClient("");
        var loggers = new ModuleLoggers(module, Logging);
        if (type == typeof(ILoggerFactory)) return loggers;
        var category = type.GenericTypeArguments.FirstOrDefault(parameter.Member.DeclaringType!);
        return Activator.CreateInstance(typeof(Logger<>).MakeGenericType(category), loggers)!;
    }

    private static bool IsLogging(Type type) =>
        type == typeof(ILogger) || type == typeof(ILoggerFactory) || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ILogger<>));

    private sealed class HttpClients : IHttpClientFactory
    {
        // A module keeps its client for months, so connections must expire to follow DNS. Modules share the handler, so it keeps no cookies.
        private static readonly SocketsHttpHandler Handler = new() { PooledConnectionLifetime = TimeSpan.FromMinutes(2), UseCookies = false };

        public HttpClient CreateClient(string name) => new(Handler, disposeHandler: false);
    }
}
