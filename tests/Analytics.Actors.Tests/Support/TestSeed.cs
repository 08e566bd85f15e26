using System.Globalization;
using FsCheck;
using Microsoft.FSharp.Core;

namespace Analytics.Actors.Tests;

/// <summary>The seed of all generated test input. Every run uses the same input, unless ANALYTICS_SEED selects another seed.</summary>
internal static class TestSeed
{
    public static int Value { get; } = Read("ANALYTICS_SEED");

    /// <summary>The configuration of every FsCheck run.</summary>
    public static Config Config { get; } = Config.QuickThrowOnFailure.WithReplay(new FsCheck.Replay(new Rnd((ulong)Value), FSharpOption<int>.None));

    /// <summary>Returns a generator that depends on the seed and on <paramref name="stream"/>, which distinguishes the cases of a test.</summary>
    public static Random Random(int stream) => new(unchecked(stream + ((Value - 1) * 1_000_003)));

    /// <summary>Returns the size of an expensive property test. ANALYTICS_SCALE multiplies it.</summary>
    public static int Scaled(int size) => size * Read("ANALYTICS_SCALE");

    private static int Read(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : 1;
}
