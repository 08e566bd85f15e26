namespace Analytics.Actors.Engine.Stations;

/// <summary>The state of a station's pending call. docs/architecture.md shows the causes of the transitions.</summary>
internal enum CallPhase : byte
{
    /// <summary>The trigger is in no queue, because it was just created, or a later cause reuses it.</summary>
    New,

    /// <summary>The call needs the outcomes of other modules. A call that is skipped stays here until the earlier calls of its module have ended.</summary>
    Awaiting,

    /// <summary>A required topic has no data.</summary>
    Waiting,

    /// <summary>The input is captured.</summary>
    Ready,

    Running,

    /// <summary>The outcome is final.</summary>
    Ended,
}
