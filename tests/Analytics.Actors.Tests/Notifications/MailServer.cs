using System.Net;
using System.Net.Sockets;
using System.Text;
using Analytics.Actors.Tests.Kafka;
using MimeKit;

namespace Analytics.Actors.Tests.Notifications;

/// <summary>
/// An SMTP server on loopback for one connection. It requires a password, offers no TLS, and rejects the domain unknown.example.
/// </summary>
internal sealed class MailServer : IAsyncDisposable
{
    public const string User = "fleet@example.com", Password = "p:ss/w0rd";

    private readonly TcpListener listener = new(IPAddress.Loopback, 0);
    private readonly Task serving;

    public MailServer()
    {
        listener.Start();
        serving = ServeAsync();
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

    private async Task ServeAsync()
    {
        using var client = await listener.AcceptTcpClientAsync();
        using var reader = new StreamReader(client.GetStream());
        await using var writer = new StreamWriter(client.GetStream()) { AutoFlush = true, NewLine = "\r\n" };
        var isAuthenticated = false;
        await writer.WriteLineAsync("220 ready");
        while (await reader.ReadLineAsync() is { } line)
        {
            isAuthenticated |= line == $"AUTH PLAIN {Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{User}\0{Password}"))}";
            if (line.StartsWith("RCPT TO:", StringComparison.Ordinal)) Recipients.Add(line[8..]);
            await writer.WriteLineAsync(line.Split(' ')[0] switch
            {
                "EHLO" => "250-server\r\n250 AUTH PLAIN",
                "AUTH" => isAuthenticated ? "235 ok" : $"535 wrong password for {User}",
                "MAIL" when !isAuthenticated => "530 authentication required",
                "RCPT" when line.Contains("unknown.example", StringComparison.Ordinal) => "550 no such mailbox",
                "DATA" => await ReceiveAsync(reader, writer),
                "QUIT" => "221 bye",
                _ => "250 ok",
            });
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
