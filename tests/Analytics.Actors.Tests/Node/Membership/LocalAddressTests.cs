using System.Net;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Tests.Node.Membership;

/// <summary>Checks which address a node advertises.</summary>
public class LocalAddressTests
{
    [Theory]
    [InlineData("127.0.1.1 fd18::11 10.0.0.1", "10.0.0.1")]
    [InlineData("127.0.0.1 ::1 fe80::1 fd18::11", "fd18::11")]
    [InlineData("127.0.0.1 ::1 fe80::1", null)]
    public void A_node_prefers_IPv4_and_uses_no_address_that_is_only_local(string own, string? chosen) =>
        (LocalAddress.Choose(own.Split(' ').Select(IPAddress.Parse))?.ToString()).ShouldBe(chosen);

    [Fact]
    public void Each_incarnation_determines_its_address_again()
    {
        // The address is reserved for documentation, so no machine has it.
        var host = "192.0.2.1";
        using var certificate = NodeCertificate.Create("node");
        var setup = new TransportSetup(TransportSetup.AnyAddress, () => host, 0, certificate, 1_024, (_, _) => Task.FromResult(false));
        setup.HasMovedFrom(setup.FindPublicHost()).ShouldBeFalse("a configured address need not be local");

        host = "VM-1.example.org";
        setup.HasMovedFrom(new Akka.Actor.Address("tcp", "analytics", setup.FindPublicHost(), 8002).Host!).ShouldBeFalse();

        host = "fd18::11";
        setup.HasMovedFrom("192.0.2.1").ShouldBeTrue();
        setup.FindPublicHost().ShouldBe("[fd18::11]");
    }
}
