using Analytics.Actors.Node.Hosting.Loop;

namespace Analytics.Actors.Tests.Hosting;

public class MailboxTests
{
    [Fact]
    public void Who_takes_no_data_gets_the_orders_and_finds_the_data_in_its_order_later()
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

    [Fact]
    public void Lanes_take_turns_and_each_keeps_its_order()
    {
        var mailbox = new Mailbox<string>(1_000);
        foreach (var item in (string[])["a1", "a2", "a3", "b1", "c1", "c2"]) mailbox.Post(item, 1, item[0]);
        mailbox.Take(TimeSpan.Zero).Select(taken => taken.Item).ShouldBe(["a1", "b1", "c1", "a2", "c2", "a3"]);
    }

    [Fact]
    public async Task A_writer_waits_for_room_unless_its_lane_is_almost_empty()
    {
        var mailbox = new Mailbox<string>(10);
        mailbox.Post("backlog", 10, 1);
        mailbox.Post("more backlog", 10, 1);
        var backlog = Task.Run(() => mailbox.WaitForRoom(1));
        mailbox.Post("fresh", 10, 2).ShouldBeTrue();
        mailbox.WaitForRoom(2);
        backlog.IsCompleted.ShouldBeFalse();

        mailbox.Take(TimeSpan.Zero, 1).ShouldBe([("backlog", 10)]);
        mailbox.Done(10);
        mailbox.WaitForRoom(1);
        await backlog.WaitAsync(Waiting.Timeout);
    }

    [Fact]
    public async Task Closing_a_full_mailbox_ends_the_wait_for_room()
    {
        var mailbox = new Mailbox<string>(10);
        mailbox.Post("large", 20);
        mailbox.Post("another", 20);
        var waiting = Task.Run(() => mailbox.WaitForRoom(0));
        mailbox.Close();
        await waiting.WaitAsync(Waiting.Timeout);
        mailbox.Post("late", 1).ShouldBeFalse();
    }

    [Fact]
    public void Who_waits_for_orders_alone_is_not_woken_by_data()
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
