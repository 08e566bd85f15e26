using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Analytics.Actors.Engine;

/// <summary>Checks an invariant, also in a release build. A violation is a bug, and throws before a wrong state can commit.</summary>
internal static class Invariant
{
    public static void Require([DoesNotReturnIf(false)] bool holds, [CallerArgumentExpression(nameof(holds))] string condition = "")
    {
        if (!holds) Fail(condition);
    }

    [DoesNotReturn]
    private static void Fail(string condition) => throw new InvalidOperationException($"An invariant of the engine does not hold: {condition}.");
}
