using Analytics.Actors.Node.Http.Stations;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Checks the pace of answers on virtual time.</summary>
public class QuestionBudgetTests
{
    private readonly FakeTimeProvider time = new();

    [Theory]
    [InlineData(100, 3_900, 4_300)]
    [InlineData(1 << 20, 30, 35)]
    public void A_flood_gets_a_limited_number_of_answers_per_second(int bytes, int least, int most)
    {
        var budget = new QuestionBudget(time);
        // An idle time earns no more than one burst.
        time.Advance(TimeSpan.FromHours(1));
        var begun = time.GetTimestamp();
        var answers = 0;
        for (; time.GetElapsedTime(begun) < TimeSpan.FromSeconds(1); answers++)
        {
            budget.Spend(QuestionBudget.CostOfAnswer(bytes));
            var pause = budget.RepayAsync();
            while (!pause.IsCompleted) time.Advance(TimeSpan.FromMilliseconds(1));
        }

        answers.ShouldBeInRange(least, most);
    }

    [Fact]
    public void Occasional_questions_never_pause()
    {
        var budget = new QuestionBudget(time);
        for (var count = 0; count < 1_000; count++)
        {
            budget.Spend(QuestionBudget.Round + QuestionBudget.CostOfAnswer(1_000));
            budget.RepayAsync().IsCompleted.ShouldBeTrue();
            time.Advance(TimeSpan.FromMilliseconds(5));
        }
    }
}
