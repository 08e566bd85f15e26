using System.Collections.Immutable;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Tests.Core.Modules.States;

/// <summary>Nests random kinds of members and collections. The innermost value must survive, and a loss must be reported if and only if it does not.</summary>
public sealed class StateProperties
{
    private static readonly Type[] Supported =
    [
        typeof(Field<>), typeof(ReadOnlyField<>), typeof(PrivateSetter<>), typeof(InheritedSetter<>), typeof(Manual<>), typeof(Positional<>),
        typeof(InTuple<>), typeof(InList<>), typeof(InQueue<>), typeof(InDictionary<>), typeof(InInterface<>), typeof(InImmutable<>), typeof(InStruct<>),
    ];

    private static readonly Type[] Lossy = [typeof(Hidden<>), typeof(InStack<>), typeof(AsObject<>), typeof(AsBase<>), typeof(InHeap<>)];

    private static readonly object[] Leaves =
    [
        7, long.MaxValue, 0.1 + 0.2, 1.10m, "Süd", true, DayOfWeek.Friday, TimeSpan.FromTicks(11), new DateOnly(2025, 1, 2),
        new DateTime(638_000_000_000_000_001, DateTimeKind.Utc), new DateTimeOffset(2025, 1, 2, 3, 4, 5, TimeSpan.FromHours(8)), Guid.AllBitsSet,
    ];

    private interface IBox
    {
        object? Get();

        void Put(object value);
    }

    [Fact, Trait("Tier", "Component"), Trait("Size", "Scaled")]
    public void A_state_survives_or_its_loss_is_reported()
    {
        var random = TestSeed.Random(118);
        for (var run = 0; run < TestSeed.Scaled(120); run++)
        {
            var kinds = random.GetItems<Type>([.. Supported, .. Lossy], random.Next(1, 4));
            var leaf = Leaves[random.Next(Leaves.Length)];
            var state = kinds.Aggregate(leaf, Wrap);

            (object? Restored, string? Loss) next = RoundTrip((dynamic)Wrap(state, typeof(Manual<>)));

            var found = next.Restored;
            while (found is IBox box) found = box.Get();
            var isSupported = kinds.All(Supported.Contains);
            (leaf.Equals(found), next.Loss is null).ShouldBe((isSupported, isSupported), $"{state.GetType()}: {next.Loss}");
        }
    }

    [Fact]
    public void A_loss_names_the_member_and_the_remedy()
    {
        var shared = new Field<int>();
        LossOf(Wrap(Wrap(1, typeof(Hidden<>)), typeof(InQueue<>))).ShouldStartWith("state.Items[].value is not restored for the next call. Keep the value");
        LossOf(Wrap(1, typeof(InStack<>))).ShouldStartWith("state.Items comes back in reverse order");
        LossOf(new Field<BigInteger> { Value = 5 }).ShouldStartWith("state.Value is not restored");
        LossOf(new Field<StringBuilder> { Value = new("text") }).ShouldStartWith("state");
        LossOf(new Field<HashSet<string>> { Value = new(StringComparer.OrdinalIgnoreCase) }).ShouldStartWith("state.Value loses its comparer");
        LossOf(new Field<Field<int>[]> { Value = [shared, shared] }).ShouldStartWith("state.Value[] is the same object as another member");
        LossOf(Enumerable.Repeat(new List<int>(), 2).ToList()).ShouldStartWith("state[] is the same object");

        static string? LossOf(object state) => ModuleResult.Nothing.WithSerializedState(state).StateLoss?.ToString();
    }

    [Fact]
    public void A_collection_that_would_behave_differently_in_the_next_call_is_reported()
    {
        List<double> all = [1];
        LossOf<ICollection<string>>(new HashSet<string>()).ShouldStartWith("state.Value is of type HashSet<string>, but the next call receives List<string>");
        LossOf<IDictionary<int, int>>(new SortedDictionary<int, int>()).ShouldStartWith("state.Value is of type SortedDictionary<int, int>");
        LossOf<IReadOnlyList<double>>(all.AsReadOnly()).ShouldStartWith("state.Value is a read-only collection or a query");
        LossOf(all.Where(kw => kw > 0)).ShouldStartWith("state.Value is a read-only collection or a query");
        LossOf<List<double>[]>([all, all]).ShouldStartWith("state.Value[] is the same object");
        LossOf(new SummedList { Total = 10 }).ShouldStartWith("state.Value.Total is not restored");
        foreach (var list in new IReadOnlyList<double>[] { all, all.ToArray(), all.ToImmutableArray(), [1], [1, 2], [.. all] }) LossOf(list).ShouldBeNull();

        static string? LossOf<T>(T value) => RoundTrip(new Field<T> { Value = value }).Loss;
    }

