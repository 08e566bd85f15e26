using System.Globalization;
using System.IO.Compression;

namespace Analytics.Actors.Tool.RecordFiles.Workbooks;

/// <summary>Reads the sheets of an <c>.xlsx</c> file. The work depends on the number of cells in the file, and not on their addresses.</summary>
/// <remarks>ExcelDataReader visits every address up to the last formatted cell, and does not tell a formula without a result from an empty cell.</remarks>
internal sealed class XlsxWorkbook
{
    private const long Megabyte = 1024 * 1024;

    private readonly string file;
    private readonly CancellationToken cancellation;
    private readonly Dictionary<string, ZipArchiveEntry> parts = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<string> sharedStrings = [];
    private readonly List<NumberKind> styles = [];
    private bool countsFrom1904;
    private bool awaitsCalculation;

    private XlsxWorkbook(string file, ZipArchive archive, CancellationToken cancellation)
    {
        this.file = file;
        this.cancellation = cancellation;
        if (archive.Entries.Sum(entry => (double)entry.Length) > WorkbookLimits.BytesMax)
            throw WorkbookLimits.Exceeded(file, $"the uncompressed workbook exceeds the limit of {WorkbookLimits.BytesMax / Megabyte:N0} MB");
        foreach (var entry in archive.Entries) parts.TryAdd(entry.FullName.Replace('\\', '/'), entry);
    }

    /// <param name="content">The stream must stay open while the sheets are read.</param>
    public static List<Sheet> Read(string file, Stream content, CancellationToken cancellation)
    {
        var workbook = new XlsxWorkbook(file, new ZipArchive(content, ZipArchiveMode.Read, leaveOpen: true), cancellation);
        var main = PathOf(workbook.ReadRelationships(""), "officeDocument") ?? "xl/workbook.xml";
        var related = workbook.ReadRelationships(main);
        var sheets = workbook.ReadSheets(main, related);
        workbook.ReadStyles(PathOf(related, "styles") ?? "xl/styles.xml");
        foreach (var xml in workbook.Elements(PathOf(related, "sharedStrings") ?? "xl/sharedStrings.xml"))
            if (xml.Name == "si") workbook.sharedStrings.Add(xml.ReadText());
        return sheets;
    }

    // The beginning of a type differs in Strict Open XML.
    private static string? PathOf(Dictionary<string, (string Type, string Path)> related, string type) =>
        related.Values.FirstOrDefault(target => target.Type.EndsWith($"/{type}", StringComparison.Ordinal)).Path;

    // Returns the parts that a part refers to, by their ids. The empty path stands for the archive.
    private Dictionary<string, (string Type, string Path)> ReadRelationships(string source)
    {
        var folder = source[..(source.LastIndexOf('/') + 1)];
        Dictionary<string, (string Type, string Path)> related = new(StringComparer.Ordinal);
        foreach (var xml in Elements($"{folder}_rels/{source[folder.Length..]}.rels"))
        {
            if (xml.Attribute("Id") is not { } id || xml.Attribute("Target") is not { } target || xml.Attribute("TargetMode") == "External") continue;
            related[id] = (xml.Attribute("Type") ?? "", Uri.UnescapeDataString(new Uri(new Uri($"file:///{folder}"), target).AbsolutePath[1..]));
        }

        return related;
    }

    private List<Sheet> ReadSheets(string path, Dictionary<string, (string Type, string Path)> related)
    {
        List<Sheet> sheets = [];
        foreach (var xml in Elements(path))
        {
            if (xml.Name == "workbookPr") countsFrom1904 |= xml.Attribute("date1904") is "1" or "true";
            else if (xml.Name == "calcPr") awaitsCalculation = xml.Attribute("fullCalcOnLoad") is "1" or "true";
            // A macro module is listed as a sheet with an empty id.
            else if (xml.Name == "sheet" && xml.Attribute("id") is { Length: > 0 } id)
            {
                var name = xml.Attribute("name") ?? "";
                // Each part belongs to one sheet, so that the size of the archive limits the work.
                if (!related.TryGetValue(id, out var target) || !parts.Remove(target.Path, out var part))
                    throw new InvalidDataException($"the sheet \"{name}\" is missing");
                sheets.Add(new Sheet(name, xml.Attribute("state") is null or "visible", takeMerged => ReadRows(part, takeMerged)));
            }
        }

        return sheets;
    }

