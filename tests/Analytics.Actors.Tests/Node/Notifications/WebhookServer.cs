using System.Net;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Kafka;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Tests.Node.Notifications;

internal sealed record WebhookRequest(string Path, IReadOnlyDictionary<string, string> Headers, string Body)
{
    public JsonNode Json => JsonNode.Parse(Body)!;

    /// <summary>The title in the format <c>json</c>.</summary>
    public string Title => (string)Json["data"]!["title"]!;
}

/// <summary>An HTTP server on loopback that records every request, and responds as the test says.</summary>
internal sealed class WebhookServer : IAsyncDisposable
{
    /// <summary>The part of the URL that no output may contain.</summary>
    public const string Token = "s3cr3t_t0ken";

    private readonly WebApplication application;

    private WebhookServer()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        application = builder.Build();
        application.Run(async context =>
        {
            var respond = Respond;
            using var reader = new StreamReader(context.Request.Body);
            var headers = context.Request.Headers.ToDictionary(
                header => header.Key, header => $"{header.Value}", StringComparer.OrdinalIgnoreCase);
            var request = new WebhookRequest(context.Request.Path, headers, await reader.ReadToEndAsync());
            Received.Add(request);
            if (respond is null) Accepted.Add(request);
            else await respond(context);
        });
    }

    public EventLog<WebhookRequest> Received { get; } = new();
    public EventLog<WebhookRequest> Accepted { get; } = new();

    /// <summary>Null to accept every request.</summary>
    public RequestDelegate? Respond { get; set; }

    public string Url => $"{application.Urls.Single()}/hooks/{Token}";

    public static async Task<WebhookServer> StartAsync()
    {
        var server = new WebhookServer();
        await server.application.StartAsync();
        return server;
    }

    public NotificationOptions Target(NotificationFormat format = NotificationFormat.Json, string name = "ops") =>
        new() { Name = name, Url = new SecretText(Url), Format = format };

    public void Fail(int status, string body = "", params (string Name, string Value)[] headers) => Respond = context =>
    {
        context.Response.StatusCode = status;
        foreach (var (name, value) in headers) context.Response.Headers[name] = value;
        return context.Response.WriteAsync(body);
    };

    public void Hang() => Respond = context => new TaskCompletionSource().Task.WaitAsync(context.RequestAborted);

    public ValueTask DisposeAsync() => application.DisposeAsync();
}
