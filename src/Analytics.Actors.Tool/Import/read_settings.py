"""Works out what a Python file sets, for `analytics config import`. It runs nothing of it.

Standard input is the file; an argument names its encoding, else the file does. Standard output is JSON: names, and the numbers of
their values, since names may share a dict. What is not certain is unknown, and says why. What may run or not (conditions, loops,
functions) changes no value: those that it would change tell it. For Python 3.8 and later.
"""
import ast
import builtins
import copy
import io
import json
import math
import operator
import posixpath
import sys
import tokenize

STEPS_MOST = 1_000_000
LENGTH_MOST = 1_000_000
MEMORY_MOST = 1 << 30
REMARKS_MOST = 8  # Who wants to know more looks at the lines that are named.
UNDECIDED = "in a conditional block or loop that the import cannot evaluate"

OPERATORS = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.Div: operator.truediv, ast.FloorDiv: operator.floordiv,
    ast.Mod: operator.mod, ast.Pow: operator.pow, ast.LShift: operator.lshift, ast.RShift: operator.rshift, ast.BitAnd: operator.and_,
    ast.BitXor: operator.xor, ast.BitOr: lambda one, other: dict.fromkeys([*one, *other]) if isinstance(one, list) else one | other,
    ast.UAdd: operator.pos, ast.USub: operator.neg, ast.Invert: operator.invert, ast.Not: operator.not_,
    ast.Eq: operator.eq, ast.NotEq: operator.ne, ast.Is: operator.eq, ast.IsNot: operator.ne, ast.Lt: operator.lt, ast.LtE: operator.le,
    ast.Gt: operator.gt, ast.GtE: operator.ge, ast.In: lambda part, all: part in all, ast.NotIn: lambda part, all: part not in all,
}
# Sets are lists in the order of the file.
FUNCTIONS = {
    "str": str, "int": int, "float": float, "bool": bool, "abs": abs, "min": min, "max": max, "len": len, "os.path.join": posixpath.join,
    "list": list, "tuple": tuple, "sorted": sorted, "set": lambda of=(): list(dict.fromkeys(of)), "frozenset": lambda of=(): list(dict.fromkeys(of)),
}
VARIABLES = ("os.getenv", "os.environ.get", "os.environ.setdefault", "os.environ.pop", "decouple.config")
READING = ("get", "copy", "keys", "values", "items", "index", "count")
HARMLESS = ("json.", "logging.", "logger.", "log.", "pprint.", "yaml.", "os.")  # They only look at what they are given.


class TooMuch(Exception):
    """The file asks for more work than any settings need."""


class Unknown(Exception):
    """Something has no certain value, for a reason in words or for remarks."""


class Told:
    """A value that knows where it is from: remarks of line, kind, subject and default."""
    remarks = ()
    others = ()  # Dicts and lists that its name may stand for as well.

    def by(self, *remarks):
        """The same with more remarks. A dict or list stays the one that all its names have."""
        told = self if isinstance(self, (Dict, List)) else copy.copy(self)
        told.remarks = tuple(dict.fromkeys((*self.remarks, *remarks)))[:REMARKS_MOST]
        return told


class Leaf(Told):
    """A text, number, True, False or None, which acts like it; or Unknown. What is outside the file has a path."""

    def __init__(self, value, *remarks, path=None):
        self.value, self.remarks, self.path = value, remarks, path

    def __eq__(self, other):
        return plain(self, True) == plain(other, True)

    def __lt__(self, other):
        return plain(self) < plain(other)

    def __hash__(self):
        return hash(plain(self))

    def __int__(self):
        return int(plain(self))

    def __str__(self):
        return str(plain(self))

    def __repr__(self):
        return repr(plain(self))


class Many(Told):
    """Dicts, lists and tuples are Python's own, and hold such values."""
    __hash__ = None

    def __eq__(self, other):
        return isinstance(other, Many) and self.__repr__()

    def __ne__(self, other):
        return not self == other

    def __repr__(self):
        raise Unknown("compares or formats a list or dict, which the import cannot evaluate")


class Dict(Many, dict):
    pass


class Scope(Dict):
    """The names of the module, a class, a function or a comprehension."""
    globals = frozenset()


class List(Many, list):
    pass


class Tuple(Many, tuple):
    pass


def is_doubtful(value):
    return isinstance(value, Leaf) and value.value is Unknown and any(remark[1] == "Condition" for remark in value.remarks)


