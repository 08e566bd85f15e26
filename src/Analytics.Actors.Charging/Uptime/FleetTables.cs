using System.Text.Json;
using System.Text.Json.Serialization;

namespace Analytics.Actors.Charging.Uptime;

/// <summary>The validated table of chargers and table of excluded periods. They apply when timelines are read, and change no state.</summary>
internal sealed record FleetTables(IReadOnlyList<ChargerRow> Chargers, IReadOnlyList<ExcludedRow> Excluded)
{
    public static readonly FleetTables None = new([], []);

    private static readonly JsonSerializerOptions Form = new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull };

    /// <summary>The names of the files, for messages.</summary>
    public string ChargersFile { get; init; } = "";

    /// <inheritdoc cref="ChargersFile"/>
    public string ExcludedFile { get; init; } = "";

    /// <summary>The further columns of the table of chargers.</summary>
    public IReadOnlyList<string> LabelColumns { get; init; } = [];

    /// <summary>Complete warnings, each of which begins with its kind.</summary>
    public IReadOnlyList<string> ChargersWarnings { get; init; } = [];

    /// <inheritdoc cref="ChargersWarnings"/>
    public IReadOnlyList<string> ExcludedWarnings { get; init; } = [];

    public static FleetTables Parse(string? json) => json is null ? None : JsonSerializer.Deserialize<FleetTables>(json, Form)!;

    public string ToJson() => JsonSerializer.Serialize(this, Form);
}

/// <param name="Labels">One value for each of <see cref="FleetTables.LabelColumns"/>.</param>
internal sealed record ChargerRow(
    long Line, string Charger, string? Site, long? FromMs, long? UntilMs, string? Replaces, IReadOnlyList<string> Labels);

internal sealed record ExcludedRow(long Line, long FromMs, long? UntilMs, string? Site, string? Charger, string? Connector, string? Reason = null);
