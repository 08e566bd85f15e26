using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;

namespace Analytics.Actors.Node.Modules.Plain;

/// <summary>Finds <c>state = new()</c> in a compiled method. The caller never sees the new object, and the compiler does not warn.</summary>
internal static class ParameterAssignments
{
    private static readonly Dictionary<short, OpCode> Codes =
        typeof(OpCodes).GetFields().Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    public static bool Exist(ParameterInfo parameter)
    {
        var method = (MethodInfo)parameter.Member;
        var argument = parameter.Position + (method.IsStatic ? 0 : 1);
        if (InstructionsOf(method).Contains((OpCodes.Starg_S, argument))) return true;
        // An async method or a lambda keeps the parameter in a field of a generated class.
        var stateMachine = method.GetCustomAttribute<AsyncStateMachineAttribute>()?.StateMachineType;
        var body = stateMachine?.GetMethod(nameof(IAsyncStateMachine.MoveNext), BindingFlags.Instance | BindingFlags.NonPublic) ?? method;
        var instructions = InstructionsOf(body);
        foreach (var (previous, store) in instructions.Zip(instructions.Skip(1)))
        {
            if (store.Code != OpCodes.Stfld || !HoldsParameter(store.Operand)) continue;
            var isInitialization = previous.Code.Name!.StartsWith("ldarg", StringComparison.Ordinal)
                || (previous.Code == OpCodes.Ldfld && HoldsParameter(previous.Operand));
            if (!isInitialization) return true;
        }

        return false;

        bool HoldsParameter(int token) => body.Module.ResolveField(token, body.DeclaringType!.GetGenericArguments(), null) is { } field
            && field.Name == parameter.Name && field.DeclaringType!.IsDefined(typeof(CompilerGeneratedAttribute));
    }

    private static List<(OpCode Code, int Operand)> InstructionsOf(MethodInfo method)
    {
        List<(OpCode, int)> instructions = [];
        using var reader = new BinaryReader(new MemoryStream(method.GetMethodBody()?.GetILAsByteArray() ?? []));
        while (reader.BaseStream.Position < reader.BaseStream.Length)
        {
            var first = reader.ReadByte();
            var code = Codes[first == OpCodes.Prefix1.Value ? (short)((first << 8) | reader.ReadByte()) : first];
            var operand = code.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => reader.ReadByte(),
                OperandType.InlineVar => reader.ReadInt16(),
                OperandType.InlineI8 or OperandType.InlineR => (int)reader.ReadInt64(),
                _ => reader.ReadInt32(),
            };
            if (code == OpCodes.Switch) reader.BaseStream.Position += operand * sizeof(int);
            instructions.Add((code, operand));
        }

        return instructions;
    }
}
