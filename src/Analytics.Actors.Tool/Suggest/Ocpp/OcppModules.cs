namespace Analytics.Actors.Tool.Suggest.Ocpp;

/// <summary>The shipped modules that OCPP alone can feed. Their entries name no topic but the views.</summary>
internal static class OcppModules
{
    private const string Power = ShippedNames.Power, Orders = ShippedNames.Orders, Errors = ShippedNames.Errors;
    private const string Availability = ShippedNames.Availability, Attempts = ShippedNames.Attempts;

    /// <summary>Returns the name and the entry of each module that these views can feed.</summary>
    public static IEnumerable<(string Name, DeclaredValue Entry)> For(IReadOnlyCollection<string> views)
    {
        if (views.Contains(Availability))
            yield return ("reliability", Module([Availability, Attempts]).With("trigger", Trigger(Availability)).NewLine().With("history", "400d").Block());
        if (!views.Contains(Power)) yield break;
        yield return LoadPrediction(Power, "outputPowerPerGunAvg");
        yield return ("evaluation_model", Module([Power, Orders, Availability], Power).With("trigger", Trigger(Power, Orders)).Block());
        var health = Module([Power, Errors, Availability], Power).With("code", "python:SOH_model:health").NewLine();
        if (views.Contains(Availability))
        {
            var triggers = DeclaredValue.List(views.Where(view => view == Errors).Prepend("MODULE-OUTPUT-RELIABILITY"));
            health.With("dependsOn", DeclaredValue.List(["reliability"])).NewLine()
                .With("trigger", new DeclaredValue.ObjectBuilder().With("event", triggers).Inline());
        }

        yield return ("SOH_model", health.Block());
        if (!views.Contains(Orders)) yield break;
        var daily = new DeclaredValue.ObjectBuilder().With("window", "1d").With("lateness", "1h")
            .With("late", new DeclaredValue.ObjectBuilder().With("correct", "1d").Inline()).Inline();
        yield return ("customer_mining", Module([Orders], Orders).With("code", "python:customer_mining:mine").NewLine()
            .With("trigger", daily).Block());
        yield return ("station_guidance", Module([Orders, Availability], "MODULE-OUTPUT-LOAD_PREDICTION", "MODULE-OUTPUT-EVALUATION_MODEL")
            .With("dependsOn", DeclaredValue.List(["load_prediction", "evaluation_model"])).Block());

        DeclaredValue.ObjectBuilder Module(string[] topics, params string[] required) => new DeclaredValue.ObjectBuilder()
            .With("topics", DeclaredValue.List(topics.Where(views.Contains))).NewLine()
            .With("requires", required.Length > 0 ? DeclaredValue.List(required) : null).NewLine();

        DeclaredValue Trigger(params string[] topics) =>
            new DeclaredValue.ObjectBuilder().With("event", DeclaredValue.List(topics.Where(views.Contains))).Inline();
    }

    /// <summary>Returns the entry of the module that forecasts a series of a declaration.</summary>
    public static (string Name, DeclaredValue Entry) LoadPrediction(string declaration, string series)
    {
        var forecast = new DeclaredValue.ObjectBuilder().With("values", "loadForecast").With("mean", "loadMean").With("quantiles", "loadQuantiles")
            .With("of", series).Inline();
        var topics = DeclaredValue.List([declaration]);
        return ("load_prediction", new DeclaredValue.ObjectBuilder().With("topics", topics).NewLine().With("requires", topics).NewLine()
            .With("forecast", forecast).NewLine().With("history", "90d").Block());
    }

    /// <summary>Returns the entries for the section <c>modules</c> of a pipeline file.</summary>
    public static string Write(IEnumerable<(string Name, DeclaredValue Entry)> modules) =>
        string.Join(",\n", modules.Select(module => $"    {DeclaredValue.Of(module.Name)}: {module.Entry.Indented(4)}"));

    /// <summary>Returns the entries with the instruction to add them.</summary>
    /// <param name="input">What the modules read, such as OCPP.</param>
    public static string Offer(IEnumerable<(string Name, DeclaredValue Entry)> modules, string input) =>
        $"These shipped modules need only {input}. To run them, add them to \"modules\":\n{Write(modules)}";
}
