using System.Runtime.InteropServices;

namespace Analytics.Actors.Integration.Support;

/// <summary>The signals that tests send, with their Linux numbers.</summary>
internal enum Signal
{
    HangUp = 1,
    Interrupt = 2,
    Kill = 9,
    Terminate = 15,
    Continue = 18,
    Stop = 19,
}

/// <summary>Sends signals to processes that tests have started.</summary>
internal static partial class Signals
{
    /// <summary>Returns true if the test process ignores the signal, as under nohup. Every process that the tests start inherits that setting.</summary>
    public static bool IsIgnored(Signal signal)
    {
        const string Ignored = "SigIgn:";
        var mask = File.ReadLines("/proc/self/status").First(line => line.StartsWith(Ignored, StringComparison.Ordinal))[Ignored.Length..].Trim();
        return (Convert.ToUInt64(mask, 16) & (1UL << ((int)signal - 1))) != 0;
    }

    /// <param name="state">Describes the process for the error message, if the signal cannot be sent.</param>
    public static void Send(int process, Signal signal, Func<string> state)
    {
        if (Kill(process, (int)signal) != 0)
            throw new InvalidOperationException($"signal {signal} could not be sent: error {Marshal.GetLastPInvokeError()}; {state()}");
    }

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int Kill(int process, int signal);
}
