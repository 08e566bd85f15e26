namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>
/// Limits the values that a shape fills in. If every entry has its own field or key, a table of all entries and all names would grow with the square of
/// the data.
/// </summary>
internal static class AbsentValues
{
    private const long CountMin = 1_000_000, PerPresentValue = 20;

    /// <param name="names">What the columns are, such as "fields".</param>
    /// <exception cref="ShapeException">The table has too many absent values.</exception>
    public static void RequireFew(long entries, long columns, long presentCount, string names)
    {
        if (entries * columns <= CountMin + (PerPresentValue * presentCount)) return;
        throw new ShapeException(FormattableString.Invariant(
            $"The window's {entries:N0} entries have {columns:N0} different {names}, but only {presentCount:N0} values. Use a smaller \"window\"."));
    }
}
