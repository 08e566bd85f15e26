using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tests.Tool.Demo;

[Trait("Suite", "tools")]
public class DemoLedgerTests
{
    [Fact]
    public void A_flawless_run_passes()
    {
        var run = FlawlessRun.OfFleet();
        var report = run.Report();
        report.Checks.Where(check => !check.Passed).ShouldBeEmpty();
        report.Verdict.ShouldBe("passed");
        report.ExitCode.ShouldBe(0);
        report.RecordsIn.ShouldBe(run.Acknowledgements.Count);
        report.RecordsApplied.ShouldBe(run.Acknowledgements.Count(entry => !entry.Record.Expectation.IsRejectedWhole));
        (report.RecordsLost, report.RecordsDuplicated).ShouldBe((0, 0));
        report.Uploads.ShouldBe(run.Uploads.Count);
        report.DeadLetters.ShouldBe(run.DeadLetters.Count);
        report.DeadLetters.ShouldBeGreaterThan(15);
        report.Modules.Select(module => module.Module).ShouldBe(["load_prediction", "evaluation_model", "station_guidance"]);
        report.Modules.ShouldAllBe(module => module.ReadyStations > 30 && module.CalledShare >= 0.95);
        run.Ledger.IsReconciled(run.ChecksumList).ShouldBeTrue();
        report.PartsExpected.ShouldBe(run.Checksums.Values.Sum(checksum => checksum.Count));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(5_000, 1)]
    public void A_module_that_waits_for_a_trigger_needs_one_after_its_input_is_complete(int triggerDelayMs, int readyStations)
    {
        var ledger = new DemoLedger(PipelineFiles.Valid("""
            { "topics": { "A": {}, "B": {} },
              "modules": { "m": { "topics": ["A", "B"], "requires": ["A"], "onIncomplete": "wait", "trigger": { "event": ["B"] } } } }
            """), shardCount: 1);
        var expectation = Expectation.Of("S1");
        ledger.Acknowledged(new DemoRecord("A", null, 0, [], expectation), 0, 0, 1_000);
        ledger.Acknowledged(new DemoRecord("B", null, 0, [], expectation), 0, 0, 1_000 + triggerDelayMs);

        ledger.Report([]).Modules.ShouldHaveSingleItem().ReadyStations.ShouldBe(readyStations);
    }

    [Fact]
    public void Event_latency_is_twenty_ms_and_order_latency_starts_when_the_second_closes()
    {
        var report = FlawlessRun.OfFleet().Report();
        report.LatencyDetailsMs.Events.ShouldSatisfyAllConditions(events => events.Count.ShouldBeGreaterThan(100), events => events.P99.ShouldBe(20),
            events => events.Max.ShouldBe(20));
        report.LatencyDetailsMs.Orders.Count.ShouldBeGreaterThan(100);
        // The run uploads an order 1,020 ms after its acknowledgement. Its second closed at most 1,000 ms after the acknowledgement.
        report.LatencyDetailsMs.Orders.Max.ShouldBeInRange(20, 1_020);
        report.LatencyMs.Max.ShouldBe(report.LatencyDetailsMs.Orders.Max);
    }

    [Fact]
    public void A_station_that_is_reported_missing_immediately_does_not_count_as_a_deadline()
    {
        var run = FlawlessRun.OfFleet(stations: 20, seconds: 8);
        run.Alter(run.IndexOfUpload("load_prediction", 3), upload =>
        {
            var stations = upload["stations"]!.AsArray();
            upload["missing"]!.AsArray().Add((string)stations[0]!["station_id"]!);
            stations.RemoveAt(0);
            upload["station_count"] = stations.Count;
        });
        var report = run.Report();
        report.UploadFaults.Select(fault => fault.Fault).ShouldBeEmpty();
        report.LatencyDetailsMs.Deadline.Count.ShouldBe(0);
    }

