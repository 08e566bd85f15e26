using System.Reflection;
using System.Text;
using Analytics.Actors.Node.Http.Access;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http;

/// <summary>
/// Serves the dashboard's page, styles and scripts from embedded resources. The files load nothing from other sites and contain no node
/// data. The scripts call the API and prompt for a token if the API requires one.
/// </summary>
internal static class DashboardPage
{
    // Allows only the node's own files and API, and forbids framing.
    private const string Policy =
        "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'self'; "
            + "frame-ancestors 'none'";

    private const string Folder = "Dashboard/";

    /// <summary>The style sheet with the colors of the states, which the report also uses.</summary>
    public static string StateColors => Encoding.UTF8.GetString(Read($"{Folder}states.css"));

    public static void Map(IEndpointRouteBuilder routes)
    {
        foreach (var name in Assembly.GetExecutingAssembly().GetManifestResourceNames()
            .Where(name => name.StartsWith(Folder, StringComparison.Ordinal)))
        {
            var file = name[Folder.Length..];
            var bytes = Read(name);
            routes.MapGet(file == "index.html" ? "/" : $"/{file}", (HttpContext context) =>
            {
                context.Response.Headers.ContentSecurityPolicy = Policy;
                return Results.Bytes(bytes, ContentTypeOf(file));
            }).AllowAnyone();
        }
    }

    private static string ContentTypeOf(string file) => Path.GetExtension(file) switch
    {
        ".html" => "text/html; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        _ => "text/javascript; charset=utf-8",
    };

    private static byte[] Read(string name)
    {
        using var resource = Assembly.GetExecutingAssembly().GetManifestResourceStream(name)!;
        using var bytes = new MemoryStream();
        resource.CopyTo(bytes);
        return bytes.ToArray();
    }
}
