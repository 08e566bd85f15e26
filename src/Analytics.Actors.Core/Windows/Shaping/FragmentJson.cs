using System.Text.Encodings.Web;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>
/// Serializes a fragment as one JSON object, for inputs that must outlive the window state that they were captured from. See
/// <see cref="JsonFragment.Parse"/>.
/// </summary>
internal static class FragmentJson
{
    /// <summary>Serializes the fragment's fields, in order, as one UTF-8 JSON object.</summary>
    public static byte[] ToJsonObject(this InputFragment fragment)
    {
        using var json = new PooledBuffer();
        json.Add("{"u8);
        var names = fragment.Names;
        for (var index = 0; index < names.Count; index++)
            fragment.WriteJson(
                names[index], json.Separate(index).AddString(names[index], JavaScriptEncoder.UnsafeRelaxedJsonEscaping).Add(":"u8));
        return json.Add("}"u8).ToArray();
    }

    /// <summary>Returns a copy of the fragment with one more field. The fragment may be null.</summary>
    internal static JsonFragment With(this InputFragment? fragment, string name, ReadOnlyMemory<byte> json) => new(
        [.. fragment?.Names ?? [], name], [.. fragment?.Names.Select(fragment.GetJson) ?? [], json]);

    /// <summary>Nests all fields in one object with the given name. Returns the fragment unchanged if the name is null.</summary>
    internal static InputFragment NestUnder(this InputFragment fragment, string? name) =>
        name is null ? fragment : fragment is JsonFragment ? new JsonFragment([name], [fragment.ToJsonObject()]) : new NestedFragment(name, fragment);
}