    [Fact]
    public void A_lost_station_event_is_found_and_named()
    {
        var run = FlawlessRun.OfFleet();
        var (key, place) = SomeEvent(run);
        run.Checksums[key] = run.Checksums[key].Without(place);
        var report = run.Report();
        (report.RecordsLost, report.RecordsDuplicated).ShouldBe((1, 0));
        report.RecordsApplied.ShouldBe(report.RecordsIn - report.RecordsRejected - 1);
        report.ExitCode.ShouldBe(1);
        report.Differences.ShouldHaveSingleItem().Explanation.ShouldBe($"missing: {key.Topic}:{key.Partition}:{place.Offset}, item {place.Index}");
        report.Canary.ShouldBe("passed");
        run.Ledger.IsReconciled(run.ChecksumList).ShouldBeFalse();
    }

    [Fact]
    public void A_duplicated_station_event_is_found_and_named()
    {
        var run = FlawlessRun.OfFleet();
        var (key, place) = SomeEvent(run);
        run.Checksums[key] = run.Checksums[key].With(place);
        var report = run.Report();
        (report.RecordsLost, report.RecordsDuplicated).ShouldBe((0, 1));
        report.ExitCode.ShouldBe(1);
        report.Differences.ShouldHaveSingleItem().Explanation.ShouldStartWith("repeated: ");
        report.Canary.ShouldBe("passed");
    }

    [Fact]
    public void A_lost_and_a_duplicated_event_of_one_shard_and_partition_do_not_cancel_out()
    {
        var run = FlawlessRun.OfFleet();
        var (key, place) = SomeEvent(run);
        run.Checksums[key] = run.Checksums[key].Without(place).With(place with { Offset = place.Offset + 3 });
        var report = run.Report();
        (report.RecordsLost, report.RecordsDuplicated).ShouldBe((1, 1));
        report.ExitCode.ShouldBe(1);
    }

    [Fact]
    public void Two_lost_events_and_one_duplicate_are_distinguished_from_one_lost_event()
    {
        var run = FlawlessRun.OfFleet();
        var (key, place) = SomeEvent(run);
        run.Checksums[key] = run.Checksums[key].Without(place).Without(place with { Offset = 123_456 }).With(place with { Offset = 234_567 });
        var report = run.Report();
        (report.RecordsLost, report.RecordsDuplicated).ShouldBe((2, 1));
    }

    [Fact]
    public void A_shard_that_missed_a_global_record_is_found()
    {
        var run = FlawlessRun.OfFleet();
        run.Checksums.Remove(run.Checksums.Keys.First(key => key.Topic == ScheduleTopics.Calendar)).ShouldBeTrue();
        run.Report().RecordsLost.ShouldBe(1);
    }

    [Fact]
    public void Applied_events_of_records_that_were_never_sent_count_as_duplicates()
    {
        var run = FlawlessRun.OfFleet();
        run.Checksums[new ChecksumKey(0, ScheduleTopics.Meter, 77)] = default(EventChecksum).With(new EventOffset(5, 0, 0));
        run.Report().RecordsDuplicated.ShouldBe(1);
    }

    [Fact]
    public void Checksums_of_output_topics_are_ignored()
    {
        var run = FlawlessRun.OfFleet();
        run.Checksums[new ChecksumKey(0, DemoPipeline.LoadOutput, 0)] = new EventChecksum(3, 99);
        run.Report().ExitCode.ShouldBe(0);
    }

    [Fact]
    public void Checksums_of_several_incarnations_are_summed()
    {
        var run = FlawlessRun.OfFleet();
        var (key, place) = SomeEvent(run);
        run.Feed();
        run.Checksums[key] = run.Checksums[key].Without(place);
        var checksums = run.ChecksumList;
        checksums.Add(new AppliedChecksum(key.Shard, key.Topic, key.Partition, 1, place.Hash()));
        run.Ledger.Report(checksums).RecordsLost.ShouldBe(0);
    }

