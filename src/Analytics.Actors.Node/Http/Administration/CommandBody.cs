using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Contract;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>Parses the JSON body of an administrative command, including its target and its author.</summary>
internal static class CommandBody
{
    private const int MaxLength = 200;

    /// <summary>Reads the body of a route. A field whose value is null counts as absent.</summary>
    public static async Task<TBody> ReadAsync<TBody, T>(HttpRequest request, PostRoute<TBody, T> route)
        where TBody : ApiRequest
    {
        var form = $"The request body must be a JSON object such as {ApiJson.Write(route.Example!)}";
        var fields = ApiJson.Options.GetTypeInfo(typeof(TBody)).Properties;
        try
        {
            var options = new JsonDocumentOptions { AllowDuplicateProperties = false };
            if (await JsonNode.ParseAsync(request.Body, null, options, request.HttpContext.RequestAborted) is not JsonObject body) throw Refused(form);
            foreach (var (name, _) in body.Where(field => field.Value is null).ToList()) body.Remove(name);
            if (fields.FirstOrDefault(field => field.AssociatedParameter is { HasDefaultValue: false } && !body.ContainsKey(field.Name)) is { } missing)
                throw Refused($"{missing.Name}: is required, and must be {KindOf(missing.PropertyType)}. {form}");
            return body.Deserialize<TBody>(ApiJson.Options)!;
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException)
        {
            var name = (wrong as JsonException)?.Path?.Split('.', '[').ElementAtOrDefault(1);
            throw Refused(fields.FirstOrDefault(field => field.Name == name) is { } invalid
                ? $"{name}: must be {KindOf(invalid.PropertyType)}. {form}" : $"{form}: {wrong.Message}");
        }
    }

    /// <summary>Checks a single-line free-text field.</summary>
    /// <param name="otherwise">The value to use if the field is missing or empty.</param>
    public static string Text(string? given, string field, string otherwise = "")
    {
        var text = given is { Length: > 0 } ? given : otherwise;
        return IsLine(text) ? text : throw Refused($"{field}: must be a single line of at most {MaxLength} characters");
    }

    /// <summary>Returns the author of a command in which <c>by</c> is optional, including the authenticated name.</summary>
    public static string AuthorOrSomebody(HttpRequest request, string? by) => Caller.Of(request.HttpContext).Sign(Text(by, "by", "somebody"));

    public static (string By, string Comment) AuthorOf(HttpRequest request, string? by, string? comment) =>
        (AuthorOrSomebody(request, by), Text(comment, "comment"));

    /// <summary>Returns the author of a command that requires one, including the authenticated name.</summary>
    public static string Author(HttpRequest request, string by)
    {
        var caller = Caller.Of(request.HttpContext);
        var isValid = by.Length > 0 && IsLine(by, caller.MaxByLength);
        return isValid ? caller.Sign(by) : throw Refused($"by: must be a single line of 1 to {MaxLength} characters");
    }

    public static string NotEmpty(string text, string field) => text.Length > 0 ? text : throw Refused($"{field}: must not be empty");

    public static RequestRefusedException Refused(string message) => new(StatusCodes.Status400BadRequest, message);

    private static string KindOf(Type type) => (Nullable.GetUnderlyingType(type) ?? type) switch
    {
        var value when value == typeof(string) => "a string",
        var value when value == typeof(bool) => "true or false",
        var value when value == typeof(int) || value == typeof(long) => "a whole number",
        var value when value == typeof(IReadOnlyList<string>) => "a list of strings",
        var value when value == typeof(PartitionChoice) => "a number or \"all\"",
        _ => "a value as in this example",
    };

    private static bool IsLine(string text, int most = MaxLength) => text.Length <= most && !text.Any(char.IsControl);
}
