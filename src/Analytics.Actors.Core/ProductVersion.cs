using System.Reflection;

namespace Analytics.Actors.Core;

/// <summary>The version of the product, which Directory.Build.props defines.</summary>
internal static class ProductVersion
{
    public static readonly string Text =
        typeof(ProductVersion).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;
}