    [Fact]
    public void A_missing_dead_letter_is_found()
    {
        var run = FlawlessRun.OfFleet();
        var gone = run.DeadLetters[3];
        run.DeadLetters.RemoveAt(3);
        var report = run.Report();
        report.DeadLetterDifferences.ShouldSatisfyAllConditions(deadLetters => deadLetters.Missing.ShouldBe(1), deadLetters =>
            deadLetters.Unexpected.ShouldBe(0),
            deadLetters => deadLetters.Repeated.ShouldBe(0));
        report.DeadLetterDifferences.Examples.ShouldBe([$"missing: {gone}"]);
        report.ExitCode.ShouldBe(1);
        report.Canary.ShouldBe("passed");
        run.Ledger.IsReconciled(run.ChecksumList).ShouldBeFalse();
    }

    [Theory]
    [InlineData(0, 0, 0, "")]
    [InlineData(1, 0, 0, "")]
    [InlineData(0, 1, 0, "")]
    [InlineData(0, 0, 1, "")]
    [InlineData(0, 0, 0, "wrong-type-of-code")]
    public void A_dead_letter_with_another_position_or_reason_is_unexpected(int partition, int offset, int index, string code)
    {
        var run = FlawlessRun.OfFleet();
        var deadLetter = run.DeadLetters[3];
        var other = new DeadLetterKey(deadLetter.Topic, deadLetter.Partition + partition * 7, deadLetter.Offset + offset * 10_000, deadLetter.Index + index * 5,
            code.Length > 0 ? code : deadLetter.Code);
        run.DeadLetters.Add(other);
        var differences = run.Report().DeadLetterDifferences;
        if (other == deadLetter) (differences.Unexpected, differences.Repeated).ShouldBe((0, 1));
        else (differences.Unexpected, differences.Repeated).ShouldBe((1, 0));
        differences.Missing.ShouldBe(0);
    }

    [Fact]
    public void A_late_result_is_counted_separately_from_the_dead_letters_of_bad_records()
    {
        var ledger = new DemoLedger(DemoPipeline.Create(), 4);
        ledger.DeadLetterRead(new DeadLetterKey(ScheduleTopics.CarPrice, 2, 1, 0, "late-answer"), "5eedfeed0001.0.0.5", "g.dead-letters");
        ledger.LateOutcomes.ShouldBe(1);
        ledger.Report([]).DeadLetters.ShouldBe(0);
        ledger.Report([]).DeadLetterDifferences.Unexpected.ShouldBe(0);
    }

    [Fact]
    public void A_dead_letter_that_is_resent_with_the_same_origin_is_not_a_fault()
    {
        var run = FlawlessRun.OfFleet();
        run.Feed();
        var deadLetter = new DeadLetterKey(ScheduleTopics.Meter, 9, 1, 0, "not-json");
        run.Ledger.DeadLetterRead(deadLetter, "5eedfeed0001.0.0.5", "g.dead-letters");
        run.Ledger.DeadLetterRead(deadLetter, "5eedfeed0001.0.0.5", "g.dead-letters");
        run.Ledger.Report(run.ChecksumList).DeadLetterDifferences.ShouldSatisfyAllConditions(deadLetters => deadLetters.Unexpected.ShouldBe(1),
            deadLetters => deadLetters.Repeated.ShouldBe(0));
    }

    [Theory]
    [InlineData("""{"topic":"T","partition":3,"incarnation":1,"offset":77,"index":2,"reason":"no-id","detail":"","length":5,"bytes":"AA=="}""", true)]
    [InlineData("""{"topic":"T","partition":3,"offset":77,"index":2}""", false)]
    [InlineData("""{"topic":null,"partition":3,"offset":77,"index":2,"reason":"no-id"}""", false)]
    [InlineData("""{"topic":"T","partition":3.5,"offset":77,"index":2,"reason":"no-id"}""", false)]
    [InlineData("""{"topic":"T","partition":"3","offset":77,"index":2,"reason":"no-id"}""", false)]
    [InlineData("[1]", false)]
    [InlineData("{", false)]
    [InlineData("", false)]
    public void A_dead_letter_is_read_from_its_record(string record, bool isOne)
    {
        DeadLetterKey.TryRead(System.Text.Encoding.UTF8.GetBytes(record), out var key).ShouldBe(isOne);
        if (isOne) key.ShouldBe(new DeadLetterKey("T", 3, 77, 2, "no-id"));
    }

