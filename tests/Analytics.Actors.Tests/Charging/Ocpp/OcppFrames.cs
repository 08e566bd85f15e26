using System.Globalization;
using static System.FormattableString;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>Writes OCPP-J frames with single quotes for double quotes. Times are minutes since <see cref="OriginMs"/>.</summary>
internal static class OcppFrames
{
    /// <summary>2025-11-04 08:00:00 UTC.</summary>
    public const long OriginMs = 1_762_243_200_000;

    public static long Ms(double minute) => OriginMs + (long)Math.Round(minute * 60_000);

    public static string Time(double minute) => DateTime.UnixEpoch.AddMilliseconds(Ms(minute)).ToString("O", CultureInfo.InvariantCulture);

    public static string Local(double minute) =>
        DateTime.UnixEpoch.AddMilliseconds(Ms(minute)).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);

    public static string Call(string action, string fields, string id = "m") => $"[2,'{id}','{action}',{{{fields}}}]";

    public static string Start(double minute, int gun, double wh, string id = "s", string idTag = "CARD") =>
        Call("StartTransaction", Invariant($"'connectorId':{gun},'idTag':'{idTag}','meterStart':{wh},'timestamp':'{Time(minute)}'"), id);

    public static string Result(int transaction, string id = "s") =>
        Invariant($"[3,'{id}',{{'idTagInfo':{{'status':'Accepted'}},'transactionId':{transaction}}}]");

    public static string Stop(double minute, int transaction, double wh, string more = "") =>
        Call("StopTransaction", Invariant($"'transactionId':{transaction},'meterStop':{wh},'timestamp':'{Time(minute)}'{more}"));

    public static string Meter(double minute, int gun, int? transaction, params string[] values) => Call(
        "MeterValues",
        Invariant($"'connectorId':{gun},{(transaction is null ? "" : Invariant($"'transactionId':{transaction},"))}'meterValue':[{Element(minute, values)}]"));

    public static string Element(double minute, params string[] values) => $"{{'timestamp':'{Time(minute)}','sampledValue':[{string.Join(',', values)}]}}";

    /// <summary>An OCPP 2 transaction event. It has no meter value if there are no values.</summary>
    public static string Event(string type, double minute, string transaction, int? evse, params string[] values) => Call(
        "TransactionEvent",
        $"'eventType':'{type}','timestamp':'{Time(minute)}','transactionInfo':{{'transactionId':'{transaction}'}}"
        + (evse is null ? "" : Invariant($",'evse':{{'id':{evse},'connectorId':1}}"))
        + (values.Length == 0 ? "" : $",'meterValue':[{Element(minute, values)}]"));

    public static string Status(double minute, int gun, string status, string error = "NoError") =>
        Call("StatusNotification", Invariant($"'connectorId':{gun},'status':'{status}','errorCode':'{error}','timestamp':'{Time(minute)}'"));

    public static string Wh(double value, string more = "") => Invariant($"{{'value':'{value}'{more}}}");

    public static string Watts(double value, string more = "") => Wh(value, ",'measurand':'Power.Active.Import'" + more);

    public static string IntervalWh(double value, string more = "") => Wh(value, ",'measurand':'Energy.Active.Import.Interval'" + more);

    public static string Context(string context) => $",'context':'{context}'";
}
