using System.Collections;
using System.Reflection;
using System.Text.Json.Serialization;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Code.Assemblies;
using Analytics.Actors.Modules.Workers.Output;
using Analytics.Actors.Node.Modules;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Analytics.Actors.Modules.Code.Services;

/// <summary>The constructor of a loaded C# module. Each parameter is a service or the module's settings.</summary>
internal sealed class ModuleConstructor
{
    private readonly CSharpCode code;
    private readonly ModuleServices services;
    private readonly ConstructorInfo constructor;
    private readonly List<ParameterInfo> injected;
    private readonly Type? settingsType;

    /// <exception cref="ModuleLoadException">The node cannot supply a parameter.</exception>
    public ModuleConstructor(Type type, CSharpCode code, ModuleServices services)
    {
        this.code = code;
        this.services = services;
        constructor = Find(type);
        injected = [.. ServiceCandidates(constructor, code).Where(one => ModuleServices.IsOfNode(one.ParameterType) || services.IsOfApplication(one))];
        var others = constructor.GetParameters().Except(injected).ToList();
        var candidates = others.FindAll(parameter => CanBeSettings(SettingsTypeOf(parameter)));
        // A parameter with a default value can do without an argument.
        settingsType = candidates.OrderBy(parameter => parameter.HasDefaultValue).Select(SettingsTypeOf).FirstOrDefault();
        if (others.Find(parameter => SettingsTypeOf(parameter) != settingsType && !parameter.HasDefaultValue) is not { } unknown) return;
        throw new ModuleLoadException(
            $"cannot supply the parameter \"{TypeNames.Of(unknown.ParameterType)} {unknown.Name}\" of the constructor of {type}. A constructor can take one "
            + "class with its settings, also as IOptions<T>, and ILogger<T>, HttpClient, IHttpClientFactory and TimeProvider. "
            + "Other services must be registered by an application that embeds the node");
    }

    /// <summary>True if another process cannot construct the module as the node does.</summary>
    public bool NeedsApplication => injected.Exists(parameter => services.IsOfApplication(parameter) && parameter.ParameterType != typeof(TimeProvider));

    /// <summary>True if each call needs its own instance.</summary>
    public bool NeedsScope => services.Application is { } application && injected.Exists(application.NeedsScope);

    /// <exception cref="ModuleLoadException">The choice is not clear.</exception>
    public static ConstructorInfo Find(Type type)
    {
        var all = type.GetConstructors();
        // The attribute may come from the module's own copy of its library.
        var marked = all.Where(one => one.CustomAttributes.Any(attribute => attribute.AttributeType.Name == nameof(ActivatorUtilitiesConstructorAttribute)));
        return (all.Length == 1 ? all : [.. marked]) is [var only] ? only
            : throw new ModuleLoadException($"{type} must have exactly one public constructor, or one with the attribute [ActivatorUtilitiesConstructor]");
    }

    /// <summary>Returns the libraries that define the services of a type, which may have been loaded with its own copies of them.</summary>
    public static IEnumerable<string> LibrariesOf(Type type, CSharpCode code, ApplicationServices? application)
    {
        var constructor = Find(type);
        var ofApplication = ServiceCandidates(constructor, code).Select(parameter => parameter.ParameterType)
            .Where(service => !IsExtension(service) && application?.HasNamesake(service) == true)
            .SelectMany(service => service.GenericTypeArguments.Append(service));
        var ofNode = constructor.GetParameters()
            .SelectMany(parameter => parameter.CustomAttributes.Select(attribute => attribute.AttributeType).Append(parameter.ParameterType))
            .Where(IsExtension);
        var configured = ServiceCandidates(constructor, code).Select(SettingsTypeOf).Where(options => application?.Configures(options) == true);
        return ofApplication.Concat(configured).Concat(ofNode).Select(service => service.Assembly.GetName().Name!);
    }

    /// <summary>Reads the settings, and returns a function that creates an instance with the services of a scope, or of the root container.</summary>
    /// <param name="unused">Receives the settings that the type does not declare. If null, such a setting is an error.</param>
    /// <exception cref="ModuleLoadException">The settings are invalid.</exception>
    public Func<IServiceProvider?, object> Bind(List<string>? unused)
    {
        var settings = ModuleSettings.Read(settingsType, code, unused);
        if (settingsType is not null && ModuleSettings.MayBeService(settingsType, constructor.DeclaringType!, code))
        {
            ModuleScope.Current?.Hint(
                $"the constructor gets a new {settingsType.Name} with default values as its settings. If that is a service, an application must register it");
        }

        var parameters = constructor.GetParameters();
        return scope => constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, Array.ConvertAll(parameters, one => ArgumentFor(one, scope)), null);

        object? ArgumentFor(ParameterInfo parameter, IServiceProvider? scope)
        {
            if (injected.Contains(parameter)) return services.Resolve(code.Name, parameter, scope);
            if (SettingsTypeOf(parameter) != settingsType) return parameter.DefaultValue;
            return parameter.ParameterType == settingsType ? settings
                : Activator.CreateInstance(typeof(OptionsWrapper<>).MakeGenericType(settingsType), [settings]);
        }
    }

    // The settings of the pipeline take precedence over a service of the same class, and over the application's options.
    private static IEnumerable<ParameterInfo> ServiceCandidates(ConstructorInfo constructor, CSharpCode code)
    {
        var parameters = constructor.GetParameters();
        var hasOwnSettings = code is { Settings: not (null or "{}"), SharesSettings: false };
        var others = parameters.Where(one => !ModuleServices.IsOfNode(one.ParameterType) && CanBeSettings(SettingsTypeOf(one))).ToList();
        return hasOwnSettings && others.Count == 1 ? parameters.Except(others) : parameters;
    }

    private static Type SettingsTypeOf(ParameterInfo parameter) =>
        parameter.ParameterType is { GenericTypeArguments: [var options] } type && type.GetGenericTypeDefinition().FullName == typeof(IOptions<>).FullName
            ? options : parameter.ParameterType;

    private static bool CanBeSettings(Type type)
    {
        if (type.IsPrimitive || type == typeof(string)) return false;
        var isReadBySerializer = type.Assembly == typeof(JsonAttribute).Assembly || type.IsDefined(typeof(JsonAttribute), inherit: false);
        return !type.IsAbstract || type.IsAssignableTo(typeof(IEnumerable)) || isReadBySerializer;
    }

    private static bool IsExtension(Type type) =>
        (type.IsInterface || type.IsAssignableTo(typeof(Attribute)))
        && type.Assembly.FullName!.StartsWith(SharedLibraries.Extensions, StringComparison.Ordinal);
}
