using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Tests.Core.Windows;
using FsCheck;
using FsCheck.Fluent;

namespace Analytics.Actors.Tests.Core.Modules;

public class FieldOwnersTests
{
    // Fragments share these lists of field names.
    private static readonly string[][] Lists = [["a", "b"], ["b", "c"], ["c", "stationId", "a"], ["stationId", "_data_quality"], ["a", "b"], ["d"]];

    /// <summary>Compares the cached field owners with a direct implementation of the rule, for a sequence of inputs.</summary>
    [Fact]
    public void Cached_field_owners_equal_the_owners_computed_for_each_input()
    {
        var fragment = from list in Gen.Choose(0, Lists.Length) from values in Gen.Choose(0, 2).ListOf(3) select (list, values);
        var input = from count in Gen.Choose(0, 4) from fragments in fragment.ListOf(count) select fragments;
        Prop.ForAll(input.ArrayOf().ToArbitrary(), inputs =>
        {
            var last = new FieldOwnersCache();
            foreach (var parts in inputs)
            {
                // The index after the last list represents a topic that adds no fields.
                var fragments = parts.Select((part, index) => new TopicFragment($"T{index}", part.list == Lists.Length ? null
                    : new JsonFragment(Lists[part.list], [.. Lists[part.list].Select((_, place) => DefaultTopics.Bytes($"{part.values[place]}"))]))).ToList();
                var owners = last.Of(fragments);
                Dictionary<string, InputFragment> expected = [];
                List<string> overwritten = [];
                foreach (var (_, given) in fragments)
                {
                    foreach (var name in given?.Names.Except(["stationId", "_data_quality"]) ?? [])
                    {
                        if (expected.TryGetValue(name, out var before) && !before.GetJson(name).Span.SequenceEqual(given!.GetJson(name).Span)
                            && !overwritten.Contains(name))
                            overwritten.Add(name);
                        expected[name] = given!;
                    }
                }

                owners.Owners.Keys.ShouldBe(expected.Keys);
                foreach (var (name, owner) in owners.Owners) fragments[owner].Fragment.ShouldBeSameAs(expected[name]);
                owners.FindOverwritten(fragments).ShouldBe(overwritten);
                ModuleInput.FindOverwritten(fragments).ShouldBe(overwritten);
                last.Of(fragments).ShouldBeSameAs(owners);
            }
        }).Check(TestSeed.Config.WithMaxTest(500));
    }
}
