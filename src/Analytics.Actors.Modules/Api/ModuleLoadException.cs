using System.Text.Json.Serialization;
using Analytics.Actors.Modules.Workers.Output;

namespace Analytics.Actors.Node.Modules;

/// <summary>The exception that is thrown when module code cannot be loaded. The message names the file and the reason.</summary>
public sealed class ModuleLoadException(string message, Exception? inner = null) : Exception(SettingSecrets.Mask(message), SettingSecrets.Mask(inner))
{
    internal LoadFault Fault { get; private init; } = new(ModuleKey.Code, message);

    internal static ModuleLoadException InFiles(string rule, Exception? inner = null) => new($"files: {rule}", inner) { Fault = new(ModuleKey.Files, rule) };

    /// <param name="rule">The violated rule, which starts with the path of the setting.</param>
    internal static ModuleLoadException InSettings(string rule, Exception? inner = null) => new(rule, inner) { Fault = new(ModuleKey.Settings, rule) };
}

/// <summary>The keys of a module's declaration that can prevent its code from loading.</summary>
internal enum ModuleKey { Code, Files, Settings }

/// <summary>The key that a user must correct, and the rule that its value breaks.</summary>
internal sealed record LoadFault(ModuleKey Key, string Rule)
{
    public string Rule { get; init; } = SettingSecrets.Mask(Rule);
}

/// <summary>The reason why a module or batch handler cannot be loaded.</summary>
/// <param name="Module">An empty name stands for the whole pipeline.</param>
internal sealed record CodeProblem(string Module, string Problem)
{
    [JsonIgnore]
    public LoadFault Fault { get; init; } = new(ModuleKey.Code, Problem);

    public static CodeProblem Of(string module, ModuleLoadException failure) => new(module, failure.Message) { Fault = failure.Fault };
}