    [Fact]
    public void A_read_only_value_comes_from_the_constructor_and_a_difference_is_reported()
    {
        var (restored, loss) = RoundTrip(new Statistics(0, 0) with { Sum = 20, Count = 2 });
        ((Statistics)restored!).Mean.ShouldBe(10);
        loss.ShouldStartWith("state.Mean is not restored");
        Stored<Statistics>("""{"Sum":1,"Count":1,"Alpha":0.9}""").Alpha.ShouldBe(0.3);
        RoundTrip(new Field<Energy> { Value = new(5) }).Loss.ShouldBeNull();
    }

    [Fact]
    public void A_state_that_was_stored_without_its_fields_or_its_comparer_stays_readable()
    {
        Stored<WithRequiredField>("""{"Count":2}""").Count.ShouldBe(2);
        var state = Stored<InDictionary<int>>("""{"Items":{}}""");
        state.Items.Comparer.ShouldBe(StringComparer.OrdinalIgnoreCase);
        var tags = Stored<Tags>("""{"Counts":{"ab":1,"AB":2},"Calls":500}""");
        tags.Calls.ShouldBe(500);
        tags.Counts.Values.ShouldBe([1, 2]);
        RoundTrip(tags).Loss.ShouldStartWith("state.Counts has two keys that its comparer considers equal");
    }

    [Fact]
    public void A_field_that_cannot_be_stored_keeps_the_properties_working()
    {
        var (restored, loss) = RoundTrip(new WithMatrix { Count = 2, Cache = new double[1, 1] });
        ((WithMatrix)restored!).Count.ShouldBe(2);
        loss.ShouldStartWith("state.Cache is not restored");
        RoundTrip(new WithMatrix { Count = 2, Ignored = 5 }).Loss.ShouldBeNull();
    }

    [Fact]
    public void NaN_fails_a_property_and_an_object_without_public_data_keeps_its_initial_value()
    {
        Should.Throw<ArgumentException>(() => RoundTrip(new Manual<double> { Value = double.NaN }));
        RoundTrip(new Field<double> { Value = double.NaN }).Loss.ShouldBeNull();
        ((WithMatrix)RoundTrip(new WithMatrix()).Restored!).Gain.Value.ShouldBe(10);
    }

    [Theory]
    [InlineData(JsonSerializerDefaults.General)]
    [InlineData(JsonSerializerDefaults.Web)]
    public void A_state_that_the_plain_serializer_has_stored_keeps_its_values(JsonSerializerDefaults defaults)
    {
        var options = new JsonSerializerOptions(defaults);
        var stored = JsonSerializer.SerializeToUtf8Bytes(Wrap(Wrap(7, typeof(PrivateSetter<>)), typeof(InList<>)), options);
        var state = JsonInput.Of("{}", stored).DeserializeState<InList<PrivateSetter<int>>>(options)!;
        state.Items.Select(item => item?.Value).ShouldBe([null, 7]);
        ModuleResult.Nothing.WithSerializedState(state, options).State.ToArray().ShouldBe(stored);
    }

    private static T Stored<T>(string json) where T : class => JsonInput.Of("{}", Encoding.UTF8.GetBytes(json)).DeserializeState<T>()!;

    private static object Wrap(object inner, Type kind)
    {
        var type = kind.MakeGenericType(inner.GetType());
        if (kind == typeof(Positional<>)) return Activator.CreateInstance(type, inner)!;
        var box = (IBox)Activator.CreateInstance(type)!;
        box.Put(inner);
        return box;
    }

    private static (object? Restored, string? Loss) RoundTrip<T>(T state) where T : class
    {
        var result = ModuleResult.Nothing.WithSerializedState(state);
        try
        {
            return (JsonInput.Of("{}", result.State).DeserializeState<T>(), result.StateLoss?.ToString());
        }
        catch (JsonException)
        {
            return (null, result.StateLoss?.ToString());
        }
    }

    private sealed class WithMatrix
    {
        public double[,]? Cache;

        public int Count { get; set; }

        public Hidden<int> Gain { get; } = (Hidden<int>)Wrap(10, typeof(Hidden<>));

