using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Shards.Outages;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>A message of the <c>ModuleSupervisor</c> for all executors. Each executor must receive the supervisor's messages in order.</summary>
internal closed record SupervisorMessage : NodeMessage;

/// <summary>The shards must start no call of the module.</summary>
internal sealed record ModuleSuspended(string Module) : SupervisorMessage;

/// <summary>The shards start the held calls, which get their failed attempts back.</summary>
internal sealed record ModuleResumed(string Module) : SupervisorMessage;

/// <summary>Each shard responds with <see cref="ReportHeldCalls"/>.</summary>
/// <param name="Probe">The call that the shards should offer as a probe, or null for none.</param>
internal sealed record HeldCallsRequested(string Module, ProbeKind? Probe) : SupervisorMessage;

/// <summary>A running call may be the first victim of an outage, so its batches must wait for it.</summary>
/// <param name="HasEnded">True if the call has failed and its code has stopped. A batch handler can then start its next call.</param>
internal sealed record CallDoubted(CallId Call, bool HasEnded) : NodeMessage;

/// <summary>The shard must send this evidence to all other shards, which pass it to their nodes.</summary>
internal sealed record EvidenceCounted(ShardId Shard, FailureEvidence Evidence) : NodeMessage;
