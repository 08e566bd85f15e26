namespace Analytics.Actors.Charging.Logs;

/// <summary>Finds the closing bracket of a frame. It does not validate the text, so that an invalid frame reaches the views.</summary>
internal struct FrameScanner
{
    private int depth;
    private char quote;

    public readonly bool IsClosed => depth == 0;

    /// <summary>Returns the length of the part that belongs to the frame. The first text must begin with the opening bracket.</summary>
    public int Scan(ReadOnlySpan<char> text)
    {
        for (var index = 0; index < text.Length; index++)
        {
            var character = text[index];
            if (quote != default)
            {
                if (character == '\\') index++;
                else if (character == quote) quote = default;
            }
            else if (character is '"' or '\'') quote = character;
            else if (character == '[') depth++;
            else if (character == ']' && --depth == 0) return index + 1;
        }

        return text.Length;
    }
}
