using System.Collections.Immutable;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>Describes how a declaration gets its items from a record, and writes the <c>transform</c> that does so.</summary>
internal sealed record Selection
{
    /// <summary>The message type that <see cref="Condition"/> selects; null if the topic has one type.</summary>
    public string? Type { get; init; }

    public string? Condition { get; init; }

    /// <summary>The list whose entries are the items; null if the value is the item.</summary>
    public DocumentField? List { get; init; }

    /// <summary>Fields that are added to each item. Their expressions refer to the document.</summary>
    public ImmutableList<(string Name, string? Expression)> Added { get; init; } = [];

    /// <summary>Expressions that are applied to each item in turn.</summary>
    public ImmutableList<string> Steps { get; init; } = [];

    /// <summary>The sentences that explain the transform.</summary>
    public ImmutableList<string> Reasons { get; init; } = [];

    /// <summary>Null if the value is the item as it is.</summary>
    public string? Transform
    {
        get
        {
            var steps = string.Join(" | ", Steps);
            string items;
            if (List is null)
            {
                items = Added.IsEmpty ? "value" : $"merge(value, {JmesText.Object(Added)})";
                if (steps.Length > 0) items = Condition is null ? $"{items} | {steps}" : $"({items} | {steps})";
            }
            else
            {
                items = $"{List.Expression}[]";
                if (!Added.IsEmpty) items += $".merge({JmesText.Object(Added.Select(added => (added.Name, (string?)$"$.{added.Expression}")))}, @)";
                if (steps.Length > 0) items = $"map(&({steps}), {items} || `[]`)";
            }

            return Condition is not null ? $"{Condition} && {items}" : items == "value" ? null : items;
        }
    }

    public Selection Add(string name, string expression, string reason) => this with { Added = Added.Add((name, expression)), Reasons = Reasons.Add(reason) };

    public Selection Then(string step, string reason) => this with { Steps = Steps.Add(step), Reasons = Reasons.Add(reason) };

    /// <summary>Sets <c>transform</c>, or the cheaper <c>envelope</c> if that is sufficient.</summary>
    public void Declare(Declaration declaration)
    {
        var isPlainList = List is not null && Condition is null && Added.IsEmpty && Steps.IsEmpty;
        if (isPlainList && List!.Expression == "value") declaration.Set("envelope", "list");
        else if (isPlainList && List!.Expression == $"value.{List.Name}" && List.Name is not ("object" or "list"))
            declaration.Set("envelope", List.Name, "The field that contains the list of items.");
        else if (Transform is { } transform) declaration.Set("transform", transform, string.Join(' ', Reasons));
    }
}
