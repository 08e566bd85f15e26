using System.Diagnostics;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Modules.Workers.Output;

namespace Analytics.Actors.Modules.Workers;

/// <summary>Formats an exception from a C# module as one line with its source location, in the same form as errors of Python modules.</summary>
internal static class ModuleErrors
{
    private const int CausesMax = 4;

    public static CallOutcome Outcome(Exception failure, IModule? code = null) =>
        new(CallOutcomeKind.Error, default, Describe(failure)) { IsUnloadable = code is IUnloadableModule };

    public static CallOutcome Outcome(ModuleResult result)
    {
        var outcome = CallOutcome.Of(result);
        return outcome.Reason.Length == 0 ? outcome : outcome with { Reason = SettingSecrets.Mask(outcome.Reason) };
    }

    /// <summary>Describes the exception and its inner exceptions.</summary>
    public static string Describe(Exception failure) => failure switch
    {
        AggregateException { InnerExceptions: [var inner] } => Describe(inner),
        ModuleCallException callError => SettingSecrets.Mask(callError.Message),
        _ => $"{Line(failure)}{CausesOf(failure)}",
    };

    /// <summary>Returns a suffix with the inner exceptions. Of a long chain, it has the innermost ones.</summary>
    public static string CausesOf(Exception failure) => string.Concat(ChainOf(failure).Skip(1).TakeLast(CausesMax).Select(cause => $" ---> {Line(cause)}"));

    /// <summary>Is equal for exceptions that differ only in their messages, which often name a station.</summary>
    public static string KindOf(Exception failure) => string.Join(' ', ChainOf(failure).Select(one => $"{one.GetType()}{Place(one)}"));

    private static IEnumerable<Exception> ChainOf(Exception failure)
    {
        for (var next = failure; next is not null; next = next.InnerException) yield return next;
    }

    private static string Line(Exception failure) => $"{failure.GetType().Name}: {SettingSecrets.Mask(failure.Message)}{Place(failure)}";

    // Returns the innermost source line in the user's code, or an empty string if there are no symbols.
    private static string Place(Exception failure)
    {
        foreach (var frame in new StackTrace(failure, fNeedFileInfo: true).GetFrames())
        {
            var isProduct = ProductLibraries.Contains(frame.GetMethod()?.Module.Assembly.GetName().Name);
            if (frame.GetFileName() is { } file && !isProduct)
                return $" ({Path.GetFileName(file)}:{frame.GetFileLineNumber()})";
        }

        return "";
    }
}
