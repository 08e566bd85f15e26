using System.Text.RegularExpressions;
using Markdig;
using Markdig.Extensions.AutoIdentifiers;
using Markdig.Renderers.Html;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace Analytics.Actors.Tests.Tidy;

/// <summary>
/// Checks that every relative link in every Markdown document points to a file or folder of the repository, and that its anchor names a heading
/// there. A link to a file that has moved is worse than no link.
/// </summary>
public partial class DocumentLinkTests
{
    private static readonly MarkdownPipeline GitHubForm =
        new MarkdownPipelineBuilder().UsePipeTables().UseAutoIdentifiers(AutoIdentifierOptions.GitHub).Build();

    [Fact]
    public void Every_relative_link_in_the_documents_resolves()
    {
        var documents = Documents().ToList();
        documents.Select(document => Path.GetRelativePath(Repository.Root, document)).ShouldContain("README.md");
        var broken = documents.SelectMany(document => Broken(document, File.ReadAllText(document))).ToList();
        broken.ShouldBeEmpty("correct the link, or the document that should be there:\n" + string.Join('\n', broken));
    }

    [Theory]
    [InlineData("see [x](src/Nowhere.cs)", "src/Nowhere.cs")]
    [InlineData("<pre>\n<a href=\"src/Nowhere.cs\">x</a>\n</pre>", "src/Nowhere.cs")]
    [InlineData("![x](picture.png \"title\")", "picture.png")]
    [InlineData("[x]\n\n[x]: nowhere.md", "nowhere.md")]
    [InlineData("[x](src/analytics.actors.core)", "src/analytics.actors.core")]
    [InlineData("[x](../outside.md)", "../outside.md")]
    [InlineData("[x](/LICENSE)", "/LICENSE")]
    [InlineData("# A heading\n[x](#another-heading)", "#another-heading")]
    [InlineData("[x](README.md#no-such-heading)", "README.md#no-such-heading")]
    public void A_broken_link_is_detected(string text, string link) =>
        Broken(Path.Combine(Repository.Root, "document.md"), text).ShouldHaveSingleItem().ShouldContain($"\"{link}\"");

    [Theory]
    [InlineData("[x](LICENSE), [y](src), [z](<src/Analytics.Actors.Core/>)")]
    [InlineData("[x](https://example.com/nowhere), [y](mailto:nobody@example.com)")]
    [InlineData("`[x](nowhere.md)`")]
    [InlineData("```\n[x](nowhere.md)\n```")]
    [InlineData("    $ a command of an example\n\n~~~~\n```\n[x](nowhere.md)\n~~~~")]
    [InlineData("## Who `knows` what? (1, 2)\n[x](#who-knows-what-1-2)")]
    [InlineData("# Same\n# Same\n[x](#same), [y](#same-1)")]
    public void Valid_links_external_links_and_code_samples_are_not_reported(string text) =>
        Broken(Path.Combine(Repository.Root, "document.md"), text).ShouldBeEmpty();

    private static IEnumerable<string> Broken(string document, string text)
    {
        var parsed = Markdig.Markdown.Parse(text, GitHubForm);
        foreach (var target in Links(parsed).Distinct())
        {
            if (Wrong(document, parsed, target) is { } reason) yield return $"{Path.GetRelativePath(Repository.Root, document)}: \"{target}\": {reason}";
        }
    }

    private static string? Wrong(string document, MarkdownDocument parsed, string target)
    {
        if (Scheme().IsMatch(target) || target.StartsWith("//", StringComparison.Ordinal)) return null;
        if (target.StartsWith('/')) return "must be relative to the document: it would lead to the site's root, not the repository's";
        var parts = target.Split('#', 2);
        var path = parts[0].Length == 0 ? document : Path.GetFullPath(Path.Combine(Path.GetDirectoryName(document)!, Uri.UnescapeDataString(parts[0])));
        if (Path.GetRelativePath(Repository.Root, path).StartsWith("..", StringComparison.Ordinal)) return "leads out of the repository";
        if (parts[0].Length > 0 && !Exists(path)) return "there is no such file or folder";
        if (parts.Length == 1 || !path.EndsWith(".md", StringComparison.Ordinal)) return null;
        var headings = Anchors(parts[0].Length == 0 ? parsed : Markdig.Markdown.Parse(File.ReadAllText(path), GitHubForm));
        return headings.Contains(parts[1]) ? null : $"there is no such heading; there are: {string.Join(", ", headings)}";
    }

    // Compare names case-sensitively, even on a case-insensitive file system.
    private static bool Exists(string path)
    {
        var current = Repository.Root;
        foreach (var name in Path.GetRelativePath(Repository.Root, path).Split(Path.DirectorySeparatorChar, StringSplitOptions.RemoveEmptyEntries))
        {
            if (name == ".") continue;
            if (!Directory.Exists(current) || !Directory.EnumerateFileSystemEntries(current).Any(entry => Path.GetFileName(entry) == name)) return false;
            current = Path.Combine(current, name);
        }

        return true;
    }

    private static IEnumerable<string> Links(MarkdownDocument parsed)
    {
        var html = parsed.Descendants<HtmlBlock>().Select(block => block.Lines.ToString()).Concat(parsed.Descendants<HtmlInline>().Select(tag => tag.Tag));
        return parsed.Descendants<LinkInline>().Select(link => link.Url ?? "")
            .Concat(html.SelectMany(text => HtmlLink().Matches(text)).Select(match => match.Groups["target"].Value));
    }

    private static List<string> Anchors(MarkdownDocument parsed) => [.. parsed.Descendants<HeadingBlock>().Select(heading => heading.GetAttributes().Id!)];

    private static IEnumerable<string> Documents()
    {
        string[] skipped = ["bin", "obj", "node_modules", "TestResults"];
        var open = new Stack<string>([Repository.Root]);
        while (open.TryPop(out var folder))
        {
            foreach (var document in Directory.EnumerateFiles(folder, "*.md")) yield return document;
            foreach (var inside in Directory.EnumerateDirectories(folder))
            {
                var name = Path.GetFileName(inside);
                if (!name.StartsWith('.') && !skipped.Contains(name)) open.Push(inside);
            }
        }
    }

    // Markdig does not parse the attributes of HTML.
    [GeneratedRegex("(?:href|src|srcset)=\"(?<target>[^\"]*)\"")]
    private static partial Regex HtmlLink();

    [GeneratedRegex("^[a-zA-Z][a-zA-Z0-9+.-]*:")]
    private static partial Regex Scheme();
}
