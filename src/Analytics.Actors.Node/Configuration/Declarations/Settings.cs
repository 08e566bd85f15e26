using System.Collections;
using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Node.Configuration.Declarations;

/// <summary>
/// Reads and prints the node's settings by their declarations. A setting is a property with a <see cref="DescriptionAttribute"/>. Its key is its name in
/// camel case, and its default is its initial value. A test generates node.schema.json from the same properties.
/// </summary>
internal static class Settings
{
    extension(ConfigurationObject section)
    {
        /// <summary>
        /// Returns a section with its numbers, flags, choices and properties with a <see cref="TextAttribute"/>. The caller reads the other settings,
        /// and closes the section. An invalid value is reported, and its setting keeps the default.
        /// </summary>
        public T Bind<T>()
        {
            var options = Activator.CreateInstance<T>();
            foreach (var setting in Of(typeof(T)).Where(setting => !setting.IsDefined(typeof(WrittenAttribute))))
            {
                if (section.ValueOf(setting.Name) is { } value)
                {
                    if (Read(setting, value) is { } valid) setting.SetValue(options, valid);
                }
                else if (setting.IsDefined(typeof(RequiredMemberAttribute)) && setting.GetCustomAttribute<TextAttribute>() is { } text)
                {
                    section.ReportMissing(KeyOf(setting.Name), $"must be {text.What}");
                }
            }

            return options;
        }

        public ConfigurationValue? ValueOf(string property) => section.Find(KeyOf(property));

        public ConfigurationObject SectionOf(string property) => section.Section(KeyOf(property));

        /// <summary>Returns null if neither the file nor an override has the section or one of its keys.</summary>
        public ConfigurationObject? OptionalSectionOf<T>(string property)
        {
            if (section.ValueOf(property) is { } given) return given.Section();
            var inner = section.SectionOf(property);
            return KeysOf<T>().Any(inner.Has) ? inner : null;
        }
    }

    public static IEnumerable<PropertyInfo> Of(Type section) => section.GetProperties().Where(property => property.IsDefined(typeof(DescriptionAttribute)));

    public static string KeyOf(string property) => JsonNamingPolicy.CamelCase.ConvertName(property);

    public static IEnumerable<string> KeysOf<T>() => Of(typeof(T)).SelectMany(setting => setting.IsDefined(typeof(OrFileAttribute))
        ? new[] { KeyOf(setting.Name), $"{KeyOf(setting.Name)}File" } : [KeyOf(setting.Name)]);

    /// <summary>Returns the values of an enum that a setting accepts.</summary>
    public static IEnumerable<Enum> ChoicesOf(PropertyInfo setting) =>
        (setting.GetCustomAttribute<AllowedValuesAttribute>()?.Values ?? (IEnumerable)Enum.GetValues(ValueTypeOf(setting))).Cast<Enum>();

    /// <summary>Returns the path and the text of each setting that has a value, including those of inner sections. Secrets are not masked yet.</summary>
    public static IEnumerable<(string Path, string Value)> Describe(string path, object? value) => value switch
    {
        null => [],
        IDictionary entries => entries.Keys.Cast<string>().SelectMany(key => Describe($"{path}.{key}", entries[key])),
        _ when Of(value.GetType()).Any() =>
            Of(value.GetType()).SelectMany(setting => Describe(ConfigurationProblems.Join(path, KeyOf(setting.Name)), setting.GetValue(value))),
        IEnumerable<object> list when !list.Any() => [],
        _ => [(path, TextOf(value))],
    };

    public static string TextOf(object value) => value switch
    {
        string text => text,
        bool or Enum => KeyOf($"{value}"),
        TimeSpan duration => duration == TimeSpan.Zero ? "0s" : DurationText.Of((long)duration.TotalMilliseconds),
        System.Net.DnsEndPoint address => $"{address.Host}:{address.Port}",
        IEnumerable list => string.Join(',', list.Cast<object>().Select(TextOf)),
        _ => string.Create(CultureInfo.InvariantCulture, $"{value}"),
    };

    private static Type ValueTypeOf(PropertyInfo setting) => Nullable.GetUnderlyingType(setting.PropertyType) ?? setting.PropertyType;

    private static object? Read(PropertyInfo setting, ConfigurationValue value)
    {
        var type = ValueTypeOf(setting);
        if (type == typeof(bool)) return value.Flag();
        if (setting.GetCustomAttribute<TextAttribute>() is { } text) return value.Text(text.What, text.LengthMax);
        if (type.IsEnum)
        {
            var choices = ChoicesOf(setting).ToList();
            return value.Choice([.. choices.Select((choice, index) => (TextOf(choice), index))]) is { } chosen ? choices[chosen] : null;
        }

        if (setting.GetCustomAttribute<RangeAttribute>() is not { } range) return null;
        var min = Convert.ToDouble(range.Minimum, CultureInfo.InvariantCulture);
        var max = Convert.ToDouble(range.Maximum, CultureInfo.InvariantCulture);
        if (type == typeof(double)) return value.Number(min, max);
        return value.Integer((long)min, (long)max, range.ErrorMessage) is { } number
            ? Convert.ChangeType(number, type, CultureInfo.InvariantCulture) : null;
    }
}
