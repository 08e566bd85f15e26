using DevLab.JmesPath.Functions;
using DevLab.JmesPath.Interop;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Transforms;

/// <summary>Adds <c>pow</c>, and guards the built-in functions whose result can be much larger than their arguments.</summary>
internal static class TransformFunctions
{
    public static void Register(IRegisterFunctions functions, WorkBudget budget)
    {
        functions.Register("pow", new Pow());
        Guard(() => new PadLeftFunction(), args => (long)args[1].Token);
        Guard(() => new PadRightFunction(), args => (long)args[1].Token);
        Guard(() => new JoinFunction(), args => Length(args[0]) * ((JArray)args[1].Token).Count);
        Guard(() => new ReplaceFunction(), args => (1 + Length(args[0]) / Math.Max(1, Length(args[1]))) * Length(args[2]));

        void Guard(Func<JmesPathFunction> create, Func<JmesPathFunctionArgument[], long> sizeOf)
        {
            var original = create();
            functions.Register(original.Name, new Guarded(original, create, args => budget.Spend(Math.Max(0, sizeOf(args)))));
        }
    }

    private static long Length(JmesPathFunctionArgument argument) => ((string?)argument.Token)?.Length ?? 0;

    // Each call gets a new instance, because the built-in functions keep optional arguments of the previous call in fields.
    private sealed class Guarded(JmesPathFunction original, Func<JmesPathFunction> create, Action<JmesPathFunctionArgument[]> charge)
        : JmesPathFunction(original.Name, original.MinArgumentCount, original.MaxArgumentCount ?? original.MinArgumentCount)
    {
        public override JToken Execute(params JmesPathFunctionArgument[] args)
        {
            var function = create();
            function.Validate(args);
            charge(args);
            return function.Execute(args);
        }
    }

    private sealed class Pow() : JmesPathFunction("pow", 2)
    {
        public override JToken Execute(params JmesPathFunctionArgument[] args)
        {
            if (!Array.TrueForAll(args, argument => argument.Token.Type is JTokenType.Integer or JTokenType.Float))
                throw new TransformException("invalid-type, function pow expects two numbers");
            var result = Math.Pow((double)args[0].Token, (double)args[1].Token);
            return double.IsFinite(result) ? result : throw new TransformException("not-a-number, the result of pow is not a finite number");
        }
    }
}
