using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Shards;

/// <summary>An output of the node's state machine: an action that the host must perform.</summary>
internal closed record NodeEffect;

/// <summary>Read shard state in the background. Report a failure with <c>LoadFailed</c>.</summary>
internal closed record ShardLoad(ShardId Shard, Epoch Epoch) : NodeEffect;

/// <summary>Read the rows of these stations and their windows. Report with <c>StationsLoaded</c>.</summary>
internal sealed record LoadStations(ShardId Shard, Epoch Epoch, IReadOnlyList<string> Stations, IReadOnlyList<string> WindowKeys) : ShardLoad(Shard, Epoch);

/// <summary>Read a page of the shard's rows of one kind, starting after a key. Report with <c>PageLoaded</c>.</summary>
internal sealed record LoadPage(ShardId Shard, Epoch Epoch, EntityKind Kind, string? After, int Limit) : ShardLoad(Shard, Epoch);

/// <summary>
/// Send a message to another shard, on whichever node it runs. Delivery is best effort, because the sender resends unacknowledged entries.
/// </summary>
internal sealed record SendMessage(ShardMessage Message) : NodeEffect;

/// <summary>Report the outcome of a station command to its issuer.</summary>
internal sealed record StationCommandEnded(long Number, StationCommandOutcome Outcome) : NodeEffect;
