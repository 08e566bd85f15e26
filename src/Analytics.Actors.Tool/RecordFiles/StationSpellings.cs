using System.Globalization;
using System.Text;
using Analytics.Actors.Core.Literals;
using static System.FormattableString;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Finds station ids that differ only in spelling, such as letter case. A node treats such ids as different stations.</summary>
internal sealed class StationSpellings
{
    public const string Kind = "station-spelling";

    // Each word is a letter followed by its accented forms. With invariant globalization, string.Normalize does not decompose them.
    private const string Accented = """
        AÀÁÂÃÄÅĀĂĄǍǞǠǺȀȂȦḀẠẢẤẦẨẪẬẮẰẲẴẶ BḂḄḆ CÇĆĈĊČḈ DĎḊḌḎḐḒ EÈÉÊËĒĔĖĘĚȄȆȨḔḖḘḚḜẸẺẼẾỀỂỄỆ FḞ GĜĞĠĢǦǴḠ HĤȞḢḤḦḨḪ IÌÍÎÏĨĪĬĮİǏȈȊḬḮỈỊ JĴ
        KĶǨḰḲḴ LĹĻĽḶḸḺḼ MḾṀṂ NÑŃŅŇǸṄṆṈṊ OÒÓÔÕÖŌŎŐƠǑǪǬȌȎȪȬȮȰṌṎṐṒỌỎỐỒỔỖỘỚỜỞỠỢ PṔṖ RŔŖŘȐȒṘṚṜṞ SŚŜŞŠȘṠṢṤṦṨ TŢŤȚṪṬṮṰ
        UÙÚÛÜŨŪŬŮŰŲƯǓǕǗǙǛȔȖṲṴṶṸṺỤỦỨỪỬỮỰ VṼṾ WŴẀẂẄẆẈ XẊẌ YÝŶŸȲẎỲỴỶỸ ZŹŻŽẐẒẔ ÆǢǼ ØǾ ƷǮ ΑΆ ΕΈ ΗΉ ΙΊΪ ΟΌ ΥΎΫ ΩΏ ϒϓϔ ІЇ АӐӒ ГЃ ЕЀЁӖ ЖӁӜ ЗӞ
        ИЍЙӢӤ КЌ ОӦ УЎӮӰӲ ЧӴ ЫӸ ЭӬ ѴѶ ӘӚ ӨӪ うゔ かが きぎ くぐ けげ こご さざ しじ すず せぜ そぞ ただ ちぢ つづ てで
        とど はばぱ ひびぴ ふぶぷ へべぺ ほぼぽ ゝゞ ウヴ カガ キギ クグ ケゲ コゴ
        サザ シジ スズ セゼ ソゾ タダ チヂ ツヅ テデ トド ハバパ ヒビピ フブプ ヘベペ ホボポ ワヷ ヰヸ ヱヹ ヲヺ ヽヾ
        """;

    private static readonly Dictionary<char, char> BaseForms = Accented.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
        .SelectMany(forms => forms[1..].Select(form => KeyValuePair.Create(form, forms[0]))).ToDictionary();

    private readonly HashSet<string> known = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> byPlainForm = new(StringComparer.Ordinal);
    private long count;

    /// <summary>The sentences of a warning, or null if no two ids are alike.</summary>
    public string? Warning => Example is null ? null : Invariant($"Stations whose id is another spelling of an earlier id: {count:N0}. {Example} ")
        + "They count as different stations. If they are one station, use one spelling.";

    /// <summary>A sentence about the first two ids that are alike, or null.</summary>
    public string? Example { get; private set; }

    /// <param name="place">Returns the place of the id, such as "in line 3".</param>
    public void Add(string station, Func<string> place)
    {
        if (!known.Add(station)) return;
        var plain = PlainForm(station);
        if (byPlainForm.TryAdd(plain, station)) return;
        count++;
        var earlier = byPlainForm[plain];
        var difference = earlier.Equals(station, StringComparison.OrdinalIgnoreCase) ? "letter case" : "spaces, accents, Unicode form or punctuation";
        Example ??= $"\"{TableColumn.Shorten(station)}\" {place()} differs from \"{TableColumn.Shorten(earlier)}\" only in {difference}.";
    }

    private static string PlainForm(string station)
    {
        var plain = new StringBuilder(station.Length);
        foreach (var sign in Numbering.WithoutFraction(station).TrimEnd('.').ToUpperInvariant())
        {
            // The separators of an EVSE id are optional.
            if (sign == '*' || char.IsWhiteSpace(sign) || char.GetUnicodeCategory(sign) == UnicodeCategory.Format) continue;
            if (sign is (>= '\u0300' and <= '\u036F') or '\u3099' or '\u309A') continue;
            if (sign is >= '\uAC00' and <= '\uD7A3') AppendJamo(plain, sign - '\uAC00');
            else if (sign is >= '！' and <= '～') plain.Append((char)(sign - '！' + '!'));
            else plain.Append(BaseForms.GetValueOrDefault(sign, sign));
        }

        return plain.ToString();
    }

    // The Unicode Standard, section 3.12, decomposes a Hangul syllable by arithmetic.
    private static void AppendJamo(StringBuilder plain, int syllable)
    {
        const int Vowels = 21, Finals = 28;
        plain.Append((char)('\u1100' + syllable / (Vowels * Finals))).Append((char)('\u1161' + syllable / Finals % Vowels));
        if (syllable % Finals > 0) plain.Append((char)('\u11A7' + syllable % Finals));
    }
}
