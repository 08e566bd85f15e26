using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>
/// The detected layout of a topic's records: the envelope, the items, their fields, and the field that holds the station id.
/// </summary>
/// <param name="Envelope">The envelope forms, as in the pipeline file. The key can be omitted if each record is one item.</param>
/// <param name="Station">The station id field; null if none was found.</param>
internal sealed record RecordLayout(
    IReadOnlyList<EnvelopeForm> Envelope, IReadOnlyList<SampleItem> Items, IReadOnlyList<FieldProfile> Fields, FieldProfile? Station)
{
    private const int ItemsMax = 50_000;

    private int Rank => Station is null ? 0 : FieldNameHints.StationRank(Station.Path);

    /// <summary>Returns the layout with the most likely station id field.</summary>
    public static RecordLayout Of(RecordSample sample)
    {
        var alone = Of(sample, new EnvelopeForm(EnvelopeKind.Object));
        var list = Of(sample, new EnvelopeForm(EnvelopeKind.List));
        if (list.Items.Count > 0) return alone.Items.Count == 0 ? list : Of(sample, list.Envelope[0], alone.Envelope[0]);
        var within = alone.Fields.Where(profile => profile.ObjectLists > 0 && !profile.Path.Contains('.', StringComparison.Ordinal))
            .Select(profile => Of(sample, new EnvelopeForm(EnvelopeKind.Member, profile.Path))).MaxBy(form => form.Rank);
        // If the station id is beside the list, the list is part of the item. If the list is the only field, it holds the items.
        if (within is null || ((within.Rank == 0 || within.Rank < alone.Rank) && alone.Fields.Count > 1)) return alone;
        var both = Of(sample, within.Envelope[0], alone.Envelope[0]);
        // A few invalid records do not justify another envelope form.
        return within.Rank > 0 && both.Rank == within.Rank && both.Station!.Count > within.Station!.Count * 1.05 ? both : within;
    }

    private static RecordLayout Of(RecordSample sample, params EnvelopeForm[] forms)
    {
        // A record that contains the list is not an item itself.
        var lists = forms.Select(form => form.Member).OfType<string>().ToList();
        List<SampleItem> items =
        [
            .. forms.SelectMany(form => sample.Items(form).Where(item => form.Kind != EnvelopeKind.Object
                || !lists.Exists(list => item.Json.TryGetProperty(list, out _)))).Take(ItemsMax),
        ];
        var profiles = FieldProfile.Of(items.Select(item => item.Json));
        var station = profiles.Where(profile => profile.IsScalar && profile.Booleans == 0 && MayBeStationId(profile, items.Count))
            .MaxBy(profile => FieldNameHints.StationRank(profile.Path));
        return new RecordLayout(forms, items, profiles, station);
    }

    // A field that is unique across many items identifies the item. Only a field with a station-like name may be unique or often missing.
    private static bool MayBeStationId(FieldProfile profile, int items) => FieldNameHints.StationRank(profile.Path) switch
    {
        > FieldNameHints.Unlikely => profile.Count * 5 >= items,
        > 0 => profile.Count * 2 > items && (profile.Distinct < profile.Count || profile.Count < 20),
        _ => false,
    };

    /// <summary>Returns the station id of an item, or null if the item has none.</summary>
    public string? StationOf(SampleItem item) =>
        Station is not null && FieldProfile.At(item.Json, Station.Path) is { } id ? id.ToString() : null;
}