def told(value):
    """What is to be told of everything that is made of it."""
    parts = [part for part in value.values() if is_doubtful(part)] if isinstance(value, Dict) else value if isinstance(value, (List, Tuple)) else ()
    return [*value.remarks, *(remark for part in parts for remark in part.remarks)]


def plain(value, may_be_unset=False):
    """What Python works with. A variable without a default is None only for who asks whether it is set."""
    if isinstance(value, Dict):
        return {key: member for key, member in value.items() if not is_doubtful(member)}
    if not isinstance(value, Leaf):
        return value
    if value.value is Unknown or value.value is None and not may_be_unset and any(remark[1] == "Environment" for remark in value.remarks):
        raise Unknown(*value.remarks)
    return value.value


def shown(value):
    if isinstance(value, (List, Tuple)):
        return ",".join(shown(item) or "" for item in value) if all(isinstance(item, Leaf) for item in value) else "..."
    return "..." if isinstance(value, Dict) or value.value is Unknown else None if value.value is None else str(value.value)


class Reader:
    """A method with the name of a node of `ast` works it out: statements change names, expressions return a value."""

    def __init__(self):
        self.scopes, self.classes, self.used, self.notes = [Scope()], {}, set(), []
        self.doubt, self.line, self.steps = None, 1, STEPS_MOST

    def spend(self, steps=1):
        self.steps -= steps
        if self.steps < 0:
            raise TooMuch

    def remark(self, why, kind="NotKnown", default=None, line=None):
        return line or self.line, kind, why, default

    # Statements

    def run(self, body, doubt):
        """`doubt` says why the statements may run or not; None: they run."""
        outer, self.doubt = self.doubt, doubt
        for statement in body:
            self.line = statement.lineno
            try:
                getattr(self, type(statement).__name__, lambda _: None)(statement)
            except RecursionError:
                self.notes.append((self.line, "the statement is nested too deeply to evaluate"))
                self.lose(statement, "cannot be evaluated")
        self.doubt = outer

    def lose(self, node, why):
        """What is named there has no known value."""
        for part in ast.walk(node):
            is_set = isinstance(part, ast.Name) and isinstance(part.ctx, ast.Store)
            name = part.id if is_set else getattr(part, "name", None) or getattr(part, "rest", None)
            if isinstance(name, str):
                self.scopes[0 if name in self.scopes[-1].globals else -1][name] = Leaf(Unknown, self.remark(why))

    def block(self, node):
        """What it decides or sets by itself is not known; each field of its own that holds statements may run or not."""
        is_main = isinstance(node, ast.If) and any(getattr(part, "id", None) == "__name__" for part in ast.walk(node.test))
        for field, part in ast.iter_fields(node):
            parts = part if isinstance(part, list) else [part]
            if field in ("handlers", "cases"):
                for inner in parts:
                    self.block(inner)
            elif field in ("body", "orelse", "finalbody"):
                runs = field == "finalbody" or isinstance(node, (ast.With, ast.AsyncWith))
                self.run([] if is_main and field == "body" else parts, self.doubt if runs else UNDECIDED)
            elif field == "name" and part:
                self.scopes[-1][part] = Leaf(Unknown, self.remark("is set by a block statement"))
            else:
                for inner in parts:
                    if isinstance(inner, ast.AST):
                        self.lose(inner, "is set by a loop or block that the import does not run")

    If = For = AsyncFor = While = Try = TryStar = With = AsyncWith = Match = block

    def FunctionDef(self, node):
        self.set(node.name, self.outside(node.name))
        given = [part.arg for part in ast.walk(node.args) if isinstance(part, ast.arg)]
        self.scopes.append(Scope({name: Leaf(Unknown, self.remark("depends on a function parameter")) for name in given}))
        self.run(node.body, f"by {node.name}()")
        self.scopes.pop()

    AsyncFunctionDef = FunctionDef

    def ClassDef(self, node):
        parents = [self.work_out(base) for base in reversed(node.bases)]
        members = Scope(pair for parent in parents if isinstance(parent, Scope) for pair in parent.items())
        self.scopes.append(members)
        self.run(node.body, self.doubt)
        self.scopes.pop()
        self.scopes[-1][node.name] = self.classes[node.name] = members

    def Global(self, node):
        self.scopes[-1].globals |= set(node.names)

    def Import(self, node):
        for name in node.names:
            first = name.name.split(".")[0]
            self.set(name.asname or first, self.outside(name.name if name.asname else first))

    def ImportFrom(self, node):
        module = "." * node.level + (node.module or "")
        for name in node.names:
            if name.name != "*":
                self.set(name.asname or name.name, self.outside(f"{module}.{name.name}"))
            elif module not in ("os", "typing", "datetime"):
                advice = "Import that file too, or copy its settings into this file"
                self.notes.append((self.line, f"{module} is a separate file and was not read. {advice}"))
                for known, value in self.scopes[-1].items():
                    self.scopes[-1][known] = value.by(self.remark(f"by the wildcard import from {module}", "Condition"))

    def Expr(self, node):
        self.work_out(node.value)

    def Delete(self, node):
        for target in node.targets:
            self.store(target, None)

    def Assign(self, node):
        value = self.work_out(node.value)
        for target in node.targets:
            self.store(target, value)

    def AnnAssign(self, node):
        if node.value:
            self.store(node.target, self.work_out(node.value))

    def AugAssign(self, node):
        old, by = self.work_out(node.target), self.work_out(node.value)
        # Lists and dicts are changed where they are, for all of their names.
        if isinstance(old, (Dict, List)) and isinstance(node.op, (ast.Add, ast.BitOr)):
            self.attempt(node, self.method, old, "update" if isinstance(old, Dict) else "extend", [by], Dict())
        else:
            self.touch(old)
            self.store(node.target, self.attempt(node, self.operate, node.op, old, by))

    # Names and members

    def outside(self, path):
        return Leaf(Unknown, self.remark(f"depends on {path[:100]}, which is defined outside this file"), path=path)

    def set(self, name, value):
        """None deletes it."""
        scope = self.scopes[0 if name in self.scopes[-1].globals else -1]
        hidden = self.attempt(None, self.find, name) if self.doubt and name not in scope else None
        self.change(scope, lambda names: names.pop(name, None) if value is None else names.update({name: value}))
        if isinstance(hidden, (Dict, List)) and name in scope:
            scope[name].others += hidden,

    def touch(self, value):
        """It is changed: so may be everything else that its name may stand for."""
        for other in value.others:
            other.by(self.remark("through another variable that may refer to the same object", "Condition"))

    def change(self, of, work):
        """Lets some work change a dict or list. What may run or not gets a copy, and what it changes there is told."""
        self.touch(of)
        if not self.doubt:
            return work(of)
        self.spend(len(of))
        remark, after = self.remark(self.doubt, "Condition"), type(of)(of)
        result = work(after)
        of.by(*after.remarks, *([] if isinstance(of, Dict) else [remark]))
        for name in {**of, **after} if isinstance(of, Dict) else ():
            value = after.get(name)
            if value is not of.get(name):
                of[name] = of.get(name, Leaf(Unknown)).by(remark)
                of[name].others += (value,) if isinstance(value, (Dict, List)) else ()
        return result

    def store(self, target, value):
        """Gives what an expression names a value; None deletes it."""
        if isinstance(target, ast.Name):
            self.set(target.id, value)
        elif isinstance(target, ast.Starred):
            self.store(target.value, value)
        elif isinstance(target, (ast.Tuple, ast.List)):
            is_known = isinstance(value, (List, Tuple)) and len(value) == len(target.elts) and not any(isinstance(part, ast.Starred) for part in target.elts)
            unknown = value and Leaf(Unknown, *(value.remarks or [self.remark("is unpacked from an unknown value")]))
            for index, part in enumerate(target.elts):
                self.store(part, value[index] if is_known else unknown)
        else:
            of, key = self.work_out(target.value), Leaf(target.attr) if isinstance(target, ast.Attribute) else self.work_out(target.slice)
            self.touch(of)
            if isinstance(of, (Dict, List)):
                try:
                    # A key that may be another one sets another member.
                    place = plain(key) if all(remark[1] == "Environment" for remark in key.remarks) else plain(Leaf(Unknown))
                    self.change(of, lambda members: members.pop(place) if value is None else operator.setitem(members, place, value))
                except (Unknown, LookupError, TypeError):
                    of.by(self.remark(self.doubt, "Condition") if self.doubt else self.remark("has an unknown entry added or removed on this line"))

    def update(self, of, other):
        """Puts members of a dict, or pairs, into a dict."""
        try:
            of.update(other)
            return of.by(*other.remarks)
        except Unknown as unknown:
            why = unknown.args
        except (TypeError, ValueError):
            why = other.remarks
        return of.by(*why or [self.remark("also contains unknown entries")])

    # Expressions

    def work_out(self, node):
        return self.attempt(node, getattr(self, type(node).__name__, self.other), node)

    def attempt(self, node, work, *given):
        """What some work comes to; where it comes to nothing, a value that says why."""
        self.spend()
        try:
            return work(*given)
        except Unknown as unknown:
            why = unknown.args
        except (ArithmeticError, AttributeError, LookupError, MemoryError, TypeError, ValueError) as wrong:
            why = [f"raises {type(wrong).__name__}"]
        line = getattr(node, "lineno", self.line)
        return Leaf(Unknown).by(*[self.remark(part, line=line) if isinstance(part, str) else part for part in why])

    def apply(self, function, *given, **named):
        """What a function of Python's own makes of values."""
        remarks = [remark for value in [*given, *named.values()] for remark in told(value)]
        try:
            return self.made(function(*map(plain, given), **{name: plain(value) for name, value in named.items()}), *remarks)
        except Unknown as unknown:
            raise Unknown(*unknown.args, *remarks) from None

    def made(self, result, *remarks):
        if isinstance(result, Told):
            return result.by(*remarks)
        if hasattr(result, "__iter__") and not isinstance(result, (str, bytes)):
            self.spend(len(result))
            if isinstance(result, dict):
                return Dict(result).by(*remarks)
            items = [item if isinstance(item, Told) else self.made(item, *remarks) for item in result]
            return (Tuple if isinstance(result, tuple) else List)(items).by(*remarks)
        if isinstance(result, str):
            result.encode()  # Half a character is none.
            is_setting = len(result) <= LENGTH_MOST
        else:
            is_setting = result is None or isinstance(result, (int, float)) and math.isfinite(result) and abs(result) < 1 << 63
        if not is_setting:
            raise Unknown("has a type that is not valid for a setting")
        return Leaf(result, *remarks)

    def other(self, node):
        raise Unknown("is a function, and the import does not execute code" if isinstance(node, ast.Lambda) else "is known only at run time")

    def Constant(self, node):
        return self.made(node.value)

    def Name(self, node):
        return self.find(node.id)

    def find(self, name):
        for names in reversed(self.scopes):
            if name in names:
                self.used |= {name} if names is self.scopes[0] else set()
                return names[name]
        if hasattr(builtins, name) or name == "__file__":
            return self.outside(name)
        raise Unknown(f"depends on {name}, which is not defined in this file")

    def NamedExpr(self, node):
        value = self.work_out(node.value)
        self.store(node.target, value)
        return value

    def Attribute(self, node):
        of = self.work_out(node.value)
        if getattr(of, "path", None):
            return self.outside(f"{of.path}.{node.attr}")
        plain(of)
        if isinstance(of, Scope) and node.attr in of:
            return of[node.attr]
        raise Unknown(f"reads the attribute .{node.attr}, which the import cannot resolve")

    def Index(self, node):  # Of Python 3.8.
        return self.work_out(node.value)

    def Subscript(self, node):
        of = self.work_out(node.value)
        if isinstance(node.slice, ast.Slice):
            ends = [self.work_out(end) if end else Leaf(None) for end in (node.slice.lower, node.slice.upper, node.slice.step)]
            return self.apply(lambda of, *ends: of[slice(*ends)], of, *ends)
        key = self.work_out(node.slice)
        if getattr(of, "path", None) == "os.environ":
            raise Unknown(self.remark(plain(key), "Environment", line=node.lineno))
        if not isinstance(of, Many):
            return self.apply(operator.getitem, of, key)
        try:
            return of[plain(key)].by(*of.remarks)
        except LookupError:
            raise Unknown("reads an entry that may not exist", *of.remarks) from None

    def sequence(self, node):
        """Also what a call is given."""
        items, remarks = [], []
        for part in getattr(node, "elts", None) or getattr(node, "args", []):
            value = self.work_out(part.value if isinstance(part, ast.Starred) else part)
            spread = self.attempt(part, self.apply, list, value) if isinstance(part, ast.Starred) else [value]
            items += spread if isinstance(spread, list) else [spread]
            remarks += getattr(spread, "remarks", ())
        items = Tuple(items) if isinstance(node, ast.Tuple) else List(dict.fromkeys(items) if isinstance(node, ast.Set) else items)
        return items.by(*remarks)

    List = Tuple = Set = sequence

    def Dict(self, node):
        made = Dict()
        for key, value in zip(node.keys, node.values):
            value = self.work_out(value)
            self.update(made, value if key is None else List([(self.work_out(key), value)]))
        return made

    def comprehension(self, node):
        made, gone = Dict() if isinstance(node, ast.DictComp) else List(), []
        self.scopes.append(Scope())
        try:
            for _ in self.turns(node.generators, gone):
                if isinstance(node, ast.DictComp):
                    self.update(made, List([(self.work_out(node.key), self.work_out(node.value))]))
                else:
                    made.append(self.work_out(node.elt))
        finally:
            self.scopes.pop()
        return (List(dict.fromkeys(made)) if isinstance(node, ast.SetComp) else made).by(*gone)

    ListComp = SetComp = GeneratorExp = DictComp = comprehension

    def turns(self, loops, gone):
        if not loops:
            yield
            return
        through = self.apply(list, self.work_out(loops[0].iter))
        gone += through.remarks
        for item in through:
            self.store(loops[0].target, item)
            conditions = [self.work_out(condition) for condition in loops[0].ifs]
            gone += [remark for condition in conditions for remark in told(condition)]
            if all(plain(condition, True) for condition in conditions):
                yield from self.turns(loops[1:], gone)

    def BoolOp(self, node):
        value = self.work_out(node.values[0])
        for following in node.values[1:]:
            if bool(plain(value, True)) == isinstance(node.op, ast.Or):
                break
            before, value = told(value), self.work_out(following)
            # What is taken where an environment variable has nothing is its default.
            value = value.by(*[(*remark[:3], remark[3] or shown(value)) if remark[1] == "Environment" else remark for remark in before])
        return value

    def IfExp(self, node):
        test = self.work_out(node.test)
        return self.work_out(node.body if plain(test, True) else node.orelse).by(*told(test))

    def Compare(self, node):
        values = [self.work_out(part) for part in [node.left, *node.comparators]]
        # Whether a variable is there is what its default decides.
        known = [plain(value, True) for value in values]
        result = all(OPERATORS[type(sign)](one, other) for sign, one, other in zip(node.ops, known, known[1:]))
        return Leaf(result).by(*[remark for value in values for remark in told(value)])

    def UnaryOp(self, node):
        value = self.work_out(node.operand)
        return Leaf(not plain(value, True)).by(*told(value)) if isinstance(node.op, ast.Not) else self.apply(OPERATORS[type(node.op)], value)

    def BinOp(self, node):
        return self.operate(node.op, self.work_out(node.left), self.work_out(node.right))

    def operate(self, sign, left, right):
        if isinstance(left, Dict) and isinstance(right, Dict) and isinstance(sign, ast.BitOr):
            return self.update(self.update(Dict(), left), right)
        known = [getattr(value, "value", value) for value in (left, right)]
        size = math.prod(len(value) if hasattr(value, "__len__") else value for value in known if isinstance(value, (str, list, tuple, int)))
        is_huge = isinstance(sign, ast.Mult) and size > LENGTH_MOST and not all(isinstance(value, int) for value in known)
        if is_huge or isinstance(sign, (ast.Pow, ast.LShift)) and isinstance(known[1], int) and known[1] > 64:
            raise Unknown("evaluates to a value that is too large for a setting", *told(left), *told(right))
        return self.apply(OPERATORS[type(sign)], left, right)

    def JoinedStr(self, node):
        return self.apply(lambda *parts: "".join(map(str, parts)), *map(self.work_out, node.values))

    def FormattedValue(self, node):
        write = {-1: lambda value: value, ord("s"): str, ord("r"): repr, ord("a"): ascii}[node.conversion]
        parts = [self.work_out(part) for part in (node.value, node.format_spec) if part]
        return self.apply(lambda value, form="": format(write(value), form), *parts)

    # Calls

    def Call(self, node):
        is_method = isinstance(node.func, ast.Attribute)
        of, given, named = self.work_out(node.func.value if is_method else node.func), self.sequence(node), Dict()
        for part in node.keywords:
            value = self.work_out(part.value)
            self.update(named, value if part.arg is None else Dict({part.arg: value}))
        if is_method and not getattr(of, "path", None):
            return self.method(of, node.func.attr, given, named)
        return self.call(self.outside(f"{of.path}.{node.func.attr}") if is_method else of, given, named, node.lineno)

    def call(self, of, given, named, line):
        path, values = getattr(of, "path", None), [*given, *named.values()]
        first = given[0] if given else List()
        if path in VARIABLES and isinstance(getattr(first, "value", None), str):
            default = given[1] if len(given) > 1 else named.get("default")
            # The environment of whoever imports is none of the node's, and may hold secrets that belong into no file.
            value = (default or Leaf(None)).by(self.remark(first.value, "Environment", default and shown(default), line))
            return self.call(named["cast"], [value], Dict(), line) if "cast" in named else value
        if path in FUNCTIONS:
            return self.apply(FUNCTIONS[path], *given, **named)
        if path in ("dict", "collections.OrderedDict", "types.MappingProxyType"):
            return self.update(self.update(Dict(), first), named)
        if path in ("copy.copy", "copy.deepcopy"):
            return getattr(copy, path[5:])(first)
        name = f"{path}()" if path else "an unknown function"
        if not path or not hasattr(builtins, path) and not path.startswith(HARMLESS):
            for value in values:  # It may set something in a dict that it is given.
                if isinstance(value, (Dict, List)):
                    value.by(self.remark(f"by {name}", "Condition", line=line))
        if not path:
            plain(of)
        raise Unknown(f"is the result of {name}, which the import does not run",
                      *[remark for value in values if isinstance(value, Leaf) for remark in value.remarks])

    def method(self, of, name, given, named):
        if isinstance(of, Leaf):
            self.touch(of)
            function = getattr(type(plain(of)), name)
            return self.apply((lambda text, parts: text.join(map(plain, parts))) if name == "join" else function, of, *given, **named)
        if name in READING:
            if name == "copy":
                return copy.copy(of)
            if name != "get":
                return self.apply(getattr(type(of), name), of, *given)
            if given[0] not in of.keys() and of.remarks:
                raise Unknown(*of.remarks)
            return self.made(of.get(*given), *of.remarks)
        try:
            if isinstance(of, Dict) and name == "update":
                return self.change(of, lambda members: self.update(self.update(members, given[0] if given else Dict()), named)) and Leaf(None)
            if name in ("extend", "update"):
                given = [self.apply(list, *given)]
                of.by(*given[0].remarks)
            return self.made(self.change(of, lambda members: getattr(members, {"add": "append", "update": "extend"}.get(name, name))(*given, **named)))
        except (AttributeError, LookupError, TypeError, ValueError, Unknown):
            of.by(self.remark(self.doubt or f"by .{name}()", "Condition"))
            raise

    def report(self):
        """Values by their numbers, as they may hold each other."""
        numbers, values, report = {}, [], []

        def number(value):
            if id(value) not in numbers:
                numbers[id(value)] = len(values)
                values.append(value)
            return numbers[id(value)]

        def members(of):
            return {str(name): number(value) for name, value in of.items()}

        names = members({name: value for name, value in self.scopes[0].items() if not isinstance(value, Scope)})
        classes = {name: members(value) for name, value in self.classes.items()}
        for value in values:  # It grows meanwhile.
            known = {"members": members(value)} if isinstance(value, Dict) else {"items": [number(item) for item in value]} if isinstance(value, Many) \
                else {} if value.value is Unknown else {"value": value.value}
            report.append({"remarks": value.remarks, **known})
        return {"names": names, "classes": classes, "used": sorted(self.used), "notes": self.notes, "line": self.line, "values": report}


