using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>Tests the layout and the escaping of a suggested declaration.</summary>
public sealed class DeclarationTests
{
    [Fact]
    public void Nested_values_are_indented_and_names_from_records_are_escaped()
    {
        FieldEntry[] series = [new("a\"b\n", "功率") { Kind = "gauge", MaxGapMs = 7_200_000, Scale = 0.001 }, new("plain")];
        var shape = Declaration.Shape("grid").With("times", "t").With("keys", (string?)null);
        shape.NewLine().With("series", DeclaredValue.Lines(series.Select(entry => entry.ToValue())));
        var declaration = new Declaration("T") { Name = "POWER" };
        declaration.Set("window", 168, "One week.");
        declaration.Set("shape", shape.Block());

        declaration.Write(0).ShouldBe("""
            "POWER": {
              "source": "T",
              // One week.
              "window": 168,
              "shape": {
                "kind": "grid", "times": "t",
                "series": [
                  { "from": "a\"b\n", "as": "功率", "kind": "gauge", "maxGap": "2h", "scale": 0.001 },
                  "plain"
                ]
              }
            }
            """);
    }
}
