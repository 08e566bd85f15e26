namespace Analytics.Actors.Engine.Outputs;

/// <summary>An operator command for one station.</summary>
internal enum StationCommand
{
    /// <summary>Pauses the station. Its windows are still updated, but triggers end without a result until the station is resumed.</summary>
    Pause = 1,
    /// <summary>Resumes the station, so the next trigger calls its modules again.</summary>
    Resume = 2,
    /// <summary>Deletes the station's state. The next record re-creates the station.</summary>
    Forget = 3,
    /// <summary>Deletes the private state of one module.</summary>
    ResetState = 4,
}

/// <summary>The outcome of an operator command for a station.</summary>
internal enum StationCommandOutcome
{
    /// <summary>A checkpoint with the command's effect has committed.</summary>
    Done = 1,
    /// <summary>The station does not exist, so the command was not executed.</summary>
    UnknownStation = 2,
    /// <summary>This node does not run the shard in the given epoch, so the command was not executed.</summary>
    NotCarriedOut = 3,
    /// <summary>
    /// The node gave up the shard before the checkpoint was known to have committed. Inspect the station to see whether the command took effect.
    /// </summary>
    Unknown = 4,
}
