using Analytics.Actors.Engine.Brokers;

namespace Analytics.Actors.Tests.Engine.Brokers;

public sealed class BrokerAdmissionTests
{
    private static readonly BrokerAdmission Mirror = new()
    {
        HasClusterId = true, HasSameTopic = false, HasOtherRecords = false, AreOthersRunning = false, HasOldRecords = true, IsReader = true,
    };

    [Fact]
    public void Other_brokers_are_adopted_only_by_a_reader_of_a_stopped_cluster_and_only_without_old_records()
    {
        Mirror.Decide().ShouldBe(Admission.NeedsSwitch);
        (Mirror with { HasOldRecords = false }).Decide().ShouldBe(Admission.NewLogs);
        (Mirror with { HasOldRecords = false, AreOthersRunning = true }).Decide().ShouldBe(Admission.OthersRun);
        (Mirror with { HasOldRecords = false, IsReader = false }).Decide().ShouldBe(Admission.NeedsReader);
    }

    [Fact]
    public void A_store_without_a_cluster_id_is_recognized_by_topic_ids_or_else_by_records()
    {
        var earlier = Mirror with { HasClusterId = false, AreOthersRunning = true };
        (earlier with { HasSameTopic = true }).Decide().ShouldBe(Admission.SameLogs);
        earlier.Decide().ShouldBe(Admission.OthersRun, "a mirror can keep the offsets");
        (earlier with { HasSameTopic = null }).Decide().ShouldBe(Admission.SameLogs);
        (earlier with { HasSameTopic = null, HasOtherRecords = true }).Decide().ShouldBe(Admission.OthersRun);
    }
}
