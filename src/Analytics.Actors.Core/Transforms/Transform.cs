using System.Globalization;
using System.Text.RegularExpressions;
using DevLab.JmesPath;
using DevLab.JmesPath.Expressions;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Transforms;

/// <summary>
/// A parsed JMESPath expression with limits. It is not thread-safe, because the library keeps variable scopes in the parsed tree.
/// </summary>
internal sealed partial class Transform
{
    public const int LengthMax = 8192;

    /// <summary>The size limit of a record value.</summary>
    public const int ValueBytesMax = 4 * 1024 * 1024;

    /// <summary>The size limit of a result, and of a value that was decompressed or decoded but may still have an envelope.</summary>
    public const int ExpandedBytesMax = 16 * 1024 * 1024;

    // A cause can quote a value of any size, and must leave room for the expression in a dead letter.
    private const int CauseLengthMax = 300;

    private readonly string source;
    private readonly WorkBudget budget;
    private JmesPathExpression? expression;

    // All threads share the library's tokens for null, true and false. A container modifies a token that has no parent, but copies any
    // other token.
    static Transform() => _ = new JArray(JmesPathArgument.Null.Token, JmesPathArgument.True.Token, JmesPathArgument.False.Token);

    /// <exception cref="TransformException">The expression is invalid. The message names the position.</exception>
    public Transform(string text, MemoryBudget? memory = null)
    {
        source = text;
        budget = new WorkBudget(memory ?? new MemoryBudget());
        try
        {
            // The first parse reports syntax errors at their positions in the original text.
            Parse(spellsOperators: false);
            expression = Compile();
        }
        catch (Exception cause) when (cause is not (TransformException or OutOfMemoryException))
        {
            throw new TransformException(DescribeSyntaxError(text, cause.Message), cause);
        }
    }

    /// <summary>Checks an expression that is evaluated on the document of a record.</summary>
    /// <exception cref="TransformException">The expression is invalid, or reads a field that the document never has.</exception>
    public static void Check(string text)
    {
        var fields = ExpressionTree.FieldsOf(new Transform(text).Parse(spellsOperators: false));
        var index = fields.FindIndex(field => field is { IsOfRoot: true, Name: not ("key" or "headers" or "timestamp" or "value" or "attributes") });
        if (index < 0) return;

        var name = fields[index].Name;
        var place = Token().Matches(text)
            .Where(token => token.Value.Trim('"') == name && text.AsSpan(token.Index + token.Length).TrimStart() is not [':' or '(', ..])
            .ElementAtOrDefault(fields.Take(index).Count(field => field.Name == name));
        var advice = name is "true" or "false" or "null" ? $"Write a literal in backticks, as `{name}`"
            : $"Write a string in single quotes, as '{name}', and a field of the value as value.{place?.Value ?? name}";
        throw new TransformException(
            $"error at position {(place?.Index ?? 0) + 1}: a record has no field \"{name}\", only key, headers, timestamp, value and attributes. {advice}");
    }

    /// <param name="recordBytes">The size of the record, which determines the work limit.</param>
    /// <param name="heldBytes">The memory that the record already takes, including <paramref name="input"/>.</param>
    /// <exception cref="TransformException">The evaluation has failed or has exceeded a limit.</exception>
    public JToken Evaluate(JToken input, int recordBytes, long heldBytes = 0)
    {
        budget.Reset(recordBytes);
        budget.Memory.Reset(heldBytes);
        try
        {
            return (expression ??= Compile()).Transform(input).AsJToken();
        }
        // The library throws plain Exception for all errors.
        catch (Exception cause) when (cause is not (TransformException or OutOfMemoryException))
        {
            var message = WithoutPrefix(cause.GetBaseException().Message);
            throw new TransformException(message.Length <= CauseLengthMax ? message : $"{message[..CauseLengthMax]} [...]", cause);
        }
        finally
        {
            // The parsed tree and its functions keep references to the last values that they have seen.
            if (budget.Memory.UsedBytes > MemoryBudget.StepBytes) expression = null;
        }
    }