    private void ReadStyles(string path)
    {
        Dictionary<int, NumberKind> custom = [];
        var section = "";
        foreach (var xml in Elements(path))
        {
            if (xml.Depth == 1) section = xml.Name;
            var format = xml.Number("numFmtId") ?? 0;
            if (section == "numFmts" && xml.Attribute("formatCode") is { } code) custom[format] = CellText.KindOf(code);
            else if (section == "cellXfs" && xml.Name == "xf") styles.Add(custom.GetValueOrDefault(format, CellText.KindOf(format)));
        }
    }

    // Stops at each element of a part whose content is held in memory. A missing part has no elements.
    private IEnumerable<XmlPart> Elements(string path)
    {
        if (!parts.TryGetValue(path, out var part)) yield break;
        if (part.Length > WorkbookLimits.HeldBytesMax)
            throw WorkbookLimits.Exceeded(file, $"the part {path} of the workbook exceeds the limit of {WorkbookLimits.HeldBytesMax / Megabyte:N0} MB");
        using var xml = new XmlPart(file, part, cancellation);
        while (xml.Next()) yield return xml;
    }

    private IEnumerable<SheetRow> ReadRows(ZipArchiveEntry part, Action<MergedRange> takeMerged)
    {
        using var xml = new XmlPart(file, part, cancellation);
        var row = new SheetRow(0, []);
        var column = -1;
        while (xml.Next())
        {
            // Some programs write one row as several elements with the same number.
            if (xml is { Name: "row", Depth: 2 } && (xml.Number("r") ?? row.Line + 1) is var line && line != row.Line)
            {
                if (row.Cells.Count > 0) yield return row;
                row = new SheetRow(line, []);
                column = -1;
            }
            else if (xml is { Name: "c", Depth: 3 })
            {
                column = CellAddress.Parse(xml.Attribute("r"))?.Column ?? column + 1;
                if (Math.Max(column, row.Cells.Count) >= CellAddress.ColumnsMax) throw new InvalidDataException("a row has too many columns");
                if (ReadCell(xml, column) is var cell && (cell.Text.Length > 0 || cell.LacksResult)) row.Cells.Add(cell);
            }
            else if (xml.Name == "mergeCell" && xml.Attribute("ref")?.Split(':') is [var from, var to]
                && CellAddress.Parse(from) is { } first && CellAddress.Parse(to) is { } last)
            {
                takeMerged(new MergedRange(first.Column, first.Line, last.Line));
            }
        }

        if (row.Cells.Count > 0) yield return row;
    }

    private SheetCell ReadCell(XmlPart xml, int column)
    {
        var type = xml.Attribute("t");
        var kind = styles.ElementAtOrDefault(xml.Number("s") ?? 0);
        var depth = xml.Depth;
        var isFormula = false;
        string? value = null;
        while (xml.NextWithin(depth))
        {
            if (xml.Name == "f") isFormula = true;
            else if (xml.Name is "v" or "is" && xml.ReadText() is var text && string.IsNullOrEmpty(value)) value = text;
        }

        // In place of a result, openpyxl writes an empty number, and XlsxWriter writes 0 and requests a calculation.
        var lacksResult = isFormula && (value is null || (value.Length == 0 && type != "str") || (value == "0" && awaitsCalculation));
        return new SheetCell(column, string.IsNullOrEmpty(value) ? "" : TextOf(value, type, kind), lacksResult);
    }

    private string TextOf(string value, string? type, NumberKind kind) => type switch
    {
        "s" => sharedStrings[int.Parse(value, CultureInfo.InvariantCulture)],
        "b" => value is "1" or "true" ? bool.TrueString : bool.FalseString,
        null or "n" when double.TryParse(value, CultureInfo.InvariantCulture, out var number) => CellText.Of(number, kind, countsFrom1904),
        "d" => CellText.OfIsoTime(value),
        _ => value,
    };
}
