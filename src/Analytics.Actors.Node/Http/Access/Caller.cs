using Analytics.Actors.Node.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Access;

/// <summary>
/// Endpoint metadata that states the required access level, or null if none is required. An endpoint without this metadata requires administrative
/// access.
/// </summary>
internal sealed record RequiredRight(Right? Right);

/// <summary>Endpoint metadata of a route that every user of the machine may request while no credentials are configured.</summary>
internal sealed record OpenToLocalUsers;

/// <summary>The identity of an API caller.</summary>
/// <param name="Name">The name of the token or certificate, for the audit log. Empty for a local caller when authentication is off.</param>
/// <param name="Right">The access level, or null if the caller is authenticated but has no rights.</param>
/// <param name="IsPeer">Whether the caller is another node that forwards a user's request.</param>
internal sealed record Caller(string Name, Right? Right, bool IsPeer)
{
    /// <summary>The maximum length of an authenticated name. It is the OpenID Connect limit for a token's subject.</summary>
    public const int MaxNameLength = 255;

    private const int MaxTextLength = 200;

    public static readonly Caller Anonymous = new("", Configuration.Right.Deploy, false);

    /// <summary>Returns the caller of a request. The caller is anonymous until the access gate has run.</summary>
    public static Caller Of(HttpContext context) => context.Features.Get<Caller>() ?? Anonymous;

    /// <summary>The maximum length of the name that the caller supplies. A name forwarded by a peer also includes the authenticated name.</summary>
    public int MaxByLength => IsPeer ? MaxTextLength + MaxNameLength + " ()".Length : MaxTextLength;

    /// <summary>Combines the name that the caller supplies with the authenticated name. A peer has already done this.</summary>
    public string Sign(string by) => Name.Length == 0 || IsPeer ? by : by.Length == 0 ? Name : $"{by} ({Name})";
}

/// <summary>Extension methods that declare the access level that a route requires.</summary>
internal static class RightExtensions
{
    public static TBuilder Needs<TBuilder>(this TBuilder route, Right right)
        where TBuilder : IEndpointConventionBuilder => route.WithMetadata(new RequiredRight(right));

    /// <summary>Requires the right to read. Without credentials, a monitoring agent that runs as another user has it too.</summary>
    public static TBuilder ForMonitoring<TBuilder>(this TBuilder route)
        where TBuilder : IEndpointConventionBuilder => route.Needs(Right.Read).WithMetadata(new OpenToLocalUsers());

    /// <summary>Allows anyone who can reach the port. The route must reveal only a status or content that is in the repository anyway.</summary>
    public static TBuilder AllowAnyone<TBuilder>(this TBuilder route)
        where TBuilder : IEndpointConventionBuilder => route.WithMetadata(new RequiredRight((Right?)null));
}
