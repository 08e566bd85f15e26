using System.Globalization;
using System.Net;
using System.Text;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>One series of a chart.</summary>
/// <param name="Style">The CSS class that sets its color.</param>
/// <param name="Values">One value per position of the chart. NaN is a gap.</param>
internal sealed record ChartSeries(string Name, string Style, IReadOnlyList<double> Values);

/// <summary>The vertical axis of a chart.</summary>
internal sealed record ChartAxis(int Height = 250, bool IncludesZero = true);

/// <summary>Draws line and bar charts as inline SVG, which needs neither scripts nor a network. All text is escaped.</summary>
internal static class SvgChart
{
    private const int Width = 560, Left = 56, Right = 34, Top = 10, Bottom = 26, LabelsMax = 5;
    private const int BarLeft = 130, BarRow = 22, BarLabelMax = 18, MarkersMax = 48, ColumnWidthMax = 48;

    /// <param name="positions">The ascending positions on the horizontal axis.</param>
    /// <param name="step">The usual distance between positions. A line is interrupted where the distance is clearly larger.</param>
    public static string Lines(
        string title, IReadOnlyList<long> positions, long step, Func<long, string> label, IReadOnlyList<ChartSeries> series,
        ChartAxis? axis = null)
    {
        var scale = Scale.Of(series, axis ?? new());
        var svg = Axes(scale, positions, X, label);
        foreach (var line in series.Reverse())
        {
            svg.Append(CultureInfo.InvariantCulture, $"<g class=\"{line.Style}\"><path class=\"line\" d=\"");
            var known = Enumerable.Range(0, positions.Count).Where(index => !double.IsNaN(line.Values[index])).ToList();
            foreach (var index in known)
                svg.Append(CultureInfo.InvariantCulture,
                    $"{(Continues(line, index) ? 'L' : 'M')}{X(positions[index]):0.#} {Y(line.Values[index]):0.#}");
            svg.Append("\"/>");
            foreach (var index in known.Where(
                index => positions.Count <= MarkersMax || !(Continues(line, index) || Continues(line, index + 1))))
            {
                svg.Append(CultureInfo.InvariantCulture,
                    $"<circle cx=\"{X(positions[index]):0.#}\" cy=\"{Y(line.Values[index]):0.#}\" r=\"2.5\">")
                    .Append(Tooltip(line, label(positions[index]), index)).Append("</circle>");
            }

            svg.Append("</g>");
        }

        return Figure(title, series, scale.Height, svg);

        double X(long position) =>
            Left + (Width - Left - Right) * (positions[^1] == positions[0]
                ? 0.5 : (double)(position - positions[0]) / (positions[^1] - positions[0]));

        double Y(double value) => YOf(scale, value);

        bool Continues(ChartSeries line, int index) =>
            index > 0 && index < positions.Count && positions[index] - positions[index - 1] <= step * 1.5
            && !double.IsNaN(line.Values[index]) && !double.IsNaN(line.Values[index - 1]);
    }

    /// <summary>Draws one vertical bar per position. The values must not be negative.</summary>
    /// <param name="step">The smallest distance between positions.</param>
    public static string Columns(
        string title, IReadOnlyList<long> positions, long step, Func<long, string> label, ChartSeries series, ChartAxis? axis = null)
    {
        var scale = Scale.Of([series], axis ?? new());
        var slot = (Width - Left - Right) * (double)step / (positions[^1] - positions[0] + step);
        var width = Math.Clamp(slot * 0.8, 0.5, ColumnWidthMax);
        var svg = Axes(scale, positions, X, label);
        foreach (var (index, value) in series.Values.Index().Where(entry => !double.IsNaN(entry.Item)))
        {
            var (x, y) = (X(positions[index]) - width / 2, YOf(scale, value));
            svg.Append(CultureInfo.InvariantCulture, $"<rect class=\"{series.Style}\" x=\"{x:0.#}\" y=\"{y:0.#}\" width=\"{width:0.#}\" ")
                .Append(CultureInfo.InvariantCulture,
                    $"height=\"{scale.Height - Bottom - y:0.#}\">{Tooltip(series, label(positions[index]), index)}</rect>");
        }

        return Figure(title, [series], scale.Height, svg);

        double X(long position) => Left + slot * (0.5 + (double)(position - positions[0]) / step);
    }

