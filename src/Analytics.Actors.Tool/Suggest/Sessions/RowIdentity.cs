using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Transforms;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>Identifies a session without an id by all columns of its row. A report uses the hash, and a pipeline uses the expression.</summary>
/// <param name="paths">The columns. Their order in a file does not matter, and further columns of another file are ignored.</param>
internal sealed class RowIdentity(IReadOnlyList<string> paths)
{
    /// <summary>The JMESPath expression. It compares cells as text, because a column may be numeric in only one of two files.</summary>
    /// <remarks>The id reaches modules, so it is a digest. A row may be long, and may contain personal data.</remarks>
    public string Expression => $"sha256({Text})[:32]";

    private string Text => string.Join(", ", paths.Select(JmesText.Path)) is { Length: <= Transform.LengthMax / 2 } listed
        ? $"to_string(map(&to_string(@), [{listed}]))"
        : "to_string(@)";

    public UInt128 HashOf(JsonElement row)
    {
        var cells = string.Join('\0', paths.Select(path => FieldProfile.At(row, path) switch
        {
            // 10.5 equals 10.50. An integer keeps its digits, because it may exceed the precision of a double.
            { ValueKind: JsonValueKind.Number } number when !number.TryGetInt64(out _) => number.GetDouble().ToString(CultureInfo.InvariantCulture),
            var other => other?.ToString(),
        }));
        return BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(cells)));
    }
}