    public static TheoryData<string, string> WrongUploads => new()
    {
        { "stranger", "a station does not belong to the batch" },
        { "twice", "a station appears twice in an upload" },
        { "miscounted", "station_count does not match the number of stations" },
        { "expects more", "expected_count does not match the number of stations in the record" },
        { "no station_id", "an upload has a result without station_id" },
        { "other module", "an upload's module does not match its topic" },
        { "no timestamp", "an upload has no timestamp" },
        { "no failed", "an upload has no \"failed\" list or no \"missing\" list" },
        { "later revision", "a later revision arrived before revision 1" },
        { "other record", "an upload refers to a record that was never acknowledged" },
        { "other topic", "a batch comes from a topic that does not trigger the module" },
        { "no batch", "a batch_id identifies neither a record nor an origin" },
        { "not JSON", "an upload is not valid JSON" },
        { "no origin", "an output record has no aa-origin header" },
        { "second one", "a batch revision was uploaded twice" },
    };

    [Theory]
    [MemberData(nameof(WrongUploads))]
    public void A_wrong_upload_is_found(string wrong, string fault)
    {
        var run = FlawlessRun.OfFleet();
        var at = run.IndexOfUpload("load_prediction", 3);
        switch (wrong)
        {
            case "stranger":
                run.Alter(at, upload => upload["stations"]![0]!["station_id"] = "stranger");
                break;
            case "twice":
                run.Alter(at, upload => upload["stations"]![0]!["station_id"] = (string)upload["stations"]![1]!["station_id"]!);
                break;
            case "miscounted":
                run.Alter(at, upload => upload["station_count"] = 1);
                break;
            case "expects more":
                run.Alter(at, upload => upload["expected_count"] = 99);
                break;
            case "no station_id":
                run.Alter(at, upload => upload["stations"]![0]!.AsObject().Remove("station_id"));
                break;
            case "other module":
                run.Alter(at, upload => upload["module"] = "evaluation_model");
                break;
            case "no timestamp":
                run.Alter(at, upload => upload.Remove("timestamp"));
                break;
            case "no failed":
                run.Alter(at, upload => upload.Remove("failed"));
                break;
            case "later revision":
                run.Alter(at, upload => upload["revision"] = 2);
                break;
            case "other record":
                run.Alter(at, upload => upload["batch_id"] = $"{ScheduleTopics.RealtimeData}:0:9999");
                break;
            case "other topic":
                run.Alter(at, upload => upload["batch_id"] = $"{ScheduleTopics.Meter}:0:0");
                break;
            case "no batch":
                run.Alter(at, upload => upload["batch_id"] = $"{ScheduleTopics.RealtimeData}:x:y");
                break;
            case "not JSON":
                run.Uploads[at] = run.Uploads[at] with { Value = "{"u8.ToArray() };
                break;
            case "no origin":
                run.Uploads[at] = run.Uploads[at] with { Origin = null };
                break;
            case "second one":
                var last = run.Uploads.FindLast(upload => upload.Topic == DemoPipeline.LoadOutput && upload.Partition == run.Uploads[at].Partition)!;
                Origin.TryParse(last.Origin, out var origin).ShouldBeTrue();
                run.Uploads.Add(run.Uploads[at] with { Origin = (origin with { Sequence = origin.Sequence + 1 }).ToString() });
                break;
        }

        var report = run.Report();
        report.UploadFaults.Select(found => found.Fault).ShouldContain(fault);
        report.ExitCode.ShouldBe(1);
        report.Canary.ShouldBe("passed");
    }

