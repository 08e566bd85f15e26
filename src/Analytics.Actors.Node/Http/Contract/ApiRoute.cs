using System.Globalization;
using Analytics.Actors.Node.Configuration;
using Microsoft.AspNetCore.WebUtilities;

namespace Analytics.Actors.Node.Http.Contract;

/// <summary>The declaration of a route.</summary>
/// <param name="Right">The required right, or null if anyone may call the route.</param>
internal abstract record ApiRoute(HttpMethod Method, string Path, Right? Right, string Summary)
{
    public string? Description { get; init; }

    /// <summary>Describes a response that is a list or a file.</summary>
    public string? Returns { get; init; }

    public IReadOnlyList<ApiParameter> Parameters { get; init; } = [];

    /// <summary>The values of the parameter <c>limit</c>, if the route has it.</summary>
    public ListLimit? Limit { get; init; }

    /// <summary>The content type of a request or a response that is declared as a <see cref="Stream"/>.</summary>
    public string? FileType { get; init; }

    /// <summary>The path with the parameters that a client has added.</summary>
    public string Target { get; init; } = Path;

    /// <summary>True if the response has the status 503 while the node cannot work.</summary>
    public bool IsProbe { get; init; }
}

internal abstract record ApiRoute<TResponse>(HttpMethod Method, string Path, Right? Right, string Summary) : ApiRoute(Method, Path, Right, Summary);

internal sealed record GetRoute<TResponse>(string Path, Right? Right, string Summary) : ApiRoute<TResponse>(HttpMethod.Get, Path, Right, Summary)
{
    /// <summary>Returns the route with the id in its path.</summary>
    public GetRoute<TResponse> For(string id) => this with { Target = Target.Replace("{id}", Uri.EscapeDataString(id), StringComparison.Ordinal) };
}

internal sealed record PostRoute<TBody, TResponse>(string Path, Right? Right, string Summary) : ApiRoute<TResponse>(HttpMethod.Post, Path, Right, Summary)
{
    public TBody? Example { get; init; }
}

/// <summary>The number of items in a list response.</summary>
internal sealed record ListLimit(int Default, int Maximum = ListLimit.Largest)
{
    public const int Largest = 10_000;
}

internal static class RouteQueries
{
    /// <summary>Returns the route with a further parameter in its query. A null value adds nothing.</summary>
    public static TRoute With<TRoute>(this TRoute route, string name, object? value)
        where TRoute : ApiRoute => value is null ? route
        : route with { Target = QueryHelpers.AddQueryString(route.Target, name, Convert.ToString(value, CultureInfo.InvariantCulture)!) };

    /// <summary>Returns the route that covers only the queried node.</summary>
    public static TRoute ForNode<TRoute>(this TRoute route)
        where TRoute : ApiRoute => route.With(ApiParameters.Scope.Name, "node");

    /// <summary>Requests a route, and throws if that fails.</summary>
    /// <param name="node">The address of the node, unless the client has one.</param>
    public static async Task<T> ReadAsync<T>(this HttpClient http, GetRoute<T> route, CancellationToken cancellation, Uri? node = null) =>
        ApiJson.Read<T>(await http.GetStringAsync(new Uri(node ?? http.BaseAddress!, route.Target), cancellation).ConfigureAwait(false));
}