        [JsonIgnore]
        public int Ignored { get; set; }
    }

    private sealed class SummedList : List<double>
    {
        public double Total { get; set; }
    }

    private sealed record Statistics(double Sum, int Count)
    {
        public readonly double Alpha = 0.3;

        public double Mean { get; } = Count == 0 ? 0 : Sum / Count;
    }

    private readonly struct Energy(double kwh)
    {
        public double Kwh { get; } = kwh;
    }

    private sealed class WithRequiredField
    {
        public required double Sum = 0;

        public int Count { get; set; }
    }

    private sealed class Tags
    {
        public int Calls { get; private set; }

        public Dictionary<string, int> Counts { get; set; } = new(StringComparer.OrdinalIgnoreCase);
    }

    private class Base;

    private sealed record Positional<T>(T Value) : IBox
    {
        public object? Get() => Value;
        public void Put(object value) => throw new NotSupportedException();
    }

    private sealed class InheritedSetter<T> : PrivateSetter<T>;

    private sealed class Field<T> : Base, IBox
    {
        public T? Value;
        public object? Get() => Value;
        public void Put(object value) => Value = (T)value;
    }

    private sealed class ReadOnlyField<T> : IBox
    {
        public readonly T[] Items = new T[1];
        public object? Get() => Items[0];
        public void Put(object value) => Items[0] = (T)value;
    }

    private class PrivateSetter<T> : IBox
    {
        public T? Value { get; private set; }
        public object? Get() => Value;
        public void Put(object value) => Value = (T)value;
    }

    private sealed class Manual<T> : IBox
    {
        private T? stored;
        public T? Value { get => stored; set => stored = value; }
        public object? Get() => Value;
        public void Put(object value) => Value = (T)value;
    }

    private struct InStruct<T> : IBox
    {
        public T? Value { get; private set; }
        public readonly object? Get() => Value;
        public void Put(object value) => Value = (T)value;
    }

    private sealed class InTuple<T> : IBox
    {
        public (int Count, T Value)? Pair { get; set; }
        public object? Get() => Pair is { } pair ? pair.Value : null;
        public void Put(object value) => Pair = (1, (T)value);
    }

    private sealed class InList<T> : IBox
    {
        public List<T?> Items { get; } = [default];
        public object? Get() => Items.ElementAtOrDefault(1);
        public void Put(object value) => Items.Add((T)value);
    }

    private sealed class InQueue<T> : IBox
    {
        public Queue<T> Items { get; } = new();
        public object? Get() => Items.FirstOrDefault();
        public void Put(object value) => Items.Enqueue((T)value);
    }

    private sealed class InDictionary<T> : IBox
    {
        public Dictionary<string, T> Items { get; } = new(StringComparer.OrdinalIgnoreCase);
        public object? Get() => Items.GetValueOrDefault("KEY");
        public void Put(object value) => Items["key"] = (T)value;
    }

    private sealed class InInterface<T> : IBox
    {
        public IReadOnlyList<T> Items { get; set; } = [];
        public object? Get() => Items.FirstOrDefault();
        public void Put(object value) => Items = [(T)value];
    }

    private sealed class InImmutable<T> : IBox
    {
        public ImmutableArray<T> Items { get; set; } = [];
        public object? Get() => Items.FirstOrDefault();
        public void Put(object value) => Items = [(T)value];
    }

    private sealed class Hidden<T> : IBox
    {
        private T? value;
        public T? Value => value;
        public object? Get() => Value;
        public void Put(object value) => this.value = (T)value;
    }

    private sealed class InStack<T> : IBox
    {
        public Stack<T?> Items { get; } = new([default]);
        public object? Get() => Items.Peek();
        public void Put(object value) => Items.Push((T)value);
    }

    private sealed class AsObject<T> : IBox
    {
        public object? Value { get; set; }
        public object? Get() => Value;
        public void Put(object value) => Value = value;
    }

    private sealed class AsBase<T> : IBox
    {
        public Base? Value { get; set; }
        public object? Get() => Value;
        public void Put(object value) => Value = new Field<T> { Value = (T)value };
    }

    private sealed class InHeap<T> : IBox
    {
        public PriorityQueue<T, int> Items { get; } = new();
        public object? Get() => Items.TryPeek(out var first, out _) ? first : null;
        public void Put(object value) => Items.Enqueue((T)value, 1);
    }
}
