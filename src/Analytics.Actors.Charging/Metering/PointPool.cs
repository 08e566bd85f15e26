using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Metering;

/// <summary>Reuses settled points. A point lives for minutes, so a new one would survive several garbage collections.</summary>
internal sealed class PointPool
{
    private const int PointsMax = 64;

    private readonly Stack<GunPoint> free = new();

    public GunPoint Rent(PointKind kind, long timeMs)
    {
        if (!free.TryPop(out var point)) point = new GunPoint();
        point.Kind = kind;
        point.TimeMs = timeMs;
        return point;
    }

    public void Return(GunPoint point)
    {
        if (free.Count == PointsMax) return;
        point.ClearKwh();
        point.ClearKw();
        point.ClearExportKwh();
        point.ClearExportKw();
        point.ClearSoc();
        point.IdHash = point.Warned = 0;
        point.StartMs = point.DelayMs = 0;
        point.ErrorCode = "";
        point.HasInterval = false;
        free.Push(point);
    }
}
