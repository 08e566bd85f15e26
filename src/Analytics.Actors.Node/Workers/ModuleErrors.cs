using System.Diagnostics;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Workers;

/// <summary>Formats an exception from a C# module as one line with its source location, in the same form as errors of Python modules.</summary>
internal static class ModuleErrors
{
    public static CallOutcome Outcome(Exception failure, IModule? code = null) =>
        new(CallOutcomeKind.Error, default, Describe(failure)) { IsUnloadable = code is IUnloadableModule };

    private static string Describe(Exception failure) => failure switch
    {
        AggregateException { InnerException: { } inner } => Describe(inner),
        ModuleCallException callError => callError.Message,
        _ => $"{failure.GetType().Name}: {failure.Message}{Place(failure)}",
    };

    // Returns the innermost source line in the user's code, or an empty string if there are no symbols.
    private static string Place(Exception failure)
    {
        foreach (var frame in new StackTrace(failure, fNeedFileInfo: true).GetFrames())
        {
            var code = frame.GetMethod()?.Module.Assembly;
            if (frame.GetFileName() is { } file && code != typeof(IModule).Assembly && code != typeof(ModuleErrors).Assembly)
                return $" ({Path.GetFileName(file)}:{frame.GetFileLineNumber()})";
        }

        return "";
    }
}
