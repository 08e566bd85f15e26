using Analytics.Actors.Node.Tuning;

// The program `analytics` with what works on it from outside; the script `analytics` at the root starts it for those verbs.
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Workshop;
using Analytics.Actors.Workshop.Bench;

if (args is ["node" or BenchNodeCommand.Name, ..]) CollectorMode.Select();
NativeHeap.LimitArenas();
return await CommandRoot.RunAsync(args, Workbench.Commands).ConfigureAwait(false);
