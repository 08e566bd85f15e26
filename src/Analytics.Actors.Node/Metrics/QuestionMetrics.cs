using System.Diagnostics.Metrics;

namespace Analytics.Actors.Node.Metrics;

/// <summary>The metrics of the questions that applications ask stations.</summary>
internal sealed class QuestionMetrics(Meter meter)
{
    private readonly Counter<long> questions = meter.CreateCounter<long>("data_analysis_questions_total", null,
        "Questions to stations by outcome: answered, overloaded or failed. The node that answers or refuses a question counts it.");

    public void Answered() => Add("answered");

    public void Refused(bool isOverloaded) => Add(isOverloaded ? "overloaded" : "failed");

    private void Add(string outcome) => questions.Add(1, new KeyValuePair<string, object?>("outcome", outcome));
}
