using System.Net.Sockets;

namespace Analytics.Actors.Node.Membership.Peers;

/// <summary>Describes the failure of a connection to another node.</summary>
internal static class ConnectionErrors
{
    /// <summary>Returns the innermost cause as a clause without a period.</summary>
    public static string Describe(Exception failure) => failure.GetBaseException() switch
    {
        SocketException { SocketErrorCode: SocketError.ConnectionRefused } => "the connection was refused",
        SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.NoData or SocketError.TryAgain } => "the host name does not resolve",
        SocketException { SocketErrorCode: SocketError.HostUnreachable or SocketError.NetworkUnreachable } => "there is no route to the host",
        var cause => cause.Message.TrimEnd('.'),
    };
}
