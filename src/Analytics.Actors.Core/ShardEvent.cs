namespace Analytics.Actors.Core;

/// <summary>
/// An event that a shard reports to its observers: traces, metrics, logs, tests and checkers. Observers never change state.
/// </summary>
internal abstract record ShardEvent(ShardId Shard);
