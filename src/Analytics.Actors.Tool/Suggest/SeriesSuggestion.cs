using Analytics.Actors.Core.Configuration;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>Recognizes what the numbers of a topic mean over time, and declares them as the hourly power that the shipped modules read.</summary>
internal sealed class SeriesSuggestion(Readings readings)
{
    public static readonly (string Times, string Keys) PowerNames = ("sendTime", "gunNo");

    private const long DefaultMaxGapMs = 15 * MinuteMs;

    private readonly List<long> gaps = readings.Gaps;
    private readonly long? periodMs = readings.Time is null ? null : RowTimes.Period(readings.Tracks.Select(track => track.Select(readings.TimeOf)));
    private Selection selection = readings.Selection;

    private enum Meaning { Counter, Amount, Power }

    private long IntervalMs => periodMs ?? (gaps.Count > 0 ? gaps[gaps.Count / 2] : 0);

    private bool IsHourly => periodMs == HourMs;

    public static string PowerName(Readings readings, string aggregate) => $"outputPowerPer{(readings.Keys.Count > 0 ? "Gun" : "Station")}{aggregate}";

    /// <summary>Returns null if the items have neither power nor energy nor a counter.</summary>
    public Declaration? Declare()
    {
        var numbers = readings.Numbers.ToList();
        var powers = numbers.FindAll(number => ChargingHints.IsPower(number.Path));
        var energies = numbers.FindAll(number => ChargingHints.IsEnergy(number.Path) && !ChargingHints.IsStart(number.Path));
        var power = FindPower(powers);
        var counter = power is null && energies.Count == 0 ? numbers.Find(IsUnnamedCounter) : FindCounter(energies);
        if (counter is not null && !readings.HasGun && !energies.Contains(counter)) return DeclareOtherCounter(counter);
        if (counter is not null && power is not null && FindUpdateInterval(counter, power) is { } updateMs)
        {
            var declaration = DeclarePower(power, Meaning.Power, powers, powers);
            declaration.Remark($"The counter {counter.Path} changes only about every {DurationText.Of(updateMs)} while {power.Path} shows charging. It would "
                + $"put energy into later hours, so the mean power comes from {power.Path}.");
            return declaration;
        }

        if (counter is not null) return DeclarePower(counter, Meaning.Counter, energies, powers);
        if (periodMs > HourMs) return null;
        if (power is not null) return DeclarePower(power, Meaning.Power, powers, powers);
        return energies is [var amount, ..] ? DeclarePower(amount, Meaning.Amount, energies, powers) : null;
    }

    private static FieldProfile? FindPower(List<FieldProfile> powers) => powers
        .Where(number => !ChargingHints.IsPeak(number.Path))
        .OrderBy(number => ChargingHints.IsPhase(number.Path))
        .ThenByDescending(number => number.Distinct > 1)
        .FirstOrDefault();

    private FieldProfile? FindCounter(List<FieldProfile> energies) => energies
        .Where(IsCounter)
        .OrderBy(number => ChargingHints.IsPhase(number.Path))
        .ThenByDescending(number => number.Max)
        .FirstOrDefault();

    // Returns the charging time per change of a counter that is updated far less often than it is sent. Returns null for any other counter.
    private long? FindUpdateInterval(FieldProfile counter, FieldProfile power)
    {
        // A standby consumption need not move the counter.
        var charging = readings.Tracks.SelectMany(track => track.Zip(track.Skip(1)))
            .Where(step => IsCharging(step.First) && IsCharging(step.Second) && LengthMs(step) <= MaxGapMs)
            .Where(step => Readings.NumberOf(step.First, counter) is not null && Readings.NumberOf(step.Second, counter) is not null).ToList();
        var changes = charging.Count(step => Readings.NumberOf(step.First, counter) != Readings.NumberOf(step.Second, counter));
        var updateMs = charging.Sum(LengthMs) / Math.Max(1, changes) / MinuteMs * MinuteMs;
        return changes * 2 <= charging.Count && updateMs > DefaultMaxGapMs ? updateMs : null;

        bool IsCharging(SampleItem item) => Readings.NumberOf(item, power) > Math.Max(0, power.Max / 20);

        long LengthMs((SampleItem First, SampleItem Second) step) => readings.TimeOf(step.Second) - readings.TimeOf(step.First);
    }

    // A constant maximum is a rating, not a measurement.
    private FieldProfile? FindPeak(List<FieldProfile> powers) =>
        powers.Find(number => ChargingHints.IsPeak(number.Path) && Readings.Steps(readings.Tracks, number).Exists(step => step.From != step.To));

