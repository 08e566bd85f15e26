namespace Analytics.Actors.Core.Records;

/// <summary>The W3C headers <c>traceparent</c> and <c>tracestate</c> as one text.</summary>
internal static class TraceText
{
    /// <summary>W3C lets a system drop a longer state.</summary>
    public const int StateLengthMax = 512;

    /// <summary>Joins both headers into the one string that travels with a record: <c>traceparent;tracestate</c>.</summary>
    public static string? Join(string? parent, string? state) =>
        parent is null || state is not { Length: > 0 and <= StateLengthMax } ? parent : $"{parent};{state}";

    /// <summary>The inverse of <see cref="Join"/>.</summary>
    public static (string Parent, string? State) Split(string context) =>
        context.IndexOf(';') is >= 0 and var at ? (context[..at], context[(at + 1)..]) : (context, null);
}
