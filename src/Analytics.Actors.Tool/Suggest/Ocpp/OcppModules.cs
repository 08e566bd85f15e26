namespace Analytics.Actors.Tool.Suggest.Ocpp;

/// <summary>The shipped modules that OCPP alone can feed. Their entries name no topic but the views.</summary>
internal static class OcppModules
{
    private const string Power = ShippedNames.Power, Orders = ShippedNames.Orders, Errors = ShippedNames.Errors;

    /// <summary>Returns the name and the entry of each module that these views can feed.</summary>
    public static IEnumerable<(string Name, DeclaredValue Entry)> For(IReadOnlyCollection<string> views)
    {
        if (!views.Contains(Power)) yield break;
        var forecast = new DeclaredValue.ObjectBuilder().With("values", "loadForecast").With("of", "outputPowerPerGunAvg").Inline();
        yield return ("load_prediction", Module([Power], Power).With("forecast", forecast).NewLine().With("history", "90d").Block());
        yield return ("evaluation_model", Module([Power, Orders], Power).Block());
        yield return ("SOH_model", Module([Power, Errors], Power).With("code", "python:SOH_model:health").Block());
        if (!views.Contains(Orders)) yield break;
        yield return ("customer_mining", Module([Orders], Orders).With("code", "python:customer_mining:mine").Block());
        yield return ("station_guidance", Module([Orders], "MODULE-OUTPUT-LOAD_PREDICTION", "MODULE-OUTPUT-EVALUATION_MODEL")
            .With("dependsOn", DeclaredValue.List(["load_prediction", "evaluation_model"])).Block());

        DeclaredValue.ObjectBuilder Module(string[] topics, params string[] required) => new DeclaredValue.ObjectBuilder()
            .With("topics", DeclaredValue.List(topics.Where(views.Contains))).NewLine().With("requires", DeclaredValue.List(required)).NewLine();
    }
}
