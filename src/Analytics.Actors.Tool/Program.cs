using Analytics.Actors.Node.Tuning;

// The executable: every verb, in a process whose native heap is bounded before it has threads of its own.
using Analytics.Actors.Tool.Cli;

if (args is ["node", ..]) CollectorMode.Select();
NativeHeap.LimitArenas();
return await CommandRoot.RunAsync(args).ConfigureAwait(false);
