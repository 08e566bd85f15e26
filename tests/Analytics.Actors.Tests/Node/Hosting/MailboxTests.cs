using Analytics.Actors.Node.Hosting.Loop;

namespace Analytics.Actors.Tests.Node.Hosting;

public class MailboxTests
{
    [Fact]
    public void Control_messages_can_be_taken_alone_and_data_stays_in_order()
    {
        var mailbox = new Mailbox<string>(1_000);
        mailbox.Post("first", 10);
        mailbox.Post("order");
        mailbox.Post("second", 20);
        mailbox.Take(TimeSpan.Zero, 0).ShouldBe([("order", 0)]);
        mailbox.Take(TimeSpan.Zero, 0).ShouldBeEmpty();
        mailbox.Take(TimeSpan.FromMinutes(1), 5).ShouldBe([("first", 10)], "one is taken however large it is");
        mailbox.Take(TimeSpan.FromMinutes(1)).ShouldBe([("second", 20)]);
        mailbox.Count.ShouldBe(0);
    }

    [Theory]
    [InlineData(2, 0, true)]
    [InlineData(100, 0, false)]
    [InlineData(100, 10, false)]
    public async Task The_wait_for_a_group_ends_with_its_last_message_or_with_any_other_item(int size, int bytes, bool isGrouped)
    {
        var mailbox = new Mailbox<string>(1_000);
        mailbox.Post("outcome", isGrouped: true);
        var taken = Task.Run(() =>
        {
            mailbox.WaitForGroup(size, TimeSpan.FromMinutes(5));
            return mailbox.Take(TimeSpan.Zero).Count;
        });
        mailbox.Post("next", bytes, isGrouped: isGrouped);
        (await taken.EventuallyAsync()).ShouldBe(2);
    }

    [Fact]
    public void Channels_take_turns_and_each_keeps_its_order()
    {
        var mailbox = new Mailbox<string>(1_000);
        foreach (var item in (string[])["a1", "a2", "a3", "b1", "c1", "c2"]) mailbox.Post(item, 1, item[0]);
        mailbox.Take(TimeSpan.Zero).Select(taken => taken.Item).ShouldBe(["a1", "b1", "c1", "a2", "c2", "a3"]);
    }

    [Fact]
    public async Task A_writer_waits_for_capacity_unless_its_channel_is_almost_empty()
    {
        var mailbox = new Mailbox<string>(10);
        mailbox.Post("backlog", 10, 1);
        mailbox.Post("more backlog", 10, 1);
        var backlog = Task.Run(() => mailbox.WaitForCapacity(1));
        mailbox.Post("fresh", 10, 2).ShouldBeTrue();
        mailbox.WaitForCapacity(2);
        backlog.IsCompleted.ShouldBeFalse();

        mailbox.Take(TimeSpan.Zero, 1).ShouldBe([("backlog", 10)]);
        mailbox.Done(10);
        mailbox.WaitForCapacity(1);
        await backlog.EventuallyAsync();
    }

    [Fact]
    public async Task Closing_a_full_mailbox_ends_the_wait_for_capacity()
    {
        var mailbox = new Mailbox<string>(10);
        mailbox.Post("large", 20);
        mailbox.Post("another", 20);
        var waiting = Task.Run(() => mailbox.WaitForCapacity(0));
        mailbox.Close();
        await waiting.EventuallyAsync();
        mailbox.Post("late", 1).ShouldBeFalse();
    }

    [Fact]
    public void Data_does_not_wake_a_reader_that_waits_only_for_control_messages()
    {
        var mailbox = new Mailbox<string>(1_000);
        mailbox.Post("data", 10);
        mailbox.TakeControl(TimeSpan.FromMilliseconds(1)).ShouldBeEmpty();
        mailbox.Post("order");
        mailbox.TakeControl(TimeSpan.FromMinutes(1)).ShouldBe([("order", 0)]);
        mailbox.Take(TimeSpan.FromMinutes(1)).ShouldBe([("data", 10)]);
        mailbox.Close();
        mailbox.TakeControl(TimeSpan.FromMinutes(1)).ShouldBeEmpty();
    }
}
