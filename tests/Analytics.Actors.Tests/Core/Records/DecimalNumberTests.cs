using System.Globalization;
using Analytics.Actors.Core.Literals;
using Mono.Cecil;

namespace Analytics.Actors.Tests.Core.Records;

public sealed class DecimalNumberTests
{
    [Theory]
    [InlineData(0.97, "0.97")]
    [InlineData(0.1 + 0.2, "0.3")]
    [InlineData(-12.3, "-12.3")]
    [InlineData(-0.0, "0")]
    [InlineData(1200.0, "1200")]
    [InlineData(2.0 / 3, "0.666666666666667")]
    [InlineData(0.9999999999999999, "1")]
    [InlineData(999_999_999_999_999.9, "1000000000000000")]
    [InlineData(1.26e-27, "0.0000000000000000000000000013")]
    [InlineData(double.Epsilon, "0")]
    public void A_number_is_rounded_to_15_digits(double value, string expected) =>
        DecimalNumber.Of(value).ToString(CultureInfo.InvariantCulture).ShouldBe(expected);

    [Fact]
    public void A_number_of_up_to_15_digits_is_restored_from_its_double()
    {
        var random = TestSeed.Random(1);
        for (var round = 0; round < 100_000; round++)
        {
            var limit = (long)Math.Pow(10, random.Next(1, 16));
            var text = string.Create(CultureInfo.InvariantCulture, $"{random.NextInt64(1 - limit, limit)}e-{random.Next(0, 29)}");
            DecimalNumber.Of(double.Parse(text, CultureInfo.InvariantCulture)).ShouldBe(decimal.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture));
        }
    }

    [Theory]
    [InlineData(double.NaN)]
    [InlineData(double.PositiveInfinity)]
    [InlineData(-DecimalNumber.Limit)]
    public void A_number_out_of_range_is_rejected(double value) => Should.Throw<ArgumentOutOfRangeException>(() => DecimalNumber.Of(value));

    [Fact]
    public void No_other_code_converts_a_binary_number_to_a_decimal()
    {
        var programs = Directory.GetFiles(AppContext.BaseDirectory, "*nalytics*.dll").Where(file => !file.EndsWith("Tests.dll", StringComparison.Ordinal)).ToList();
        programs.Count.ShouldBeGreaterThan(7);
        programs.Where(ConvertsToDecimal).Select(Path.GetFileName).ShouldBeEmpty($"use {nameof(DecimalNumber)} instead of a cast");
    }

    private static bool ConvertsToDecimal(string file)
    {
        using var module = ModuleDefinition.ReadModule(file);
        return module.GetMemberReferences().OfType<MethodReference>().Any(method =>
        {
            var takesBinary = method.Parameters is [{ ParameterType.Name: nameof(Double) or nameof(Single) }];
            var result = method.Name == ".ctor" ? method.DeclaringType : method.ReturnType;
            return takesBinary && result.Name == nameof(Decimal) && method.DeclaringType.Namespace == nameof(System);
        });
    }
}
