namespace Analytics.Actors.Core.Records;

/// <summary>A list has more items than the caller of <see cref="RecordSplitter"/> allows. Parsing stops before the remaining items take memory.</summary>
internal sealed class TooManyItemsException(int itemsMax) : Exception($"The list has more than {itemsMax} items.");
