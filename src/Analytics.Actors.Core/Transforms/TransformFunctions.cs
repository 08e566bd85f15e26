using System.Security.Cryptography;
using System.Text;
using DevLab.JmesPath.Functions;
using DevLab.JmesPath.Interop;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Transforms;

/// <summary>
/// Adds <c>pow</c>, <c>from_json</c>, <c>sha256</c> and the time functions, limits the built-in functions whose cost can exceed the size of
/// their arguments, and replaces the incorrect ones.
/// </summary>
internal static class TransformFunctions
{
    // A text search compares this many characters for one unit of work.
    private const int CharactersPerUnit = 16;

    public static void Register(IRegisterFunctions functions, WorkBudget budget)
    {
        Guard(() => new PadLeftFunction(), args => (long)args[1].Token, args => TokenSizes.OfText((long)args[1].Token));
        Guard(() => new PadRightFunction(), args => (long)args[1].Token, args => TokenSizes.OfText((long)args[1].Token));
        Guard(() => new ExactJoinFunction(), SeparatorsLength, args => TokenSizes.OfText(SeparatorsLength(args)));
        // The text exists twice while it is built.
        Guard(() => new ToStringFunction(), _ => 0,
            args => args[0].Token is JContainer value ? 2 * TokenSizes.OfText(TokenSizes.JsonLengthOf(value)) : 0);
        Guard(() => new SplitFunction(),
            args => SearchCost(args) + WorkBudget.UnitsPerValue * Length(args[0]) / Math.Max(1, Length(args[1])), SplitBytes);
        Guard(() => new ContainsFunction(), SearchCost);
        Guard(() => new FindFirstFunction(), SearchCost);
        Guard(() => new FindLastFunction(), SearchCost);
        Guard(() => new TrimFunction(), SearchCost);
        Guard(() => new TrimLeftFunction(), SearchCost);
        Guard(() => new TrimRightFunction(), SearchCost);

        Add("pow", 2, 2, Pow);
        Add("from_json", 1, 1, args => FromJson(args[0].Token, budget));
        Add("sha256", 1, 1, args => Sha256(args[0].Token, budget));
        Add("date_time", 2, 2, TimeFunctions.DateTimeOf);
        Add("next_time", 2, 2, TimeFunctions.NextTime);
        Add("add_seconds", 2, 2, TimeFunctions.AddSeconds);
        Add("to_seconds", 1, 2, TimeFunctions.ToSeconds);
        // The library reads "$" in a replacement as a regular expression does, and merges nested values.
        Add("replace", 3, 4, args => Replace(args, budget));
        Add("merge", 1, int.MaxValue, Merge);
        // The library fails for a repeated name.
        Add("from_items", 1, 1, FromItems);
        // The library quotes an invalid key of any size in its error message.
        Add("group_by", 2, 2, GroupBy);
        // The library converts integers to 32 bits, which fails for times in milliseconds, and cannot find the highest or lowest string.
        Add("abs", 1, 1, args => args[0].Token is JValue { Value: long integer and > long.MinValue } ? Math.Abs(integer) : Abs(args[0]));
        Add("sort", 1, 1, args => new JArray(Sorted("sort", args)));
        Add("sort_by", 2, 2, args => new JArray(Sorted("sort_by", args)));
        Add("min_by", 2, 2, args => Sorted("min_by", args).FirstOrDefault() ?? JValue.CreateNull());
        Add("max_by", 2, 2, args => Sorted("max_by", args).LastOrDefault() ?? JValue.CreateNull());

        void Add(string name, int minCount, int maxCount, Func<JmesPathFunctionArgument[], JToken> body) =>
            functions.Register(name, new Function(name, minCount, maxCount, body));

        // Each call gets a new instance, because the built-in functions keep optional arguments of the previous call in fields.
        void Guard(Func<JmesPathFunction> create, Func<JmesPathFunctionArgument[], long> costOf,
            Func<JmesPathFunctionArgument[], long>? bytesOf = null)
        {
            var original = create();
            Add(original.Name, original.MinArgumentCount, original.MaxArgumentCount ?? original.MinArgumentCount, args =>
            {
                var function = create();
                function.Validate(args);
                budget.Spend(Math.Max(0, costOf(args)));
                budget.Memory.Spend(Math.Max(0, bytesOf?.Invoke(args) ?? 0));
                return function.Execute(args);
            });
        }
    }

    private static JToken Pow(JmesPathFunctionArgument[] args)
    {
        if (args[0].Token.Type == JTokenType.Null || args[1].Token.Type == JTokenType.Null) return JValue.CreateNull();
        if (!IsNumber(args[0].Token) || !IsNumber(args[1].Token)) throw WrongType("pow", "two numbers");
        var result = Math.Pow((double)args[0].Token, (double)args[1].Token);
        return double.IsFinite(result) ? result : throw new TransformException("not-a-number, the result of pow is not a finite number");
    }

    // Any other value is returned unchanged, so that one expression reads both a JSON string and the value that a producer has already
    // parsed.
    private static JToken FromJson(JToken argument, WorkBudget budget)
    {
        if (argument is not JValue { Value: string text }) return argument;
        var json = Encoding.UTF8.GetBytes(text);
        budget.Memory.Spend(TokenSizes.Of(json));
        var value = JsonTokens.Parse(json) ?? throw new TransformException("invalid-value, the argument of from_json is not valid JSON");
        budget.Spend(value);
        return value;
    }

