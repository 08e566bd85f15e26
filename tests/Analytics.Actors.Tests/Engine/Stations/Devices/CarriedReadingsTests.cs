using System.Text;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Samples;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Core.Windows.Samples;
using Google.Protobuf;

namespace Analytics.Actors.Tests.Engine.Stations.Devices;

/// <summary>Tests the counter readings that a device keeps for its next station.</summary>
public class CarriedReadingsTests
{
    [Fact]
    public void The_gaps_of_a_long_list_are_filled_with_linear_cost()
    {
        var layout = SampleLayout.For(PipelineFiles.Valid(StoredSampleWindow.PipelineOf("""{ "from": "kwh", "kind": "counter" }""")).Topics["T"]);
        var carried = new CarriedSeriesState();
        Add(1, ListOf("10,11,12"));
        var before = GC.GetAllocatedBytesForCurrentThread();
        Add(2, ListOf("0,21,null"));
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(20_000_000);
        carried.Newest.Item.ToStringUtf8().ShouldBe(ItemOf(ListOf("10,21,12")));

        void Add(long timeMs, string list)
        {
            var sample = new CarriedItemState { TimeMs = timeMs, Item = ByteString.CopyFromUtf8(ItemOf(list)) };
            CarriedReadings.Add(carried, layout, 0, sample, Encoding.UTF8.GetBytes(list), SamplePhase.None);
        }
    }

    private static string ListOf(string readings) => $"[{string.Join(',', Enumerable.Repeat(readings, 5_000))}]";

    private static string ItemOf(string list) => $$"""{"kwh":{{list}},"t":0}""";
}
