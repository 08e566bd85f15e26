using Analytics.Actors.Node.Tuning;

// The `analytics` program plus the workshop commands. The `analytics` script in the repository root starts this program for those commands.
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Workshop;
using Analytics.Actors.Workshop.Bench;

if (args is ["node" or BenchNodeCommand.Name, ..]) CollectorMode.Select();
NativeHeap.LimitArenas();
return await CommandRoot.RunAsync(args, Workbench.Commands).ConfigureAwait(false);