    private static JToken Sha256(JToken argument, WorkBudget budget)
    {
        if (argument.Type == JTokenType.Null) return JValue.CreateNull();
        if (argument is not JValue { Value: string text }) throw WrongType("sha256", "a string");
        budget.Spend(text.Length);
        budget.Memory.Require(Encoding.UTF8.GetByteCount(text));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    private static JToken Abs(JmesPathFunctionArgument number) =>
        IsNumber(number.Token) ? Math.Abs((double)number.Token) : throw WrongType("abs", "a number");

    private static JToken Replace(JmesPathFunctionArgument[] args, WorkBudget budget)
    {
        if (args[0].Token is not JValue { Value: string text } || args[1].Token is not JValue { Value: string { Length: > 0 } old }
            || args[2].Token is not JValue { Value: string replacement }
            || args is [_, _, _, { Token: not JValue { Value: long and >= 0 } }])
        {
            throw WrongType("replace", "a string, a non-empty string to find, its replacement, and optionally a count");
        }

        budget.Spend(SearchCost(args));
        var count = (int)Math.Min(args.Length > 3 ? (long)args[3].Token : long.MaxValue, text.AsSpan().Count(old.AsSpan()));
        budget.Spend((long)count * (WorkBudget.UnitsPerValue + replacement.Length));
        budget.Memory.Spend(count * TokenSizes.OfText(replacement.Length));
        budget.Memory.Require(count * (long)TokenSizes.ProjectionScratchBytes + TokenSizes.OfText(text.Length));
        return string.Join(replacement, text.Split(old, count + 1));
    }

    private static JObject Merge(JmesPathFunctionArgument[] args)
    {
        var merged = new JObject();
        foreach (var argument in args)
        {
            // An absent optional object adds nothing.
            if (argument.Token.Type == JTokenType.Null) continue;
            foreach (var field in (argument.Token as JObject ?? throw WrongType("merge", "objects")).Properties())
                merged[field.Name] = field.Value;
        }

        return merged;
    }

    private static JObject FromItems(JmesPathFunctionArgument[] args)
    {
        const string Expected = "an array of [name, value] pairs";
        var fields = new JObject();
        foreach (var item in args[0].Token as JArray ?? throw WrongType("from_items", Expected))
        {
            if (item is not JArray { Count: 2, First: JValue { Value: string name } } pair) throw WrongType("from_items", Expected);
            fields[name] = pair[1];
        }

        return fields;
    }

    private static JObject GroupBy(JmesPathFunctionArgument[] args)
    {
        if (args[0].Token is not JArray list || list.Any(item => item is not JObject)) throw WrongType("group_by", "an array of objects");
        var groups = new JObject();
        foreach (var item in list)
        {
            var key = args[1].Expression.Transform(item).AsJToken();
            if (key.Type == JTokenType.Null) continue;
            if (key is not JValue { Value: string name }) throw WrongType("group_by", "a string as the key of each element");
            if (groups[name] is JArray group) group.Add(item);
            else groups[name] = new JArray { item };
        }

        return groups;
    }

    private static List<JToken> Sorted(string name, JmesPathFunctionArgument[] args)
    {
        if (args[0].Token is not JArray list) throw WrongType(name, "an array");
        var keyed = list.Select(item => (Item: item, Key: args.Length > 1 ? args[1].Expression.Transform(item).AsJToken() : item)).ToList();
        var sorted = keyed.TrueForAll(entry => entry.Key is JValue { Value: long }) ? keyed.OrderBy(entry => (long)entry.Key)
            : keyed.TrueForAll(entry => IsNumber(entry.Key)) ? keyed.OrderBy(entry => (double)entry.Key)
            : keyed.TrueForAll(entry => entry.Key.Type == JTokenType.String)
            ? keyed.OrderBy(entry => (string?)entry.Key, StringComparer.Ordinal)
            : throw WrongType(name, "only numbers or only strings to compare");
        return [.. sorted.Select(entry => entry.Item)];
    }

    private static bool IsNumber(JToken token) => token.Type is JTokenType.Integer or JTokenType.Float;

    private static long Length(JmesPathFunctionArgument argument) => argument.Token is JValue { Value: string text } ? text.Length : 0;

    private static long SeparatorsLength(JmesPathFunctionArgument[] args) => Length(args[0]) * ((JArray)args[1].Token).Count;

    private static long SplitBytes(JmesPathFunctionArgument[] args)
    {
        var text = (string)args[0].Token!;
        var separator = (string)args[1].Token!;
        var count = separator.Length == 0 ? text.Length : text.AsSpan().Count(separator.AsSpan());
        var pieces = Math.Min(count, args.Length > 2 ? (long)args[2].Token : count) + 1;
        return pieces * (TokenSizes.ScalarBytes + TokenSizes.OfText(0) + TokenSizes.ProjectedBytes);
    }

    private static long SearchCost(JmesPathFunctionArgument[] args) =>
        args.Length < 2 ? 0 : Length(args[0]) * Length(args[1]) / CharactersPerUnit;

    private static TransformException WrongType(string name, string expected) => new($"invalid-type, function {name} expects {expected}");

    // The library's version leaves large arrays in the array pool of each thread.
    private sealed class ExactJoinFunction : JoinFunction
    {
        public override JToken Execute(params JmesPathFunctionArgument[] args) =>
            string.Join((string?)args[0].Token, ((JArray)args[1].Token).Select(item => (string?)item).ToArray());
    }

    private sealed class Function(string name, int minCount, int maxCount, Func<JmesPathFunctionArgument[], JToken> body)
        : JmesPathFunction(name, minCount, maxCount)
    {
        public override void Validate(params JmesPathFunctionArgument[] args)
        {
            if (!Name.EndsWith("_by", StringComparison.Ordinal)) base.Validate(args);
            else if (args[0].IsExpressionType || !args[1].IsExpressionType)
                throw WrongType(Name, "an array and an expression such as &time");
        }

        public override JToken Execute(params JmesPathFunctionArgument[] args) => body(args);
    }
}
