using Analytics.Actors.Simulation;

// CommandLine defines the commands.
return CommandLine.Run(args);
