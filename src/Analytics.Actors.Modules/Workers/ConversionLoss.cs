using System.Text;
using Analytics.Actors.Modules.Workers.Output;

namespace Analytics.Actors.Modules.Workers;

/// <summary>Information that the results or states of a module lose as JSON. For Python, see analytics_actors/losses.py.</summary>
/// <param name="Id">Equal for the findings of all processes and versions that have the same cause.</param>
internal sealed record ConversionLoss(string Id, string Text)
{
    // The Python test kit recognizes the warnings by this text.
    private const string Prefix = "Lossy conversion in module ";

    /// <summary>Returns a receiver of warnings that passes on only those about lossy conversions.</summary>
    public static Action<string> Only(Action<string> warn) => text =>
    {
        if (text.StartsWith(Prefix, StringComparison.Ordinal)) warn(text);
    };

    public static byte[] PayloadOf(string place, string description) => Encoding.UTF8.GetBytes($"value\n{place.ReplaceLineEndings(" ")}\n{description}");

    /// <param name="payload">Three lines: the kind, the place and the description.</param>
    public static ConversionLoss Parse(string module, byte[] payload)
    {
        var lines = SettingSecrets.Mask(Encoding.UTF8.GetString(payload)).Split('\n', 3);
        return new ConversionLoss(string.Join(' ', [module, .. lines[..^1]]), $"{Prefix}{module}: {lines[^1]}.");
    }
}
