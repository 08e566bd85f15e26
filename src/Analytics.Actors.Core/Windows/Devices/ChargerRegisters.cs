using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Ocpp;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>
/// Converts the registers of a transaction to the scale of its start. Some chargers mix two registers: one counts over the lifetime of the meter, and the
/// other from 0 in each transaction. A reading that arrives before the start stays as it is.
/// </summary>
internal readonly struct ChargerRegisters(Charger charger)
{
    // The mean power since the start is taken to be at most this multiple of the present power, but the limit is never below the floor.
    private const double PowerFactorMax = 10, PowerFloorKw = 100;

    /// <summary>Returns the register of a meter value that names its transaction, or NaN if it is no measurement.</summary>
    public double OfReading(TransactionState transaction, in MeterReading reading)
    {
        var kwh = reading.EnergyKwh;
        if (!reading.HasRegister || StartOf(transaction, reading.TimeMs + 1) is not { } start) return kwh;
        // A register that stays at 0 while power flows is not connected to a meter.
        if (kwh == 0 && (start.StartKwh == 0 ? reading.PowerKw > 0 : !start.HasRegisterOffsetKwh)) return double.NaN;
        if (!start.HasRegisterOffsetKwh && kwh != start.StartKwh) (start.RegisterOffsetKwh, charger.IsChanged) = (OffsetOf(start, reading), true);
        return start.RegisterOffsetKwh == 0 ? kwh : Math.Round(kwh + start.RegisterOffsetKwh, 9) is >= 0 and var shifted ? shifted : double.NaN;
    }

    /// <summary>Returns the register of a meter value without a transaction id. It is NaN if the running transaction counts from 0.</summary>
    public double OfUnnamedReading(TransactionState transaction, in MeterReading reading) =>
        StartOf(transaction, reading.TimeMs + 1) is { StartKwh: 0, HasRegisterOffsetKwh: true } ? double.NaN : reading.EnergyKwh;

    /// <summary>Returns the register of a stop, which may have the scale of the start or of the meter values.</summary>
    public double OfStop(TransactionState transaction, long timeMs, double kwh)
    {
        var offsetKwh = StartOf(transaction, timeMs)?.RegisterOffsetKwh ?? 0;
        return (offsetKwh > 0 && kwh > 0 && kwh < offsetKwh) || (offsetKwh < 0 && kwh >= -offsetKwh) ? Math.Round(kwh + offsetKwh, 9) : kwh;
    }

    private TransactionState? StartOf(TransactionState transaction, long beforeMs) =>
        charger.Transactions.StartOf(transaction, beforeMs) is { HasStartKwh: true } start ? start : null;

    private double OffsetOf(TransactionState start, in MeterReading reading)
    {
        var limitKw = Math.Min(charger.Items.MaxPowerKw, reading.PowerKw > 0 ? Math.Max(PowerFactorMax * reading.PowerKw, PowerFloorKw) : double.MaxValue);
        var countsFromZero = reading.EnergyKwh <= limitKw * Math.Max(reading.TimeMs - start.StartMs, 60_000) / 3_600_000;
        if (start.StartKwh == 0) return countsFromZero ? 0 : -reading.EnergyKwh;
        return countsFromZero && reading.EnergyKwh < start.StartKwh / 2 ? start.StartKwh : 0;
    }
}
