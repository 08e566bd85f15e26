using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>A schema registry for tests on a local port. It can simulate an outage, and it counts requests.</summary>
internal sealed class FakeSchemaRegistry : IAsyncDisposable
{
    private readonly WebApplication server;
    private int requestCount;

    private FakeSchemaRegistry()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        server = builder.Build();
        server.Run(async request =>
        {
            Interlocked.Increment(ref requestCount);
            if (Response(request.Request.Path + request.Request.QueryString) is var (status, body))
            {
                request.Response.StatusCode = status;
                await request.Response.WriteAsync(body as string ?? JsonSerializer.Serialize(body));
                return;
            }

            var isKnown = int.TryParse(Path.GetFileName(request.Request.Path.Value), out var id) && Schemas.ContainsKey(id);
            request.Response.StatusCode = IsUnavailable(id) ? 503 : isKnown ? 200 : 404;
            request.Response.ContentType = "application/vnd.schemaregistry.v1+json";
            await request.Response.WriteAsync(JsonSerializer.Serialize(request.Response.StatusCode switch
            {
                200 => Schemas[id],
                503 => new { error_code = 50301, message = "it rests" },
                _ => new { error_code = 40403, message = "Schema not found" },
            }));
        });
    }

    public ConcurrentDictionary<int, object> Schemas { get; } = [];

    /// <summary>Decides whether the registry is currently unavailable for a schema id.</summary>
    public Func<int, bool> IsUnavailable { get; set; } = _ => false;

    /// <summary>A response of the test's own for a path with its query; null: the usual response.</summary>
    public Func<string, (int Status, object Body)?> Response { get; set; } = _ => null;

    public int RequestCount => Volatile.Read(ref requestCount);

    /// <summary>The client options for this registry. The client retries once before it reports the registry as unavailable.</summary>
    public Dictionary<string, string> Options => new() { ["url"] = server.Urls.Single(), ["max.retries"] = "1" };

    public static async Task<FakeSchemaRegistry> StartAsync()
    {
        var registry = new FakeSchemaRegistry();
        await registry.server.StartAsync();
        return registry;
    }

    /// <summary>Prefixes a value with the schema id, as registry-aware producers do.</summary>
    public static byte[] Prefixed(int schema, ReadOnlySpan<byte> value)
    {
        var bytes = new byte[5 + value.Length];
        System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(1), schema);
        value.CopyTo(bytes.AsSpan(5));
        return bytes;
    }

    public ValueTask DisposeAsync() => server.DisposeAsync();
}
