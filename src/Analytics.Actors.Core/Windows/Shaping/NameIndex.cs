using System.Runtime.CompilerServices;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>Finds a field among the distinct names of a fragment. A long list gets a dictionary, because writing an input looks up every field.</summary>
internal static class NameIndex
{
    private const int SearchedMax = 32;
    private static readonly ConditionalWeakTable<string[], Dictionary<string, int>> Indexes = new();

    /// <summary>Returns the index of the name, or -1.</summary>
    public static int Of(string[] names, string name) => names.Length <= SearchedMax
        ? Array.IndexOf(names, name)
        : Indexes.GetValue(names, static all => all.Index().ToDictionary(one => one.Item, one => one.Index)).GetValueOrDefault(name, -1);
}
