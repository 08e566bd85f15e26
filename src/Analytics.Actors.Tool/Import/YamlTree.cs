using System.Globalization;
using System.Text.RegularExpressions;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Analytics.Actors.Tool.Import;

/// <summary>
/// Reads a YAML file into the same tree as a Python file. Merge keys (<c>&lt;&lt;</c>) are resolved. A placeholder such as <c>${NAME:default}</c>
/// counts as an environment variable and resolves to its default.
/// </summary>
internal static partial class YamlTree
{
    private const int DepthMax = 64;
    private const int ValuesMax = 1_000_000;

    /// <summary>Reads a YAML document. Throws <see cref="FormatException"/> with the line and the reason if the source is not a single mapping.</summary>
    public static ImportSource Read(string source)
    {
        try
        {
            CheckDepth(source);
            var stream = new YamlStream();
            stream.Load(new StringReader(source));
            if (stream.Documents.Count == 1 && stream.Documents[0].RootNode is YamlMappingNode root)
                return new ImportSource(Mapping(root, new ValueCounter(), 0).Fields, new HashSet<string>(), []);
        }
        catch (YamlException wrong)
        {
            throw new FormatException($"line {wrong.Start.Line}, column {wrong.Start.Column}: {wrong.Message}");
        }

        throw new FormatException("must contain exactly one YAML document whose root is a mapping");
    }

    // The library parses nested nodes recursively, so deep nesting could overflow the stack.
    private static void CheckDepth(string source)
    {
        var parser = new Parser(new StringReader(source));
        var depth = 0;
        while (parser.MoveNext())
        {
            depth += parser.Current!.NestingIncrease;
            if (depth > DepthMax) throw new YamlException(parser.Current.Start, parser.Current.End, "the document is nested too deeply");
        }
    }

    private static SourceValue Value(YamlNode node, ValueCounter work, int depth)
    {
        if (depth > DepthMax || ++work.Values > ValuesMax)
            throw new YamlException(node.Start, node.End, "the document is too large or too deeply nested after its aliases are expanded");
        return node switch
        {
            YamlMappingNode mapping => Mapping(mapping, work, depth),
            YamlSequenceNode sequence => new ListValue([.. sequence.Children.Select(child => Value(child, work, depth + 1))]),
            YamlScalarNode scalar => Scalar(scalar),
            _ => new ScalarValue(null),
        };
    }

    private static MappingValue Mapping(YamlMappingNode node, ValueCounter work, int depth)
    {
        var made = new MappingValue();
        foreach (var (key, value) in node.Children)
        {
            if (key is not YamlScalarNode { Value: "<<", Style: ScalarStyle.Plain }) continue;
            foreach (var merged in value is YamlSequenceNode several ? several.Children.Reverse() : [value])
                if (Value(merged, work, depth + 1) is MappingValue mapping) foreach (var (name, field) in mapping.Fields) made.Fields[name] = field;
        }

        foreach (var (key, value) in node.Children)
            if (key is not YamlScalarNode { Value: "<<", Style: ScalarStyle.Plain })
                made.Fields[(key as YamlScalarNode)?.Value ?? key.ToString()] = Value(value, work, depth + 1);
        return made;
    }

    private static SourceValue Scalar(YamlScalarNode scalar)
    {
        var text = scalar.Value ?? "";
        var line = (int)scalar.Start.Line;
        if (text.Contains("{{", StringComparison.Ordinal)) return UnknownValue.Because(line, "contains a template placeholder");
        if (!text.Contains("${", StringComparison.Ordinal)) return scalar.Style == ScalarStyle.Plain ? Plain(text) : new ScalarValue(text);
        List<Remark> remarks = [];
        var filled = Placeholder().Replace(text, match =>
        {
            remarks.Add(new Remark(line, RemarkKind.Environment, match.Groups[1].Value, match.Groups[2].Success ? match.Groups[2].Value : null));
            return match.Groups[2].Value;
        });
        var isWhole = !filled.Contains("${", StringComparison.Ordinal) && remarks.All(remark => remark.Default is not null);
        if (!isWhole)
            return UnknownValue.For(
                remarks.Where(remark => remark.Default is null)
                    .DefaultIfEmpty(new Remark(line, RemarkKind.NotKnown, "contains a placeholder with unsupported syntax")));
        var known = Plain(filled);
        known.Add(remarks);
        return known;
    }

    private static ScalarValue Plain(string text) => new(text.ToLowerInvariant() switch
    {
        "" or "~" or "null" => null,
        "true" or "yes" or "on" => true,
        "false" or "no" or "off" => false,
        _ when long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var whole) => whole,
        _ when decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) => number,
        _ => text,
    });

    private sealed class ValueCounter
    {
        public int Values { get; set; }
    }

    [GeneratedRegex(@"\$\{([A-Za-z_][A-Za-z0-9_.]*)(?::-?([^{}]*))?\}")]
    private static partial Regex Placeholder();
}