    /// <summary>Draws one row of horizontal bars per label. The values must not be negative.</summary>
    public static string Bars(string title, IReadOnlyList<string> labels, IReadOnlyList<ChartSeries> series)
    {
        var svg = new StringBuilder();
        var scale = Scale.Of(series, new());
        var height = Top + labels.Count * BarRow + Bottom;
        var thickness = (BarRow - 6.0) / series.Count;
        foreach (var tick in scale.Ticks)
        {
            svg.Append(CultureInfo.InvariantCulture, $"<path class=\"grid\" d=\"M{BarLeft + Length(tick):0.#} {Top}V{height - Bottom}\"/>");
            Text(svg, BarLeft + Length(tick), height - 8, "middle", Tick(tick));
        }

        foreach (var (row, label) in labels.Index())
        {
            Text(svg, BarLeft - 6, Top + row * BarRow + 13, "end", Terminal.Screen.Truncate(label, BarLabelMax));
            foreach (var (index, bars) in series.Index().Where(bars => !double.IsNaN(bars.Item.Values[row])))
            {
                svg.Append(CultureInfo.InvariantCulture,
                    $"<rect class=\"{bars.Style}\" x=\"{BarLeft}\" y=\"{Top + row * BarRow + index * thickness:0.#}\" ")
                    .Append(CultureInfo.InvariantCulture, $"width=\"{Length(bars.Values[row]):0.#}\" height=\"{thickness:0.#}\">")
                    .Append(Tooltip(bars, label, row)).Append("</rect>");
            }
        }

        return Figure(title, series, height, svg);

        double Length(double value) => (Width - BarLeft - Right) * scale.Fraction(value);
    }

    private static StringBuilder Axes(Scale scale, IReadOnlyList<long> positions, Func<long, double> xOf, Func<long, string> label)
    {
        var svg = new StringBuilder();
        foreach (var tick in scale.Ticks)
        {
            svg.Append(CultureInfo.InvariantCulture, $"<path class=\"grid\" d=\"M{Left} {YOf(scale, tick):0.#}H{Width - Right}\"/>");
            Text(svg, Left - 6, YOf(scale, tick) + 4, "end", Tick(tick));
        }

        var labelledX = double.MinValue;
        foreach (var position in positions.Where(position => xOf(position) - labelledX >= (Width - Left - Right) / (double)LabelsMax))
            Text(svg, labelledX = xOf(position), scale.Height - 8, "middle", label(position));
        return svg;
    }

    private static double YOf(Scale scale, double value) => scale.Height - Bottom - (scale.Height - Top - Bottom) * scale.Fraction(value);

    private static string Figure(string title, IReadOnlyList<ChartSeries> series, int height, StringBuilder svg)
    {
        var caption = WebUtility.HtmlEncode(title);
        var legend = string.Concat(series.Select(one => $"<span><i class=\"{one.Style}\"></i>{WebUtility.HtmlEncode(one.Name)}</span>"));
        return string.Create(CultureInfo.InvariantCulture, $"""
            <figure><figcaption>{caption}</figcaption><div class="legend">{legend}</div>
            <svg viewBox="0 0 {Width} {height}" role="img" aria-label="{caption}">{svg}</svg></figure>

            """);
    }

    private static string Tooltip(ChartSeries series, string label, int index) =>
        $"<title>{WebUtility.HtmlEncode($"{series.Name}, {label}: {EvaluationTables.Number(series.Values[index])}")}</title>";

    private static void Text(StringBuilder svg, double x, double y, string anchor, string text) =>
        svg.Append(CultureInfo.InvariantCulture,
            $"<text x=\"{x:0.#}\" y=\"{y:0.#}\" text-anchor=\"{anchor}\">{WebUtility.HtmlEncode(text)}</text>");

    private static string Tick(double value) => value.ToString("G6", CultureInfo.InvariantCulture);

    /// <summary>A value axis that ends at round numbers.</summary>
    private readonly record struct Scale(double Step, int First, int Last, int Height)
    {
        // Larger values are drawn at the edge, so that the arithmetic of the axis cannot overflow.
        private const double Limit = 1e200;

        public IEnumerable<double> Ticks => Enumerable.Range(First, Last - First + 1).Select(Times);

        public static Scale Of(IReadOnlyList<ChartSeries> series, ChartAxis axis)
        {
            var values = series.SelectMany(one => one.Values).Where(value => !double.IsNaN(value)).ToList();
            // Without 0, the axis covers at least 1, so that equal values have a scale too.
            values.Add(axis.IncludesZero || values.Count == 0 ? 0 : values.Max() - 1);
            var (low, high) = (Math.Max(values.Min(), -Limit), Math.Min(values.Max(), Limit));
            if (high - low < 1 / Limit) return new Scale(1, 0, 1, axis.Height);
            var magnitude = Math.Pow(10, Math.Floor(Math.Log10((high - low) / 5)));
            var step = magnitude * ((high - low) / 5 / magnitude) switch { <= 1 => 1, <= 2 => 2, <= 5 => 5, _ => 10 };
            return new Scale(step, (int)Math.Floor(low / step), (int)Math.Ceiling(high / step), axis.Height);
        }

        public double Fraction(double value) => Math.Clamp((value / Step - First) / (Last - First), 0, 1);

        private double Times(int count) => count * Step;
    }
}
