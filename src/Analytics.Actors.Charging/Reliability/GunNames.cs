using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>A gun is named by its number in its charger's own station, and <c>CHARGER/NUMBER</c> at a site.</summary>
internal static class GunNames
{
    private const char Separator = '/';

    private static readonly FieldLocator Field = new(["gunNo"]);

    public static string AtSite(string charger, string number) => $"{charger}{Separator}{number}";

    public static string NumberOf(string name) => name[(name.LastIndexOf(Separator) + 1)..];

    public static bool IsOwn(string name) => !name.Contains(Separator);

    /// <summary>Returns true if an item of a view names its gun as the charger's own station does.</summary>
    public static bool IsOwn(ReadOnlySpan<byte> item) => !Field.First(item).Of(item).Contains((byte)Separator);

    /// <summary>Returns true for the gun that stands for a charger until a message names a connector.</summary>
    public static bool IsPlaceholder(string name) => NumberOf(name) == ChargerIds.WholeCharger;
}
