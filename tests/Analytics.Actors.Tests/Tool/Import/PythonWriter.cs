using System.Text;

namespace Analytics.Actors.Tests.Tool.Import;

/// <summary>Generates realistic Python settings files, deterministically from a seed. Some of the files fail when Python runs them.</summary>
internal sealed class PythonWriter(int seed)
{
    private readonly Random random = new(seed);
    private readonly List<string> texts = ["T"], numbers = ["N"], lists = ["L"], dicts = ["D"];

    public string Write()
    {
        var text = new StringBuilder("import os\nT = 'k1:9092'\nN = 7\nL = ['a', 'b']\nD = {'a': 1, 'b': {'c': 'x'}}\n");
        for (var count = random.Next(2, 9); count > 0; count--) text.Append(Statement(0));
        return text.ToString();
    }

    private string Statement(int depth)
    {
        var indent = new string(' ', depth * 4);
        return random.Next(depth > 2 ? 13 : 18) switch
        {
            0 or 1 => $"{indent}{New(texts, "T")} = {Text(2)}\n",
            2 or 3 => $"{indent}{New(numbers, "N")} = {Number(2)}\n",
            4 or 5 => $"{indent}{New(dicts, "D")} = {Dict(2)}\n",
            6 => $"{indent}{New(lists, "L")} = {List(2)}\n",
            7 => $"{indent}{Any(dicts)}['{Key()}'] = {Value(1)}\n",
            8 => $"{indent}{Any(dicts)}.{One($"update({Dict(1)})", $"update(a={Value(1)})", $"setdefault('{Key()}', {Value(1)})", $"pop('{Key()}', None)")}\n",
            9 => $"{indent}{Any(lists)} += {List(1)}\n",
            10 => $"{indent}{Any(lists)}.append({Value(1)})\n",
            11 => $"{indent}{Any(numbers)} {One("+=", "-=", "*=")} {Number(1)}\n",
            12 => $"{indent}{Any(texts)}, {Any(numbers)} = {Text(1)}, {Number(1)}  # both\n",
            13 => $"{indent}if {Condition()}:\n{Statement(depth + 1)}{indent}else:\n{Statement(depth + 1)}",
            14 => $"{indent}for {One("i", "T", "N")} in ('x', 'y'):\n{Statement(depth + 1)}",
            15 => $"{indent}def f{random.Next(9)}(x, T=1):\n{indent}    global "
                + $"N\n{Statement(depth + 1)}{(random.Next(2) == 0 ? $"{indent}f1({Any(dicts)})\n" : "")}",
            16 => $"{indent}try:\n{Statement(depth + 1)}{indent}except KeyError:\n{Statement(depth + 1)}",
            _ => $"{indent}class C{random.Next(3)}:\n{Statement(depth + 1)}{Statement(depth + 1)}",
        };
    }

    private string Value(int depth) =>
        random.Next(5) switch { 0 => Number(depth), 1 => List(depth), 2 => Dict(depth), 3 => One("True", "None", "False"), _ => Text(depth) };

    private string Text(int depth) => random.Next(depth > 0 ? 17 : 4) switch
    {
        0 => "'a:1,b:2'",
        1 => "\"it's\"",
        2 or 3 => Any(texts),
        4 => $"{Text(depth - 1)} + {Text(depth - 1)}",
        5 => $"f'{{{Any(texts)}}}-{{{Any(numbers)}}}'",
        6 => $"'%s/%s' % ({Text(depth - 1)}, {Number(depth - 1)})",
        7 => $"'{{}}{{x}}'.format({Text(depth - 1)}, x={Number(depth - 1)})",
        8 => $"os.getenv('X{random.Next(3)}', {Text(depth - 1)})",
        9 => $"(os.environ.get('X') or {Text(depth - 1)})",
        10 => $"','.join({List(depth - 1)})",
        11 => $"({Text(depth - 1)} if {Condition()} else {Text(depth - 1)})",
        12 => $"({Text(depth - 1)}).{One("strip()", "upper()", "lower()", "replace('a', 'bb')", "strip('a')", "split(',')[0]")}",
        13 => $"str({Value(depth - 1)})",
        14 => $"({Text(depth - 1)})[{random.Next(-2, 3)}:]",
        15 => $"{Any(dicts)}.get('{Key()}', 'none')",
        _ => $"{Any(dicts)}['{Key()}']",
    };

    private string Number(int depth) => random.Next(depth > 0 ? 10 : 3) switch
    {
        0 => $"{random.Next(100)}",
        1 => Any(numbers),
        2 => One("1.5", "1_000", "0x1F", "2e2"),
        3 or 4 => $"{Number(depth - 1)} {One("+", "-", "*", "//", "%", "/", "|", "<<")} {random.Next(5)}",
        5 => $"-({Number(depth - 1)})",
        6 => $"int({One("'12'", "' 5 '", Number(depth - 1), "'x'")})",
        7 => $"len({One(List(depth - 1), Text(depth - 1), Dict(depth - 1))})",
        8 => $"({Number(depth - 1)}) ** {random.Next(3)}",
        _ => $"int(os.getenv('N', {One("5", "'6'")}))",
    };

    private string List(int depth) => random.Next(depth > 0 ? 10 : 2) switch
    {
        0 => "['x', 'y']",
        1 => Any(lists),
        2 => $"[{Value(depth - 1)}, {Value(depth - 1)}]",
        3 => $"({Text(depth - 1)}).split(',')",
        4 => $"{List(depth - 1)} + {List(depth - 1)}",
        5 => $"[{One("i", "str(i)", "(i, N)")} for i in {List(depth - 1)}{One("", " if i", " if i != 'a'")}]",
        6 => $"list({One(List(depth - 1), Dict(depth - 1))})",
        7 => $"[*{List(depth - 1)}, {Value(depth - 1)}]",
        8 => $"list(({Dict(depth - 1)}).{One("keys", "values", "items")}())",
        _ => $"({List(depth - 1)})[:{random.Next(3)}]",
    };

    private string Dict(int depth) => random.Next(depth > 0 ? 9 : 2) switch
    {
        0 => "{'a': 'x'}",
        1 => Any(dicts),
        2 or 3 => $"{{'{Key()}': {Value(depth - 1)}, '{Key()}': {Value(depth - 1)}}}",
        4 => $"{{**{Dict(depth - 1)}, '{Key()}': {Value(depth - 1)}}}",
        5 => $"dict({Dict(depth - 1)}, {Key()}={Value(depth - 1)})",
        6 => $"({Dict(depth - 1)} | {Dict(depth - 1)})",
        7 => $"({Dict(depth - 1)}).copy()",
        _ => $"{{k: {One("v", "[v]", "k")} for k, v in ({Dict(depth - 1)}).items()}}",
    };

    private string Condition() => One(
        $"{Number(0)} {One("<", ">=", "==", "!=")} {Number(0)}", $"{Text(0)} == {Text(0)}", $"'{Key()}' in {Any(dicts)}", $"not {Any(lists)}",
        "os.getenv('X') is None", "os.getenv('DEBUG')", $"{Any(numbers)} and {Any(texts)}");

    private string New(List<string> kind, string prefix)
    {
        var name = $"{prefix}{random.Next(4)}";
        if (!kind.Contains(name)) kind.Add(name);
        return name;
    }

    private string Key() => One("a", "b", "c", "d");

    private string Any(List<string> names) => names[random.Next(names.Count)];

    private string One(params string[] of) => of[random.Next(of.Length)];
}
