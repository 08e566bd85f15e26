using System.Runtime.CompilerServices;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>
/// Creates the typed input of a plain class. Invariant <c>binding-loses-nothing</c>: each value arrives unchanged, or a message names the property.
/// </summary>
internal sealed class InputBinder : ITypedInput
{
    private const string StationField = "stationId";

    private static readonly string[] OwnFields = [StationField, "_window", "_data_quality"];
    private static readonly InputSchema StationSchema = new([new InputField(StationField, FieldType.Text)], IsOpen: false);

    private readonly ObjectReader reader;
    private readonly Func<ModuleInput, BoundMember, int, object?> read;
    private volatile Source[] sources;

    public InputBinder(ObjectReader reader)
    {
        this.reader = reader;
        read = Read;
        if (Mismatch(InputSchema.Undeclared) is { } mismatch) throw new ModuleLoadException(mismatch);
        sources = SourcesIn(InputSchema.Undeclared);
    }

    /// <summary>True for the types that bind whatever the name of their property is.</summary>
    public static bool IsMetadata(Type type) => type == typeof(DataQuality) || type == typeof(EventSpan) || type == typeof(EventSpan?);

    public string? Mismatch(InputSchema schema)
    {
        try
        {
            SourcesIn(schema);
            return null;
        }
        catch (BindingException wrong)
        {
            return Describe(wrong);
        }
    }

    public void Expect(InputSchema schema) => sources = SourcesIn(schema);

    /// <exception cref="ModuleCallException">A value is missing or does not fit.</exception>
    public object Bind(ModuleInput input)
    {
        try
        {
            return reader.Create(input, read, NamesIn);
        }
        catch (BindingException wrong)
        {
            throw new ModuleCallException(Describe(wrong));
        }
    }

    private static List<string> NamesIn(ModuleInput input) => [StationField, .. input.Names];

    private static object? ReadOwnField(ModuleInput input, BoundMember member, string name)
    {
        if (name == StationField && member.Reader.Type == typeof(string)) return input.Station;
        var withoutTopics = new ModuleInput(input.Station, input.TimeMs, [], input.Quality) { Span = input.Span };
        return JsonElement.Parse(withoutTopics.ToJson()).TryGetProperty(name, out var value) ? member.Reader.Read(value) : member.ForAbsent(NamesIn(input));
    }

    private string Describe(BindingException wrong) => $"the input's {TypeNames.Of(reader.Type)}{wrong.Path} {wrong.Message}";

    private Source[] SourcesIn(InputSchema schema) => [.. reader.Members.Select(member =>
    {
        if (IsMetadata(member.Reader.Type)) return new Source(null, null);
        var own = member.FindIn(OwnFields);
        if (own == StationField) return new Source(member.Check(StationSchema), own);
        return new Source(member.Check(schema with { IsOpen = schema.IsOpen || own is not null }), own);
    })];

    private object? Read(ModuleInput input, BoundMember member, int index)
    {
        if (member.Reader.Type == typeof(DataQuality)) return input.Quality;
        if (IsMetadata(member.Reader.Type)) return member.For(input.Span);
        var source = sources[index];
        if (source.OwnField == StationField) return ReadOwnField(input, member, StationField);
        if (source.FindIn(input, member) is not { } name)
            return source is { Declared: null, OwnField: { } own } ? ReadOwnField(input, member, own) : ForAbsent(input, member, source);

        var fragment = input.Fragments[input.FragmentIndexOf(name)].Fragment!;
        return member.For(member.Reader.Read(fragment, name));
    }

    private static object? ForAbsent(ModuleInput input, BoundMember member, Source source)
    {
        List<string> emptyTopics = [.. input.Quality.MissingTopics, .. input.Quality.FailedTopics.Select(topic => topic.Key)];
        if (emptyTopics.Count > 0) return member.ForAbsent(NamesIn(input), $"The station has no usable data of {string.Join(", ", emptyTopics)}");
        if (source.Declared is { } declared) return member.ForAbsent([], $"The station's records lack the field \"{declared.Name}\"");
        return member.ForAbsent(NamesIn(input));
    }

    /// <summary>Where a member gets its value.</summary>
    /// <param name="ownField">The metadata field that has the member's name.</param>
    private sealed class Source(InputField? declared, string? ownField)
    {
        // Inputs with the same fields share one array.
        private readonly ConditionalWeakTable<EncodedField[], string?> found = [];

        public InputField? Declared => declared;

        public string? OwnField => ownField;

        public string? FindIn(ModuleInput input, BoundMember member)
        {
            if (input.Contains(member.UsualName)) return member.UsualName;
            // A field with a similar name must not replace a declared one that has no data.
            if (declared is not null) return input.Contains(declared.Name) ? declared.Name : null;
            if (found.TryGetValue(input.EncodedFields, out var name)) return name;
            return found.GetOrAdd(input.EncodedFields, member.FindIn([.. input.Names]));
        }
    }
}
