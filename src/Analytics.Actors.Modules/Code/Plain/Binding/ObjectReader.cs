using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>Creates a record or a class from the fields of an object.</summary>
/// <param name="constructor">Null for a struct without one.</param>
internal sealed class ObjectReader(Type type, ConstructorInfo? constructor, Action<string> warn) : ValueReader(type)
{
    private readonly ConstructorInvoker? invoker = constructor is null ? null : ConstructorInvoker.Create(constructor);
    private readonly int parameterCount = constructor?.GetParameters().Length ?? 0;
    private readonly List<BoundMember> members = [];
    private bool hasCheckedSkipped;

    /// <summary>The parameters of the constructor, followed by the other members.</summary>
    public IReadOnlyList<BoundMember> Members => members;

    /// <summary>The names of the members that hold data but receive none.</summary>
    public IReadOnlyList<string> Skipped { get; set; } = [];

    /// <summary>A member can have the type of its owner, so the reader exists before its members.</summary>
    public void Add(BoundMember member) => members.Add(member);

    /// <param name="read">Returns the value of the member with an index.</param>
    public object Create<TSource>(TSource source, Func<TSource, BoundMember, int, object?> read, Func<TSource, IEnumerable<string>> namesOf)
    {
        if (!hasCheckedSkipped) WarnOfSkipped(namesOf(source));
        var values = new object?[members.Count];
        for (var index = 0; index < values.Length; index++)
        {
            try
            {
                values[index] = read(source, members[index], index);
            }
            catch (BindingException wrong)
            {
                wrong.Prepend($".{members[index].Name}");
                throw;
            }
        }

        var created = invoker?.Invoke(values.AsSpan(0, parameterCount)) ?? Activator.CreateInstance(Type)!;
        (created as IJsonOnDeserializing)?.OnDeserializing();
        for (var index = parameterCount; index < values.Length; index++)
            if (values[index] is not Missing) members[index].Set!(created, values[index]);
        (created as IJsonOnDeserialized)?.OnDeserialized();
        return created;
    }

    public override object? Read(InputFragment fragment, string name) =>
        fragment is NestedFragment { Inner: var inner } ? Create(inner, ReadField, fields => fields.Names) : base.Read(fragment, name);

    public override bool Accepts(InputField field)
    {
        if (field is not { ListDepth: 0, Type: FieldType.Any or FieldType.Object }) return false;
        foreach (var member in members) member.Check(field.Content ?? InputSchema.Undeclared);
        return true;
    }

    protected override object Convert(JsonElement value) =>
        value.ValueKind == JsonValueKind.Object ? Create(value, ReadProperty, NamesOf) : throw BindingException.WrongType(value, Type);

    private void WarnOfSkipped(IEnumerable<string> names)
    {
        hasCheckedSkipped = true;
        var unused = names.Select(BoundMember.Normalize).Except(members.Select(member => BoundMember.Normalize(member.UsualName)));
        foreach (var name in Skipped.IntersectBy(unused, BoundMember.Normalize))
            warn($"{Type.Name}.{name} does not receive the field of its name. Make it public, and give it a setter");
    }

    private static List<string> NamesOf(JsonElement owner) => [.. owner.EnumerateObject().Select(property => property.Name)];

    private static object? ReadField(InputFragment fields, BoundMember member, int index) =>
        member.FindIn(fields.Names) is { } name ? member.For(member.Reader.Read(fields, name)) : member.ForAbsent(fields.Names);

    private static object? ReadProperty(JsonElement owner, BoundMember member, int index)
    {
        if (!owner.TryGetProperty(member.UsualName, out var value))
        {
            var names = NamesOf(owner);
            if (member.FindIn(names) is not { } name) return member.ForAbsent(names);
            value = owner.GetProperty(name);
        }

        return member.For(member.Reader.Read(value));
    }
}
