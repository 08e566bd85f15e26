using System.Reflection;
using System.Runtime.CompilerServices;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Tests.Engine.Nodes;

/// <summary>
/// Finds the mutable state that all shard executors can reach: from static fields, from the shard settings and from source openings. Each
/// such field must be listed here with the reason why threads may share it.
/// </summary>
public class SharedStateRuleTests
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly Assembly[] Deterministic = [typeof(ShardId).Assembly, typeof(ShardSettings).Assembly, typeof(OcppProtocol).Assembly];

    // These pools synchronize themselves, and an object that is taken from them belongs to one thread.
    private static readonly string[] ThreadSafeTypes = ["BufferPool", "ConcurrentBag`1"];

    // Written only while their owner is built, before another thread can see it.
    private static readonly string[] BuiltOnce =
    [
        "ArrayFields.Rule", "ArrayFields.fields", "EarlierStores.ends", "EarlierStores.stores", "EnvelopePlan.listFields", "ExecutionPlan.steps",
        "ExecutionPlans.bySource", "ExecutionPlans.byTopic", "ExecutionPlans.inOrder", "ExecutionPlans.readers", "FieldLocator.SlotCount",
        "Node.Children", "Node.Names", "Node.name", "Node.slot", "OcppPresets.Defaults", "ReadFields.names",
        "SampleLayout.aggregations", "SampleLayout.columns", "SkippedRecords.all", "ValueSchema.Element", "ValueSchema.Kind", "ValueSchema.fields",
        "TopicGroups.bySource", "TopicGroups.groups", "TopicGroups.ordered", "TopicGroups.ranks", "ExecutionPlans.byModule",
        "ExecutionPlans.coupledTo", "ExecutionPlans.sharingRecords", "TopicGroups.ItemLinks", "TopicGroups.ofItems",
        "ChargerTable.byId", "ChargerTable.successors", "Exclusions.periods", "DeclaredNames.anyCase", "DeclaredNames.exact",
        "FieldNameCache.slots", "JsonFaults.NotObjects", "MergeWindow.ByDevice",
    ];

    // Caches that one write replaces with an immutable value. Readers read them once, and the value of any thread is valid.
    private static readonly string[] Caches =
    [
        "EnvelopePlan.asList", "EnvelopePlan.schema", "FieldNameCache.Table", "FieldNameCache.misses", "PipelineConfiguration.plans", "WindowPlan.LastNames",
        "WindowPlan.schema", "WindowPlan.LastListNames", "PipelineConfiguration.groups",
    ];

    private static IEnumerable<Type> DeterministicTypes => Deterministic.SelectMany(assembly => assembly.GetTypes());

    [Fact]
    public void Every_mutable_field_that_executors_share_is_known_to_be_safe()
    {
        var statics = DeterministicTypes.Where(type => !type.IsDefined(typeof(CompilerGeneratedAttribute)) && !IsGenerated(type))
            .SelectMany(type => type.GetFields(Declared | BindingFlags.Static));
        var found = Find(statics, typeof(ShardSettings), typeof(SourceOpening));
        found.Except(BuiltOnce).Except(Caches).ShouldBeEmpty("Move this state into a shard, or make it safe to share and list it in this test.");
        BuiltOnce.Concat(Caches).Except(found).ShouldBeEmpty("Remove these fields from the lists.");
    }

    [Fact]
    public void The_search_finds_static_scratch_state() =>
        Find(typeof(Careless).GetFields(Declared | BindingFlags.Static)).ShouldBe(["Careless.Count", "Careless.Scratch", "RecordCursor.Current"]);

    // Protobuf's generated classes keep only parsers and descriptors in static fields.
    private static bool IsGenerated(Type type) =>
        type.FullName!.Contains('<', StringComparison.Ordinal) || typeof(Google.Protobuf.IMessage).IsAssignableFrom(type)
        || type.Name.EndsWith("Reflection", StringComparison.Ordinal);

    private static string[] Find(IEnumerable<FieldInfo> statics, params Type[] roots)
    {
        var (found, seen) = (new SortedSet<string>(StringComparer.Ordinal), new HashSet<Type>());
        foreach (var field in statics.Where(field => !field.IsLiteral && !field.IsDefined(typeof(ThreadStaticAttribute)))) VisitField(field);
        foreach (var root in roots) Visit(root);
        return [.. found];

        void VisitField(FieldInfo field)
        {
            var name = field.Name.StartsWith('<') ? field.Name[1..field.Name.IndexOf('>', StringComparison.Ordinal)] : field.Name;
            if (!field.IsInitOnly || IsMutableContainer(field.FieldType)) found.Add($"{field.DeclaringType!.Name}.{name}");
            Visit(field.FieldType);
        }

        void Visit(Type type)
        {
            if (!seen.Add(type) || typeof(Delegate).IsAssignableFrom(type) || ThreadSafeTypes.Contains(type.Name)) return;
            if (type.GetElementType() is { } element) Visit(element);
            foreach (var argument in type.GenericTypeArguments) Visit(argument);
            if (!Deterministic.Contains(type.Assembly) || type.IsEnum || type.IsGenericParameter) return;
            foreach (var field in type.GetFields(Declared | BindingFlags.Instance)) VisitField(field);
            if (type.BaseType is { } parent) Visit(parent);
            foreach (var derived in type.IsSealed ? [] : DeterministicTypes.Where(type.IsAssignableFrom)) Visit(derived);
        }
    }

    // Arrays are not reported, because there are many constant tables. The test with real threads covers them.
    private static bool IsMutableContainer(Type type) =>
        type is { IsInterface: false, IsValueType: false, IsArray: false }
        && type.Namespace is "System.Collections.Generic" or "System.Text" or "System.IO" or "System.Security.Cryptography"
        || type.Name is "ArrayBufferWriter`1" or "Utf8JsonWriter" or "Random";

    private static class Careless
    {
        public static readonly List<int> Scratch = [];
        public static readonly Analytics.Actors.Core.Records.RecordCursor Cursor = new();

        public static int Count { get; set; }
    }
}