    [Fact]
    public void An_upload_that_is_read_again_with_the_same_origin_is_not_a_fault()
    {
        var run = FlawlessRun.OfFleet();
        run.Uploads.Add(run.Uploads[5]);
        var report = run.Report();
        report.ExitCode.ShouldBe(0);
        report.UploadRepeats.ShouldBe(1);
        report.Uploads.ShouldBe(run.Uploads.Count - 1);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void With_exactly_once_output_a_repeated_upload_or_dead_letter_is_a_fault(bool repeatsUpload, bool repeatsDeadLetter)
    {
        var run = FlawlessRun.OfFleet(isExactlyOnce: true);
        if (repeatsUpload) run.Uploads.Add(run.Uploads[5]);
        var late = new DeadLetterKey(ScheduleTopics.CarPrice, 2, 1, 0, "late-answer");
        for (var read = 0; read < (repeatsDeadLetter ? 2 : 1); read++) run.Ledger.DeadLetterRead(late, "5eedfeed0001.0.0.5", "g.dead-letters");
        run.Report().ExitCode.ShouldBe(repeatsUpload || repeatsDeadLetter ? 1 : 0);
    }

    [Fact]
    public void A_lost_upload_leaves_a_gap_in_the_sequence()
    {
        var run = FlawlessRun.OfFleet();
        run.Uploads.RemoveAt(run.Uploads.Count / 2);
        run.Report().UploadFaults.Select(fault => fault.Fault).ShouldContain("the output sequence numbers have a gap");
    }

    [Fact]
    public void Late_stations_come_as_the_next_revision_and_only_once()
    {
        var run = FlawlessRun.OfFleet();
        var at = run.Uploads.FindLastIndex(upload => upload.Topic == DemoPipeline.GuidanceOutput);
        run.Uploads[at] = run.Uploads[at] with { ReadMs = run.Uploads[at].ReadMs + 5_000 };
        var late = "";
        run.Alter(at, upload =>
        {
            late = (string)upload["stations"]![0]!["station_id"]!;
            upload["stations"]!.AsArray().RemoveAt(0);
            upload["station_count"] = upload["stations"]!.AsArray().Count;
            upload["missing"]!.AsArray().Add(late);
        });
        Origin.TryParse(run.Uploads[at].Origin, out var origin).ShouldBeTrue();
        UploadRecord Revision(int revision, string station, long sequence)
        {
            var json = JsonNode.Parse(run.Uploads[at].Value.Span)!.AsObject();
            json["revision"] = revision;
            json["stations"] = new JsonArray(new JsonObject { ["station_id"] = station });
            json["station_count"] = 1;
            json["missing"] = new JsonArray();
            return run.Uploads[at] with
            {
                Value = System.Text.Encoding.UTF8.GetBytes(json.ToJsonString()), Origin = (origin with { Sequence = sequence }).ToString(),
                ReadMs = run.Uploads[at].ReadMs + 9_000,
            };
        }

        // Continue after the last sequence number of this shard.
        var next = run.Uploads.Where(upload => upload.Topic == DemoPipeline.GuidanceOutput)
            .Select(upload => Origin.TryParse(upload.Origin, out var other) && other.Shard == origin.Shard ? other.Sequence : 0).Max() + 1;
        run.Feed();
        run.Ledger.UploadRead(Revision(2, late, next));
        var verdict = run.Ledger.Report(run.ChecksumList);
        verdict.UploadFaults.ShouldBeEmpty();
        verdict.LatencyDetailsMs.Deadline.Count.ShouldBe(2);
        run.Ledger.UploadRead(Revision(3, late, next + 1));
        run.Ledger.Report(run.ChecksumList).UploadFaults.ShouldHaveSingleItem().Fault.ShouldBe("a batch revision was uploaded twice");
    }

    [Fact]
    public void An_upload_read_before_the_acknowledgement_waits_for_it()
    {
        var run = FlawlessRun.OfFleet();
        foreach (var upload in run.Uploads) run.Ledger.UploadRead(upload);
        run.Uploads.Clear();
        foreach (var (record, partition, offset, ackMs) in run.Acknowledgements) run.Ledger.Acknowledged(record, partition, offset, ackMs);
        run.Ledger.Report(run.ChecksumList).UploadFaults.ShouldBeEmpty();
    }

    [Fact]
    public void A_module_that_skips_stations_fails()
    {
        var run = FlawlessRun.OfFleet();
        var skipped = run.Acknowledgements.SelectMany(entry => entry.Record.Expectation.Events).Select(stationEvent => stationEvent.Station).Distinct().Take(3)
            .ToHashSet();
        for (var upload = 0; upload < run.Uploads.Count; upload++)
        {
            if (run.Uploads[upload].Topic != DemoPipeline.LoadOutput) continue;
            run.Alter(upload, json =>
            {
                var stations = json["stations"]!.AsArray();
                foreach (var station in stations.Where(station => skipped.Contains((string)station!["station_id"]!)).ToArray()) stations.Remove(station);
                json["station_count"] = stations.Count;
            });
        }

        var report = run.Report();
        report.Modules[0].CalledShare.ShouldBeLessThan(0.95);
        report.Checks.Single(check => check.Name.StartsWith("load_prediction", StringComparison.Ordinal)).Passed.ShouldBeFalse();
        report.ExitCode.ShouldBe(1);
    }

    [Fact]
    public void Legacy_uploads_and_single_results_are_read_too()
    {
        FlawlessRun.OfFleet(pipeline: DemoPipeline.Create(UploadFormat.Legacy)).Report().ExitCode.ShouldBe(0);

        var run = new FlawlessRun(DemoPipeline.Create(batch: BatchKind.None));
        run.Play(new DemoRecord(ScheduleTopics.Calendar, null, 1_000, [], Expectation.Global));
        run.Play(new DemoRecord(ScheduleTopics.StationParam, null, 1_000, [], Expectation.Of("S1")));
        run.Play(new DemoRecord(ScheduleTopics.RealtimeData, null, 1_000, [], Expectation.Of("S1")));
        run.Uploads.Clear();
        run.Feed();
        run.Ledger.UploadRead(
            new UploadRecord(DemoPipeline.LoadOutput, 0, 0, "5eedfeed0001.0.0.1",
                """{"station_id":"S1","module":"load_prediction","output":{"load":[1]},"timestamp":1.5}"""u8.ToArray(), 1_050));
        run.Ledger.UploadRead(
            new UploadRecord(DemoPipeline.LoadOutput, 0, 1, "5eedfeed0001.0.0.2",
                """{"module":"load_prediction","output":{"load":[1]},"timestamp":1.5}"""u8.ToArray(), 1_060));
        var verdict = run.Ledger.Report(run.ChecksumList);
        verdict.Modules[0].ShouldBe(new ModuleReport("load_prediction", 1, 1));
        verdict.UploadFaults.ShouldHaveSingleItem().Count.ShouldBe(1);
    }

    [Fact]
    public void A_failed_production_fails_the_demo()
    {
        var run = FlawlessRun.OfFleet();
        run.Ledger.ProduceFailed(run.Acknowledgements[0].Record, "broker is down");
        run.Report().ExitCode.ShouldBe(1);
    }

    [Fact]
    public void Old_records_are_evicted_but_remain_in_the_totals()
    {
        var ledger = new DemoLedger(DemoPipeline.Create(), 4) { KeepMs = 10_000 };
        var record = new DemoRecord(ScheduleTopics.HostDcdc, "S1", 0, [], Expectation.Of("S1"));
        for (var offset = 0L; offset < 200_000; offset++) ledger.Acknowledged(record, 0, offset, offset);
        var checksums = ledger.ExpectedChecksums();
        ledger.Report(checksums).RecordsApplied.ShouldBe(200_000);
        UploadRecord Of(long offset, long sequence) =>
            new(DemoPipeline.EvaluationOutput, 0, sequence, $"5eedfeed0001.0.0.{sequence}", System.Text.Encoding.UTF8.GetBytes(
            $$"""{"batch_id":"{{ScheduleTopics.HostDcdc}}:0:{{offset}}","module":"evaluation_model","timestamp":1,"stations":[{"station_id":"S1"}],"station_count":1,"expected_count":1,"failed":[],"missing":[],"revision":1}"""), 200_000);
        ledger.UploadRead(Of(5, 1));
        ledger.UploadRead(Of(199_999, 2));
        var verdict = ledger.Report(checksums);
        verdict.UploadsUnchecked.ShouldBe(1);
        verdict.UploadFaults.ShouldBeEmpty();
    }

    [Fact]
    public void The_comparisons_detect_every_injected_fault()
    {
        var withoutRecords = LedgerCanary.Run(new FlawlessRun());
        withoutRecords.Count.ShouldBe(3 + 3 + 5);
        withoutRecords.ShouldAllBe(fault => fault.Detected);

        var withRecords = LedgerCanary.Run(FlawlessRun.OfFleet());
        withRecords.Count.ShouldBe(3 + 3 + 5 * 3);
        withRecords.ShouldAllBe(fault => fault.Detected);

        var nothingApplied = FlawlessRun.OfFleet();
        nothingApplied.Checksums.Clear();
        LedgerCanary.Run(nothingApplied).ShouldAllBe(fault => fault.Detected);
    }

    [Fact]
    public void The_report_includes_the_self_check_even_if_nothing_was_read()
    {
        var report = new DemoLedger(DemoPipeline.Create(), 4).Report([]);
        report.Canary.ShouldBe("passed");
        report.CanaryFaults.ShouldBe([new PlantedFault("a station event was lost", true), new PlantedFault("a station event was applied twice", true)]);
        report.Checks.ShouldContain(check => check.Name == "the checker detects injected faults" && check.Passed);
    }

    [Fact]
    public void An_injected_fault_that_goes_undetected_fails_the_report()
    {
        var checksums = new Dictionary<ChecksumKey, EventChecksum> { [new ChecksumKey(0, ScheduleTopics.Meter, 0)] = default(EventChecksum).With(new EventOffset(1, 0, 0)) };
        // The supplied offsets differ from those in the checksum, as if the ledger hashed incorrectly.
        var canary = LedgerCanary.Run(checksums, checksums, _ => ([new EventOffset(9, 0, 0), new EventOffset(9, 0, 0)], true), new HashSet<DeadLetterKey>(),
            new Dictionary<DeadLetterKey, int>(),
            [new UploadSample("m", false, ["A"],
                """{"batch_id":"T:0:7","module":"other","timestamp":1.0,"stations":[],"station_count":0,"expected_count":1,"failed":[],"missing":[],"revision":1}"""u8.ToArray())]);
        var report = FlawlessRun.OfFleet(stations: 10, seconds: 8).Report();
        report = report with { CanaryFaults = canary, Checks = [.. report.Checks, LedgerSelfCheck.Judge(canary)] };
        (report.Canary, report.ExitCode).ShouldBe(("failed", 1));
    }

    private static (ChecksumKey Key, EventOffset Place) SomeEvent(FlawlessRun run)
    {
        var (record, partition, offset, _) =
            run.Acknowledgements.First(entry => entry.Record.Expectation.Events.Count > 3 && entry.Record.Topic == ScheduleTopics.CarOrder);
        var stationEvent = record.Expectation.Events[2];
        return (new ChecksumKey(Murmur2.Partition(stationEvent.Station, FlawlessRun.Shards), record.Topic, partition), new EventOffset(offset, stationEvent.Index, 0));
    }
}
