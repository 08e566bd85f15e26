namespace Analytics.Actors.Core.Records;

/// <summary>The limits on the content of one record. Parsing stops at a limit, before the rest of the record takes memory.</summary>
internal static class RecordLimits
{
    /// <summary>The maximum number of bytes that an envelope adds to a station event.</summary>
    public const int EnvelopeBytes = 4096;

    /// <summary>The items of a list, including the invalid ones.</summary>
    public const int ItemsMax = 250_000;

    /// <summary>The fields of an item, without those of its nested objects.</summary>
    public const int FieldsMax = 50_000;

    public static readonly Rejection TooManyItems = new(
        "too-many-items", FormattableString.Invariant($"The list has more than {ItemsMax:N0} items. Send the data in several smaller records."));

    public static readonly Rejection TooManyFields = new(
        "too-many-fields", FormattableString.Invariant($"An object has more than {FieldsMax:N0} fields. Send data with many names as a list."));
}

/// <summary>A record exceeds one of the <see cref="RecordLimits"/>.</summary>
internal sealed class RecordLimitException(Rejection reason) : Exception(reason.Detail)
{
    public Rejection Reason => reason;
}
