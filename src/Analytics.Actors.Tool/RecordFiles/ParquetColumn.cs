namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>One leaf column of a Parquet file.</summary>
/// <param name="Index">The position among the leaf columns of the file.</param>
/// <param name="ValueLevel">The definition level of a value that is not null.</param>
/// <param name="ElementLevel">For a column in a list, the definition level from which an element exists. Null for any other column.</param>
internal sealed record ParquetColumn(string Name, int Index, int ValueLevel, int? ElementLevel, ParquetFormat Format)
{
    public CellType Type => Format.IsText && ElementLevel is null ? CellType.Text : CellType.Json;
}
