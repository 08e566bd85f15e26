using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.LogEvents;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Http.Access;

/// <summary>
/// Middleware that audits administrative commands. It writes a log line before a command runs and a cluster event afterwards. Only the node that
/// received the command writes the event. A node to which the command is forwarded writes only the log line.
/// </summary>
/// <param name="report">Buffers an event until it is written to the store.</param>
internal sealed class AuditLog(Action<ClusterEvent> report, string node, ILogger logger)
{
    private const int MaxLineLength = 500;
    private const int MaxFieldLength = 200;

    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        if (AccessGate.RightFor(context.GetEndpoint()) is not >= Right.Steer)
        {
            await next(context).ConfigureAwait(false);
            return;
        }

        var caller = Caller.Of(context);
        var (by, command) = await ReadAsync(context).ConfigureAwait(false);
        var who = caller.Sign(by);
        if (who.Length == 0) who = "an anonymous local user";
        logger.CommandRequested(who, command, caller.IsPeer ? " (forwarded by another node)" : "");
        var status = 0;
        try
        {
            await next(context).ConfigureAwait(false);
            status = context.Response.StatusCode;
        }
        catch (Exception failure)
        {
            status = JsonResponses.Explain(failure).Status;
            throw;
        }
        finally
        {
            if (!caller.IsPeer) report(new ClusterEvent("steered", node, null, null, who, $"{command}: {status}"));
        }
    }

    private static async Task<(string By, string Command)> ReadAsync(HttpContext context)
    {
        // An archive is too large to buffer.
        var text = context.GetEndpoint()?.Metadata.GetMetadata<ApiRoute>()?.FileType is null ? await ReadBodyAsync(context).ConfigureAwait(false) : "";
        var by = "";
        try
        {
            if (JsonNode.Parse(text) is JsonObject body)
            {
                if (body["by"] is JsonValue given && given.TryGetValue(out string? name)) by = name;
                body.Remove("by");
                // A long value is a whole pipeline. The configuration versions describe it better than a truncated text would.
                foreach (var (field, value) in body.ToList())
                {
                    if (value is JsonValue && value.GetValueKind() == JsonValueKind.String && value.GetValue<string>() is { Length: > MaxFieldLength } content)
                        body[field] = $"... ({content.Length} characters)";
                }

                text = body.ToJsonString();
            }
        }
        catch (Exception wrong) when (wrong is JsonException or ArgumentException)
        {
            // The route handler reports the invalid body.
        }

        return (OneLine(by, 200), OneLine($"{context.Request.Method} {context.Request.Path}{context.Request.QueryString} {text}".TrimEnd(), MaxLineLength));
    }

    private static async Task<string> ReadBodyAsync(HttpContext context)
    {
        context.Request.EnableBuffering();
        using var reader = new StreamReader(context.Request.Body, Encoding.UTF8, leaveOpen: true);
        var text = await reader.ReadToEndAsync(context.RequestAborted).ConfigureAwait(false);
        context.Request.Body.Position = 0;
        return text;
    }

    private static string OneLine(string text, int most)
    {
        var line = new StringBuilder();
        foreach (var rune in text.EnumerateRunes())
        {
            if (line.Length >= most) return line.Append("...").ToString();
            line.Append(Rune.IsControl(rune) ? "\u00b7" : rune.ToString());
        }

        return line.ToString();
    }
}
