using static System.FormattableString;

namespace Analytics.Actors.Tool.Suggest.Sessions;

/// <summary>Counts rows, adds up their energy, and keeps the place of the first row.</summary>
internal sealed class RowTally
{
    private double totalKwh;
    private string? firstPlace;

    public long Count { get; private set; }

    public void Add(double? kwh, Func<string> place)
    {
        Count++;
        totalKwh += kwh ?? 0;
        firstPlace ??= place();
    }

    /// <summary>Returns the part of a sentence, such as "2, with 9.5 kWh, first in line 3".</summary>
    public override string ToString() => Invariant($"{Count:N0}, {(totalKwh == 0 ? "" : Invariant($"with {totalKwh:#,0.#} kWh, "))}first {firstPlace}");
}
