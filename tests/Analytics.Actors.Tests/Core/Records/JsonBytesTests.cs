using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Shaping;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>Compares the fast paths that read and write results with the JSON library.</summary>
public class JsonBytesTests
{
    private readonly Random random = TestSeed.Random(28);

    [Fact]
    public void Texts_are_written_as_the_library_writes_them()
    {
        foreach (var text in Enumerable.Range(0, 300).Select(code => $"a{(char)code}").Concat(["", "站 😀", "\ud800", new string('x', 9_000)]))
            Written(json => json.AddString(text)).ShouldBe(JsonSerializer.Serialize(text));
    }

    [Fact]
    public void Numbers_are_written_as_the_library_writes_them()
    {
        double[] edges = [0, -0.0, 0.001, 0.0001, 1.0 / 3, -1.5, 999_999_999_999.999, 1e12, 1e15, 1e300, double.Epsilon, double.MinValue];
        var seconds = Enumerable.Range(0, 20_000).Select(_ => random.NextInt64(1L << random.Next(56)) / 1_000.0);
        foreach (var number in edges.Concat(seconds)) Written(json => json.AddNumber(number)).ShouldBe(JsonSerializer.Serialize(number));
        Should.Throw<ArgumentException>(() => Written(json => json.AddNumber(double.NaN)));
    }

    [Fact]
    public void An_object_with_known_field_names_has_the_same_fields_as_with_the_library()
    {
        var found = 0;
        for (var round = 0; round < 20_000; round++)
        {
            var json = new RandomJson(random).Object(2);
            if (!JsonFragment.TryParse(json, out var before)) continue;
            if (round % 2 == 0) json = RandomJson.Mutate(random, json);
            if (JsonFragment.TryParseKnown(json, [.. before.Names]) is not { } usual) continue;
            found++;
            JsonFragment.TryParse(json, out var general).ShouldBeTrue(Encoding.UTF8.GetString(json));
            Convert.ToHexString(usual.ToJsonObject()).ShouldBe(Convert.ToHexString(general.ToJsonObject()));
        }

        found.ShouldBeGreaterThan(1_000);
    }

    [Fact]
    public void Both_validation_paths_accept_and_reject_the_same_results()
    {
        var deep = Enumerable.Range(62, 4).Select(levels => Encoding.UTF8.GetBytes($"{{\"a\":{new string('[', levels)}{new string(']', levels)}}}"));
        // A leading space makes the validation use the library's reader.
        foreach (var json in Enumerable.Range(0, 5_000).Select(_ => RandomJson.Mutate(random, new RandomJson(random).Object(2))).Concat(deep))
            (ModuleResult.Validate(json) is null).ShouldBe(ModuleResult.Validate([(byte)' ', .. json]) is null, Encoding.UTF8.GetString(json));
    }

    private static string Written(Action<PooledBuffer> write)
    {
        using var json = new PooledBuffer();
        write(json);
        return Encoding.UTF8.GetString(json.Written);
    }
}