    private JmesPathExpression Compile() => MeteredExpression.Wrap(Parse(spellsOperators: true), budget);

    private JmesPathExpression Parse(bool spellsOperators)
    {
        var library = new JmesPath();
        TransformFunctions.Register(library.FunctionRepository, budget);
        return library.Parse(ForLibrary(source, spellsOperators));
    }

    // The library gives "*" the precedence of a wildcard even where it multiplies, so "a * value.b" would mean "(a * value).b". The
    // multiplication sign avoids that, and keeps all positions. The library also converts a time in a JSON literal to another format.
    private static string ForLibrary(string text, bool spellsOperators)
    {
        var followsOperand = false;
        return Token().Replace(text, match =>
        {
            var token = match.Value;
            if (token[0] == '`' && QuotedTime().IsMatch(token))
                throw new TransformException(
                    $"error at position {match.Index + 1}: write a time in single quotes, such as '2025-11-04T00:00:00Z'");
            var multiplies = token is "*" or "\u00D7" && followsOperand;
            var negates = token == "-" && !followsOperand && text.AsSpan(match.Index + 1) is not [>= '0' and <= '9', ..];
            var isKeyword = token == "in" && followsOperand;
            followsOperand = !multiplies && !isKeyword
                && (char.IsAsciiLetterOrDigit(token[0]) || "_`'\")]}@$*".Contains(token[0], StringComparison.Ordinal));
            if (multiplies) return spellsOperators ? Product.Spell("*") : "\u00D7";
            return spellsOperators && (negates || token is "//" or "%") ? Product.Spell(token) : token;
        });
    }

    private static string DescribeSyntaxError(string text, string message)
    {
        if (SyntaxError().Match(message) is { Success: true } syntax)
        {
            var line = Number(syntax.Groups[1]);
            var column = Number(syntax.Groups[2]);
            var near = syntax.Groups[3].Value;
            if (near.Length == 0) return $"the expression ends unexpectedly at position {text.Length + 1}";
            var index = text.Split('\n').Take(line - 1).Sum(before => before.Length + 1) + column;
            // The library's grammar has no longer list of bindings.
            var advice = FurtherBinding().IsMatch(text.AsSpan(Math.Min(index, text.Length)))
                ? ": a let has at most two bindings. Replace this comma with \"in let\""
                : "";
            return $"syntax error at position {index + 1}, near '{near}'{advice}";
        }

        // For other errors, the library reports no position, so locate the function, variable or slice that the message names, or else the
        // first literal.
        var function = FunctionName().Match(message).Groups[1].Value;
        var variable = VariableName().Match(message).Groups[1].Value;
        var place = Regex.Match(text, function.Length > 0 ? $@"\b{function}\s*\(" : variable.Length > 0 ? $@"\${variable}\b"
            : message.Contains("slice", StringComparison.Ordinal) ? @"(?<=:[^:\[]*:\s*)-?0+\s*\]" : "[`'\"]");
        return $"error at position {place.Index + 1}: {WithoutPrefix(message)}";

        static int Number(Group digits) => int.Parse(digits.ValueSpan, CultureInfo.InvariantCulture);
    }

    private static string WithoutPrefix(string message) => message.Replace("Error: ", "", StringComparison.Ordinal).TrimEnd('.');

    [GeneratedRegex(@"^Error\((\d+), (\d+)\): syntax, near '(.*)'\.$", RegexOptions.Singleline)]
    private static partial Regex SyntaxError();

    [GeneratedRegex(@"^,\s*\$\w+\s*=(?!=)")]
    private static partial Regex FurtherBinding();

    [GeneratedRegex(@"(?:function named|the function) (\w+)")]
    private static partial Regex FunctionName();

    [GeneratedRegex("""`(?:\\.|[^`\\])*`|'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|\$?\w+|//|\S""", RegexOptions.Singleline)]
    private static partial Regex Token();

    [GeneratedRegex(@"""\d{4}-\d\d-\d\dT\d")]
    private static partial Regex QuotedTime();

    [GeneratedRegex(@"the variable \$(\w+)")]
    private static partial Regex VariableName();
}
