using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The sections below the table of the <c>sources</c> command.</summary>
internal static class WaitText
{
    /// <summary>Returns an empty string if no topic waits and no input is skipped.</summary>
    public static string Of(IEnumerable<SourceView> sources, DateTimeOffset now)
    {
        var waits = TopicWait.Combine(sources.SelectMany(source => TopicWait.Read(source.Waits)));
        var waiting = waits.Where(wait => wait.Reason != WaitReason.None)
            .Select(wait => Entry(WaitViews.Cause(wait), WaitViews.Detail(wait, now.ToUnixTimeMilliseconds()))).ToList();
        return (waiting.Count > 0 ? $"\n\nWaiting:{string.Concat(waiting)}" : "")
            + (WaitViews.Stalled(waits) is { } stalled ? $"\n\nSkipped:{Entry(stalled, WaitViews.StalledAdvice)}" : "");
    }

    private static string Entry(string what, string detail) => $"\n- {Tables.Visible(what)}" + (detail.Length > 0 ? $"\n  {Tables.Visible(detail)}" : "");
}
