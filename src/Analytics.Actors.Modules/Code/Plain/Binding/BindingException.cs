using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>A value does not fit its property. The message says what is wrong with the value, and what to do.</summary>
/// <param name="inputRemedy">A further remedy that applies only to the fields of a pipeline.</param>
internal sealed class BindingException(string problem, string inputRemedy = "") : Exception(problem + inputRemedy)
{
    private const int QuotedLengthMax = 40;

    /// <summary>The message for a value that a module has returned.</summary>
    public string ProblemOfResult { get; } = problem;

    /// <summary>The way from the parameter to the value, such as <c>.Guns[].Kw</c>. It has no indexes, so that equal failures have one message.</summary>
    public string Path { get; private set; } = "";

    public static BindingException Missing(Type type, string cause = "is missing (null)") =>
        new($"{cause}. To accept a missing value, declare it as {TypeNames.Of(type)}?");

    public static BindingException WrongType(JsonElement value, Type type)
    {
        var found = value.ValueKind switch
        {
            JsonValueKind.Array => "a list",
            JsonValueKind.Object => "an object",
            _ => string.Concat(value.GetRawText().EnumerateRunes().Take(QuotedLengthMax)),
        };
        return new($"is {found}, which does not fit {TypeNames.Of(type)}. Change the type of the property", ", or set the field's \"type\" in the pipeline");
    }

    public void Prepend(string step) => Path = step + Path;
}
