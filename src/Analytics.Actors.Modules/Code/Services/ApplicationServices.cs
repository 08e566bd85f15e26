using System.Reflection;
using Analytics.Actors.Core.Modules;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Analytics.Actors.Modules.Code.Services;

/// <summary>The container of an application that embeds a node, with the registrations that tell the lifetimes of its services.</summary>
internal sealed record ApplicationServices(IServiceProvider Root, IReadOnlyList<ServiceDescriptor> Registrations)
{
    private static readonly Type[] OptionsSources = [typeof(IConfigureOptions<>), typeof(IPostConfigureOptions<>), typeof(IOptions<>)];

    public static object? KeyOf(ParameterInfo parameter) => parameter.GetCustomAttribute<FromKeyedServicesAttribute>()?.Key;

    /// <summary>True if the type is that of a service, or its namesake from the module's own copy of a library.</summary>
    public bool HasNamesake(Type type)
    {
        var name = DefinitionOf(ElementOf(type)).FullName;
        return Registrations.Any(service => DefinitionOf(service.ServiceType).FullName == name);
    }

    /// <summary>True if the application configures options of this type or of its namesake.</summary>
    public bool Configures(Type options) => Registrations.Select(service => service.ServiceType)
        .Any(type => OptionsSources.Contains(DefinitionOf(type)) && type.GenericTypeArguments.FirstOrDefault()?.FullName == options.FullName);

    /// <summary>True if the container has a service for the parameter. It never gets a type of loaded code, which it would keep in memory.</summary>
    public bool Supplies(ParameterInfo parameter)
    {
        var type = parameter.ParameterType;
        // Every host has options of any type, but they are empty unless the application configures them.
        var isEmptyOptions = DefinitionOf(type) == typeof(IOptions<>) && !Configures(type.GenericTypeArguments[0]);
        return !type.IsCollectible && !isEmptyOptions && RegistrationsOf(parameter).Any();
    }

    /// <summary>True if concurrent calls must not share the parameter's service. A transient service can hold a scoped one.</summary>
    public bool NeedsScope(ParameterInfo parameter)
    {
        if (parameter.ParameterType == typeof(IServiceProvider)) return true;
        return parameter.ParameterType != typeof(HttpClient) && RegistrationsOf(parameter).Any(service => service.Lifetime != ServiceLifetime.Singleton);
    }

    /// <summary>True if a constructor of the class needs a scope. A factory may construct further classes for it, which count too.</summary>
    public bool NeedsScope(Type type) => NeedsScope(type, []);

    private bool NeedsScope(Type type, HashSet<Type> seen)
    {
        if (TypeNames.IsOfFramework(type) || !seen.Add(type)) return false;
        var parameters = type.GetConstructors().SelectMany(constructor => constructor.GetParameters());
        return parameters.Any(parameter => NeedsScope(parameter) || IsFilledFromScope(parameter));

        bool IsFilledFromScope(ParameterInfo parameter)
        {
            var wanted = parameter.ParameterType;
            if (RegistrationsOf(parameter).Any() || TypeNames.IsOfFramework(wanted)) return false;
            var fitsScopedService = Registrations.Any(service => service.Lifetime != ServiceLifetime.Singleton && service.ServiceType.IsAssignableTo(wanted));
            return fitsScopedService || NeedsScope(wanted, seen);
        }
    }

    private IEnumerable<ServiceDescriptor> RegistrationsOf(ParameterInfo parameter)
    {
        var requested = parameter.ParameterType;
        var key = KeyOf(parameter);
        var type = ElementOf(requested);
        var all = from service in Registrations
                  where service.ServiceType == type || service.ServiceType == DefinitionOf(type)
                  where Equals(service.ServiceKey, key) || (key is not null && service.ServiceKey == KeyedService.AnyKey)
                  select service;
        return type == requested ? all.TakeLast(1) : all;
    }

    private static Type ElementOf(Type type) => DefinitionOf(type) == typeof(IEnumerable<>) ? type.GenericTypeArguments[0] : type;

    private static Type DefinitionOf(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;
}