    /// <param name="siblings">The numbers of the same quantity as <paramref name="main"/>, which include its other phases.</param>
    private Declaration DeclarePower(FieldProfile main, Meaning meaning, List<FieldProfile> siblings, List<FieldProfile> powers)
    {
        var (scale, unit) = readings.UnitOf(main, IsLarge(Rate(main, meaning)), isEnergy: meaning != Meaning.Power);
        var average = AverageSeries(SumOfPhases(main, siblings), meaning) with { Scale = scale };
        var isSampled = average.Kind is not null;
        List<FieldEntry> series = [average];

        var peak = FindPeak(powers) ?? (isSampled ? FindPower(powers) : null);
        if (peak is not null)
        {
            var maximum = new FieldEntry(average.From, PowerName(readings, "Max")) { Scale = scale };
            if (peak != main)
            {
                var (peakScale, peakUnit) = readings.UnitOf(peak, IsLarge(peak.Max), isEnergy: false);
                maximum = maximum with { From = SumOfPhases(peak, powers), Scale = peakScale };
                unit += peakUnit;
            }

            series.Add(isSampled ? Gauge(maximum, "max") : maximum);
        }

        var separated = ConnectorZero.Separate(readings, selection, main, average.From, meaning == Meaning.Counter);
        var total = separated.HasTotal ? average with { From = ConnectorZero.TotalField, As = "outputPowerPerStationAvg" } : null;
        var declaration = readings.Declare(ShippedNames.Power, "power", separated.Selection);
        declaration.Priority = meaning == Meaning.Counter ? 0 : 1;
        readings.DeclareTime(declaration, periodMs ?? 0);
        if (meaning == Meaning.Amount || !isSampled) DeclareAlignment(declaration, canAlign: !isSampled);
        RemarkOmitted(declaration, main, peak);
        var values = FieldList.Remark(main, readings.Items.Count);
        var why = $"{Explain(main, meaning)} Values: {main.Path} {values}. The series give them in kW.{unit}";
        readings.DeclareGrid(declaration, PowerNames, series, why, total);
        return declaration;
    }

    private FieldEntry AverageSeries(string from, Meaning meaning)
    {
        var series = new FieldEntry(from, PowerName(readings, "Avg"));
        return meaning switch
        {
            Meaning.Counter => series with { Kind = "counter", Aggregate = "rate" },
            _ when IsHourly => series,
            Meaning.Amount => series with { Kind = "delta", Aggregate = "rate" },
            _ => Gauge(series, "mean"),
        };
    }

    // A gun or a station does not reach such a power in kW, so the unit must be W.
    private bool IsLarge(double power) => power > (readings.HasGun ? 1_500 : 5_000);

    private void RemarkOmitted(Declaration declaration, FieldProfile main, FieldProfile? peak)
    {
        var omitted = readings.Numbers
            .Where(number => number != main && number != peak && !ChargingHints.IsPhase(number.Path))
            .Select(number => number.Path)
            .ToList();
        if (omitted.Count == 0) return;
        declaration.Remark($"The grid omits {string.Join(", ", omitted)}. Add a series for each number that your modules need.");
    }

    private Declaration DeclareOtherCounter(FieldProfile counter)
    {
        var declaration = readings.Declare(null, "counter", selection);
        readings.DeclareTime(declaration, 0);
        var series = new FieldEntry(counter.Path, FieldNameHints.Last(counter.Path)) { Kind = "counter" };
        readings.DeclareGrid(declaration, ("times", "keys"), [series],
            $"Uncertain: {counter.Path} only grows, so it is read as a counter, and the grid holds its increase per hour. If it counts energy, "
                + $"use \"as\": \"{PowerName(readings, "Avg")}\", \"aggregate\": \"rate\" and a \"scale\" to kWh.");
        return declaration;
    }

    private string Explain(FieldProfile main, Meaning meaning)
    {
        var (rises, falls, _) = CountSteps(main);
        var doubt = rises + falls < 8 && !(meaning == Meaning.Counter ? ChargingHints.IsCumulative(main.Path) : ChargingHints.IsPerInterval(main.Path));
        var every = IntervalMs >= 1000 ? $" every {DurationText.Of(IntervalMs / 1000 * 1000)}" : "";
        return meaning switch
        {
            Meaning.Counter => $"{main.Path} is a cumulative counter: it rises {rises:#,0} times and falls {falls:#,0} times."
                + (doubt ? " Uncertain: the sample is small. If each value is the energy of one interval, use \"kind\": \"delta\"." : "")
                + (ChargingHints.IsEnergy(main.Path) ? "" : " Uncertain: its name does not say that it counts energy."),
            Meaning.Amount => $"{main.Path} is the energy of one interval, sent{(every.Length > 0 ? every : " once")}."
                + (doubt ? " Uncertain: the sample is small. If the value is a meter reading, use \"kind\": \"counter\"." : ""),
            _ when IsHourly => $"{main.Path} has one value per hour.",
            _ => $"{main.Path} is sampled{every}, and each value holds until the next sample."
                + (gaps.Count(gap => gap > MaxGapMs) * 5 > gaps.Count
                    ? " Uncertain: many gaps are longer than \"maxGap\". Increase it if only changes are sent." : ""),
        };
    }