def read(source, encoding=None):
    reader = Reader()
    if sys.version_info < (3, 8):
        return {"problem": "reading the file requires Python 3.8 or later", "line": 1}
    if len(source) > LENGTH_MOST:
        return {"problem": "the file is too large for a settings file", "line": 1}
    try:
        text = source.decode(encoding or tokenize.detect_encoding(io.BytesIO(source).readline)[0])
    except (LookupError, SyntaxError, UnicodeError):
        return {"isUnreadable": True}
    try:
        tree = ast.parse(text)
        sys.setrecursionlimit(5_000)
        reader.run(tree.body, None)
    except SyntaxError as wrong:
        return {"problem": wrong.msg, "line": wrong.lineno or 1}
    except TooMuch:
        reader.notes.append((reader.line, "the evaluation limit was reached, so the rest of the file was not read"))
    except (MemoryError, RecursionError, ValueError):
        return {"problem": "the file is too large or too deeply nested", "line": reader.line}
    return reader.report()


if __name__ == "__main__":
    try:
        import resource
        resource.setrlimit(resource.RLIMIT_AS, (MEMORY_MOST, MEMORY_MOST))
    except (ImportError, OSError, ValueError):
        pass  # This system has no such limit.
    print(json.dumps(read(sys.stdin.buffer.read(), *sys.argv[1:])))
