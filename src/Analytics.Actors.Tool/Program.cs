using Analytics.Actors.Node.Tuning;

// The entry point of all commands. It limits the native heap before the program starts its own threads.
using Analytics.Actors.Tool.Cli;

if (args is ["node", ..]) CollectorMode.Select();
NativeHeap.LimitArenas();
return await CommandRoot.RunAsync(args).ConfigureAwait(false);
