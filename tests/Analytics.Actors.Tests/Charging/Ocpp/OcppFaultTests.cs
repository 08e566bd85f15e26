using Analytics.Actors.Charging.Chargers;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>The faults of OCPP 2 components in the view <c>errors</c>.</summary>
public sealed class OcppFaultTests
{
    private const string OnEvse = "'evse':{'id':1}", OnConnector1 = "'evse':{'id':1,'connectorId':1}", OnConnector2 = "'evse':{'id':1,'connectorId':2}";
    private const string Problem = "'name':'Problem'", Availability = "'name':'AvailabilityState'", Sensor = "'name':'TemperatureSensor'," + OnEvse;

    // Each function returns the event of source 0 or 1 that raises or clears its fault.
    private static readonly Dictionary<string, Func<int, bool, string>> Sources = new()
    {
        ["component instances"] = (source, isFault) => Data($"{Sensor},'instance':'{(source == 0 ? "Inlet" : "Outlet")}'", Problem, $"{isFault}"),
        ["variable instances"] = (source, isFault) => Data(Sensor, source == 0 ? Problem : Problem + ",'instance':'L1'", $"{isFault}"),
        ["connectors"] = (source, isFault) => Data("'name':'Connector'," + (source == 0 ? OnConnector1 : OnConnector2), Problem, $"{isFault}"),
        ["monitors"] = (source, isFault) => Alert(source, isFault),
        ["connector and EVSE"] = (source, isFault) =>
            Data(source == 0 ? "'name':'Connector'," + OnConnector1 : "'name':'EVSE'," + OnEvse, Availability, isFault ? "Faulted" : "Available"),
    };

    public static TheoryData<string> SourceNames => [.. Sources.Keys];

    [Theory, MemberData(nameof(SourceNames))]
    public void A_fault_lasts_until_its_own_source_clears_it_in_any_order_of_arrival(string name)
    {
        var random = TestSeed.Random(name.Length);
        var charger = new OcppNode { Restarts = true };
        var isFault = new bool[2];
        List<string> sent = [];
        for (var minute = 0; minute < 48; minute += 2)
        {
            foreach (var time in (int[])[minute, minute + 1])
            {
                var source = random.Next(2);
                isFault[source] = random.Next(5) < 2;
                sent.Add(Notify(time, Sources[name](source, isFault[source])));
            }

            string[] frames = [sent[^1], sent[^2], sent[random.Next(sent.Count)]];
            random.Shuffle(frames);
            charger.At(minute + 1, frames).List("errors", "terminalError").Length.ShouldBe(isFault.Contains(true) ? 1 : 0, $"minute {minute}");
        }
    }

    [Fact]
    public void Names_and_instances_are_case_insensitive()
    {
        var charger = new OcppNode().At(
            0, Notify(0, Data($"'name':'rcd','instance':'a',{OnEvse}", "'name':'tripped'", "true")),
            Notify(0, Data("'name':'connector'," + OnConnector1, "'name':'availabilityState'", "Faulted")));
        charger.List("errors", "terminalError").ShouldBe(["Faulted", "rcd.tripped"]);

        charger.At(1, Notify(1, Data($"'name':'RCD','instance':'A',{OnEvse}", "'name':'Tripped'", "false")));
        charger.List("errors", "terminalError").ShouldBe(["Faulted"]);
    }

    [Fact]
    public void An_event_without_a_monitor_and_a_flag_that_is_off_clear_all_monitors()
    {
        var charger = new OcppNode().At(
            0, Notify(0, Alert(1, true)), Notify(0, Alert(2, true)), Notify(0, Data(Sensor, Problem, "true", ",'variableMonitoringId':3")));
        charger.List("errors", "terminalError").ShouldBe(["TemperatureSensor.Problem", "TemperatureSensor.Temperature"]);

        charger.At(1, Notify(1, Alert(null, false)), Notify(1, Data(Sensor, Problem, "false", ",'variableMonitoringId':4")), Notify(0, Alert(5, true)));
        charger.List("errors", "terminalError").ShouldBeEmpty();
    }

    // Earlier releases stored only the gun and the names.
    [Theory]
    [InlineData("Sensor.Problem", "sensor.problem", "1\nInlet\n", "7")]
    [InlineData("", "", "1", "")]
    [InlineData("", "", "0", "")]
    [InlineData("2", "2", "2", "")]
    public void A_stored_fault_without_an_instance_ends_with_a_later_event_of_any_instance(string stored, string component, string instance, string monitor)
    {
        List<FaultState> entries = [new() { Gun = "1", Component = stored, Code = "Old", TimeMs = 10 }];
        FaultTable.Set(entries, Update("", 9)).ShouldBeFalse();
        ActiveCodes(entries).ShouldBe(["Old"]);

        FaultTable.Set(entries, Update("", 11)).ShouldBeTrue();
        FaultTable.Set(entries, Update("Repeat", 10)).ShouldBeFalse();
        ActiveCodes(entries).ShouldBeEmpty();

        FaultState Update(string code, long timeMs) =>
            new() { Gun = "1", Component = component, Instance = instance, MonitorId = monitor, Code = code, TimeMs = timeMs };
    }

    [Theory]
    [InlineData("")]
    [InlineData("Many")]
    public void A_full_table_evicts_an_entry_for_a_new_fault(string code)
    {
        List<FaultState> entries = [];
        foreach (var number in Enumerable.Range(0, 300))
            FaultTable.Set(entries, new FaultState { Component = "C.V", Instance = $"{number}", Code = number == 0 ? "First" : code, TimeMs = number });
        FaultTable.Set(entries, new FaultState { Component = "D.V", Instance = "", Code = "Last", TimeMs = 300 }).ShouldBeTrue();

        entries.Count.ShouldBe(200);
        ActiveCodes(entries).Except(["Many"]).ShouldBe(["First", "Last"]);
    }

    private static IEnumerable<string> ActiveCodes(List<FaultState> entries) => entries.Select(entry => entry.Code).Where(code => code.Length > 0);

    private static string Alert(int? monitor, bool isFault) => Data(
        Sensor, "'name':'Temperature'", "70",
        $",'trigger':'Alerting','cleared':{(isFault ? "false" : "true")}" + (monitor is null ? "" : $",'variableMonitoringId':{monitor}"));

    private static string Data(string component, string variable, string value, string more = "") =>
        $"'component':{{{component}}},'variable':{{{variable}}},'actualValue':'{value}'{more}";

    private static string Notify(int minute, string data) => Call("NotifyEvent", $"'generatedAt':'{Time(minute)}','eventData':[{{{data}}}]");
}
