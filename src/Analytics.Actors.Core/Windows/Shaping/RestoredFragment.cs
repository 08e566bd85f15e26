using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Windows.Grids;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>A fragment that was stored or sent as JSON. Its accessors return what those of the original fragment returned.</summary>
internal sealed class RestoredFragment : InputFragment
{
    private static readonly string[] TimeFormats = ["yyyy-MM-dd HH:mm:ss", "yyyy-MM-ddTHH:mm:ss"];

    private readonly JsonFragment fields;
    private readonly Func<string, MeasuredSeries?>? findMeasured;

    private RestoredFragment(JsonFragment fields, FragmentForm form, int? filledPeriods, Range[] filledRanges, Func<string, MeasuredSeries?>? findMeasured)
    {
        this.fields = fields;
        this.findMeasured = findMeasured;
        Form = form;
        FilledPeriods = filledPeriods;
        FilledRanges = filledRanges;
    }

    public override IReadOnlyList<string> Names => fields.Names;

    internal override long SizeBytes => fields.SizeBytes;

    internal override int? FilledPeriods { get; }

    internal override IReadOnlyList<Range> FilledRanges { get; }

    internal override FragmentForm Form { get; }

    // Null if the fields are no grid. A topic can have become a grid after its fields were stored.
    private DateTime[]? Times => Form.GridPeriodMs > 0 && Names.Count > 0 ? field ??= ParseTimes(fields.JsonAt(0).Span, Form.GridPeriodMs) : null;

    /// <param name="findMeasured">Returns a series of a grid without the values that were filled in.</param>
    public static InputFragment Of(
        JsonFragment fields, FragmentForm form, Func<InputFragment, InputFragment?> restoreView, int? filledPeriods = null,
        Range[]? filledRanges = null, Func<string, MeasuredSeries?>? findMeasured = null)
    {
        if (form.IsView && restoreView(fields) is { } view) return view;
        return new RestoredFragment(fields, form, filledPeriods, filledRanges ?? [], findMeasured);
    }

    public override ReadOnlyMemory<byte> GetJson(string name) => fields.GetJson(name);

    public override bool TryGetSeries(string name, out NumericSeries series)
    {
        series = default;
        var isKeyList = Form.HasKeys && Names is [_, var second, ..] && name == second && Times is not null;
        return !isKeyList && fields.TryGetSeries(name, out series);
    }

    public override bool TryGetTimes(string name, out ReadOnlyMemory<DateTime> times)
    {
        var found = Names is [var first, ..] && name == first ? Times : null;
        times = found;
        return found is not null;
    }

    internal override MeasuredSeries? FindMeasured(string name) => findMeasured?.Invoke(name);

    private static DateTime[]? ParseTimes(ReadOnlySpan<byte> json, long periodMs)
    {
        var reader = new Utf8JsonReader(json);
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartArray) return null;
        List<DateTime> times = [];
        while (reader.Read() && reader.TokenType == JsonTokenType.String)
        {
            if (!DateTime.TryParseExact(reader.GetString(), TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time)) return null;
            times.Add(time);
        }

        if (reader.TokenType != JsonTokenType.EndArray) return null;
        return periodMs % 1_000 == 0 || times.Count == 0 ? [.. times] : WithMilliseconds(times, periodMs);
    }

    // The JSON has whole seconds. The periods are the earliest consecutive ones that start within these seconds.
    private static DateTime[] WithMilliseconds(List<DateTime> seconds, long periodMs)
    {
        var earliestMs = seconds.Select((second, row) => (long)(second - DateTime.UnixEpoch).TotalMilliseconds - (row * periodMs)).Max();
        var firstPeriod = (earliestMs + periodMs - 1) / periodMs;
        var epoch = DateTime.SpecifyKind(DateTime.UnixEpoch, DateTimeKind.Unspecified);
        return [.. seconds.Select((_, row) => epoch.AddMilliseconds((firstPeriod + row) * periodMs))];
    }
}
