using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Analytics.Actors.Tests.Kafka;
using MimeKit;

namespace Analytics.Actors.Tests.Node.Notifications;

/// <summary>
/// An SMTP server on loopback for one connection. It requires a password, and rejects the domain unknown.example.
/// </summary>
internal sealed class MailServer : IAsyncDisposable
{
    public const string User = "fleet@example.com", Password = "p:ss/w0rd";

    private readonly TcpListener listener = new(IPAddress.Loopback, 0);
    private readonly Task serving;

    /// <param name="requiresTls">True to offer AUTH only after STARTTLS, with a self-signed certificate.</param>
    public MailServer(bool requiresTls = false, string refusal = $"535 wrong password for {User}")
    {
        listener.Start();
        serving = ServeAsync(requiresTls, refusal);
    }

    public EventLog<string> Recipients { get; } = new();
    public EventLog<MimeMessage> Messages { get; } = new();

    public string Url(string scheme = "smtp", string? password = Password) =>
        $"{scheme}://{(password is null ? "" : $"{Uri.EscapeDataString(User)}:{Uri.EscapeDataString(password)}@")}{listener.LocalEndpoint}";

    public async ValueTask DisposeAsync()
    {
        listener.Dispose();
        await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ServeAsync(bool requiresTls, string refusal)
    {
        using var client = await listener.AcceptTcpClientAsync();
        await client.GetStream().WriteAsync("220 ready\r\n"u8.ToArray());
        await ConverseAsync(client.GetStream(), requiresTls ? "STARTTLS" : "AUTH PLAIN", refusal);
        if (!requiresTls) return;
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=other", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(100));
        await using var secure = new SslStream(client.GetStream());
        await secure.AuthenticateAsServerAsync(certificate);
        await ConverseAsync(secure, "AUTH PLAIN", refusal);
    }

    private async Task ConverseAsync(Stream stream, string extension, string refusal)
    {
        using var reader = new StreamReader(stream, leaveOpen: true);
        await using var writer = new StreamWriter(stream, leaveOpen: true) { AutoFlush = true, NewLine = "\r\n" };
        var isAuthenticated = false;
        while (await reader.ReadLineAsync() is { } line)
        {
            isAuthenticated |= line == $"AUTH PLAIN {Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{User}\0{Password}"))}";
            if (line.StartsWith("RCPT TO:", StringComparison.Ordinal)) Recipients.Add(line[8..]);
            await writer.WriteLineAsync(line.Split(' ')[0] switch
            {
                "EHLO" => $"250-server\r\n250 {extension}",
                "STARTTLS" => "220 continue",
                "AUTH" => isAuthenticated ? "235 ok" : refusal,
                "MAIL" when !isAuthenticated => "530 authentication required",
                "RCPT" when line.Contains("unknown.example", StringComparison.Ordinal) => "550 no such mailbox",
                "DATA" => await ReceiveAsync(reader, writer),
                "QUIT" => "221 bye",
                _ => "250 ok",
            });
            if (line == "STARTTLS") return;
        }
    }

    private async Task<string> ReceiveAsync(StreamReader reader, StreamWriter writer)
    {
        await writer.WriteLineAsync("354 continue");
        var text = new StringBuilder();
        while (await reader.ReadLineAsync() is { } line and not ".") text.Append(line.StartsWith('.') ? line[1..] : line).Append('\n');
        using var stream = new MemoryStream(Encoding.UTF8.GetBytes(text.ToString()));
        Messages.Add(await MimeMessage.LoadAsync(stream));
        return "250 ok";
    }
}