    private long MaxGapMs => Math.Max(DefaultMaxGapMs, (2 * IntervalMs + MinuteMs - 1) / MinuteMs * MinuteMs);

    private FieldEntry Gauge(FieldEntry series, string aggregate) =>
        series with { Kind = "gauge", Aggregate = aggregate, MaxGapMs = MaxGapMs > DefaultMaxGapMs ? MaxGapMs : null };

    // The value of an interval cannot be known at its start, so a row that is sent at its own time is labeled with the end.
    private void DeclareAlignment(Declaration declaration, bool canAlign)
    {
        if (readings.Time is not { } time || periodMs is not { } period) return;
        var isPrompt = readings.Items.Count(item => readings.Sample.Records[item.Record].TimestampMs - readings.TimeOf(item) is { } delay
            && Math.Abs(delay) < period / 4) * 2 > readings.Items.Count;
        if (canAlign && ChargingHints.IsStop(time.Path)) declaration.Set("align", "end", $"{time.Path} is the end of the hour.");
        else if (isPrompt || ChargingHints.IsStop(time.Path))
        {
            declaration.Remark($"Uncertain: {time.Path} is read as the start of an interval, but may be its end. "
                + (canAlign ? "If it is, set \"align\": \"end\"." : $"If it is, the values are {DurationText.Of(period)} late."));
        }
    }

    private string SumOfPhases(FieldProfile number, List<FieldProfile> candidates)
    {
        var phases = candidates.Where(phase => ChargingHints.IsPhase(phase.Path)).Select(phase => phase.Path).ToList();
        if (!ChargingHints.IsPhase(number.Path) || phases.Count is not (2 or 3)) return number.Path;
        var name = ChargingHints.IsPower(number.Path) ? "powerOfPhases" : "energyOfPhases";
        selection = selection.Then($"merge(@, {{{name}: sum([{string.Join(", ", phases.Select(JmesText.Path))}][].to_number(@))}})",
            $"Adds up the phases {string.Join(", ", phases)}.");
        return name;
    }

    // A typical high value per hour, in the field's own unit.
    private double Rate(FieldProfile number, Meaning meaning)
    {
        if (meaning == Meaning.Power) return number.Max;
        var rises = Readings.Steps(readings.Tracks, number).Select(step => step.To - step.From).Where(rise => rise > 0).Order().ToList();
        var amount = meaning == Meaning.Amount ? number.Max : rises.Count > 0 ? rises[rises.Count / 2] : number.Max / 1000;
        return amount * HourMs / (IntervalMs > 0 ? IntervalMs : HourMs);
    }

    // A counter falls only when it is reset, and then to less than half of its value.
    private (int Rises, int Falls, int SmallFalls) CountSteps(FieldProfile number)
    {
        var steps = Readings.Steps(readings.Tracks, number);
        return (steps.Count(step => step.To > step.From), steps.Count(step => step.To < step.From),
            steps.Count(step => step.To < step.From && step.To * 2 > step.From));
    }

    private bool IsCounter(FieldProfile number)
    {
        var (rises, falls, smallFalls) = CountSteps(number);
        if (ChargingHints.IsPerInterval(number.Path)) return false;
        if (rises + falls >= 3) return rises > 2 * falls && smallFalls * 10 <= rises;
        // A constant is an idle meter, unless it is small enough to be the energy of an interval.
        var mayBeAmount = rises == 0 && IntervalMs > 0 && Rate(number, Meaning.Amount) * (ChargingHints.ScaleOf(number.Path) ?? 1) is > 0 and <= 400;
        return ChargingHints.IsCumulative(number.Path) || (falls == 0 && !IsHourly && !mayBeAmount);
    }

    // Sequence numbers grow by a constant step.
    private bool IsUnnamedCounter(FieldProfile number) => !ChargingHints.IsBookkeeping(number.Path) && FieldNameHints.Unit(number.Path, number.Max) is null
        && !FieldNameHints.IsPriceOrRatio(number.Path)
        && CountSteps(number) is { Rises: >= 8 } steps && steps.Rises > 5 * steps.Falls && steps.SmallFalls == 0
        && Readings.Steps(readings.Tracks, number).DistinctBy(step => step.To - step.From).Count() > 1;
}
