using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Http.Access;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>Parses the JSON body of an administrative command, including its target and its author.</summary>
internal static class CommandBody
{
    private const int MaxLength = 200;

    /// <summary>Reads a request body. Invalid JSON and a field of the wrong type are rejected with the same message.</summary>
    /// <param name="must">A description of the valid body, such as "must be {...}".</param>
    /// <param name="read">Parses and validates the body. It receives null if the body is not an object.</param>
    public static async Task<T> ReadAsync<T>(HttpRequest request, string must, Func<JsonObject?, T> read)
    {
        try
        {
            return read(await JsonNode.ParseAsync(request.Body, cancellationToken: request.HttpContext.RequestAborted) as JsonObject);
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException or FormatException)
        {
            throw Refused($"{must}: {wrong.Message}");
        }
    }

    /// <summary>Reads a single-line free-text field.</summary>
    /// <param name="otherwise">The value to use if the field is missing or empty.</param>
    public static string Text(JsonObject body, string field, string otherwise)
    {
        var text = body[field]?.GetValue<string>() is { Length: > 0 } given ? given : otherwise;
        return IsLine(text) ? text : throw Refused($"{field}: must be a single line of at most {MaxLength} characters");
    }

    public static RequestRefusedException Refused(string message) => new(StatusCodes.Status400BadRequest, message);

    /// <summary>Reads a command that has a single target.</summary>
    /// <param name="name">The field that names the target, such as id.</param>
    /// <returns>The target and the author, including the authenticated name.</returns>
    public static Task<(string What, string By)> ReadAsync(HttpRequest request, string name)
    {
        var must = $$"""The request body must be {"{{name}}": TEXT, "by": USER}""";
        var caller = Caller.Of(request.HttpContext);
        return ReadAsync(request, must, body =>
            body?[name]?.GetValue<string>() is { Length: > 0 } what && body["by"]?.GetValue<string>() is { Length: > 0 } by && IsLine(by, caller.MaxByLength)
                ? (what, caller.Sign(by))
                : throw Refused($"{must}. The field \"by\" must be a single line of 1 to {MaxLength} characters."));
    }

    private static bool IsLine(string text, int most = MaxLength) => text.Length <= most && !text.Any(char.IsControl);
}
