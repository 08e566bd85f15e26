using Analytics.Actors.Core;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Shards.Outages;

namespace Analytics.Actors.Engine.Nodes;

// Passes each message to the part that handles it.
internal sealed partial class NodeCore
{
    private Handled Route(NodeMessage message, long nowMs, List<NodeEffect> effects)
    {
        switch (message)
        {
            case RunArrived read: Read(read, nowMs); return Handled.Yes;
            case MessageArrived arrived:
                Touch(new ShardId(arrived.Message.To))?.Receive(arrived.Message, nowMs);
                sources.Receive(arrived.Message, nowMs);
                if (arrived.Message.Evidence is { } evidence && arrived.Message.StoreId == shardSettings.StoreId)
                    effects.AddRange(new ReportEvidence(evidence).WithDependents(shardSettings.Pipeline));
                return Handled.Yes;
            case SourceOpened opened: sources.Open(opened.Opening, nowMs); return Handled.Yes;
            case EpochsSeen seen: CheckEpochs(seen, nowMs, effects); return Handled.Yes;
            case LogEndsSeen(var ends, var isPeriodic):
                // The clock was set back during the request, so the response would look like the end of an outage.
                if (ends.AskedMs > nowMs) return Handled.Yes;
                sources.Receive(ends, nowMs);
                if (!isPeriodic) return Handled.Yes;
                foreach (var slot in slots.Values) Enter(slot).Shard?.UpdateEndOffsets(ends, nowMs);
                return Handled.Yes;
            case SourceClosed closed: sources.Close(closed.Partition); return Handled.Yes;
            case CallReturned returned:
                Touch(returned.Call.Shard)?.CallReturned(returned.Call, returned.Outcome, returned.Releases, nowMs);
                return Handled.Yes;
            case CallRunning running: Find(running.Call.Shard)?.Calls.Running(running.Call, running.ElapsedMs); return Handled.Yes;
            case CallReleased released: Touch(released.Call.Shard)?.CallReleased(released.Call, nowMs); return Handled.Yes;
            case CallDoubted doubted: Touch(doubted.Call.Shard)?.Suspensions.Doubt(doubted.Call, doubted.HasEnded, nowMs); return Handled.Yes;
            case EvidenceCounted counted: Touch(counted.Shard)?.Suspensions.Share(counted.Evidence); return Handled.Yes;
            case SupervisorMessage supervised: Supervise(supervised, nowMs, effects); return Handled.Yes;
            case OutputsSent sent: Sent(sent); return Handled.Yes;
            case OutputRefused refused:
                if (Touch(refused.Shard) is { } writer && writer.Epoch == refused.Epoch)
                    writer.Refusals.Replace(refused.Destination, refused.Sequence, refused.Reason, refused.IsTooLarge, nowMs);
                return Handled.Yes;
            case TopicLimitsSeen(var limits):
                shardSettings = shardSettings with { TopicBytesMax = limits };
                foreach (var shard in Running) shard.Outputs.Settings = shard.Settings with { TopicBytesMax = limits };
                return Handled.Yes;
            case ClaimRequested claim:
                if (Touch(claim.Shard) is { } claimed && claimed.Epoch == claim.Epoch)
                    claimed.Outputs.Claim.Request(claim.Writer, claim.Generation);
                return Handled.Yes;
            case CommitFinished finished: Finish(finished.Outcomes, nowMs, effects); return Handled.Yes;
            case CommitFailed failed: commits.ScheduleRetry(failed.Reason, nowMs, effects); return Handled.Yes;
            case CommitUnknown unknown:
                foreach (var slot in commits.Lose(unknown.Reason, effects)) Lose(slot, nowMs, effects);
                return Handled.Yes;
            case ShardsAssigned assigned: Assign(assigned.Shards, effects); return Handled.Yes;
            case ShardsRevoked revoked: Revoke(revoked.Shards, nowMs, effects); return Handled.Yes;
            case ShardsLost lost: Lose(lost.Shards, effects); return Handled.Yes;
            case ShardTakenOver started: Start(started, nowMs, effects); return Handled.Yes;
            case TakeOverFailed failed: TakeOverLater(failed, nowMs, effects); return Handled.Yes;
            case ConfigurationChanged changed: Reload(changed.Settings, nowMs, effects); return Handled.Yes;
            case StationsLoaded loaded: SlotOf(loaded.Load)?.Shard!.StationsLoaded(loaded.Load.Stations, loaded.Rows, nowMs); return Handled.Yes;
            case PageLoaded loaded: SlotOf(loaded.Load)?.Shard!.PageLoaded(loaded.Load.Kind, loaded.Load.After, loaded.Rows, nowMs); return Handled.Yes;
            case LoadFenced fenced:
                if (SlotOf(fenced.Load) is { } taken) Fenced(taken, nowMs, effects);
                return Handled.Yes;
            case LoadFailed failed: ScheduleLoadRetry(failed, nowMs, effects); return Handled.Yes;
            case StopRequested:
                isStopping = true;
                Revoke(slots.Keys.ToList(), nowMs, effects);
                return Handled.Yes;
            case BarrierReached:
                isHolding = true;
                foreach (var shard in Running) shard.Calls.Hold();
                return Handled.Yes;
            case DeadLettersRequested request:
                ActiveShard(request.Shard, request.Epoch)?.CloseDeadLetters(request.DeadLetters, request.State, request.By, nowMs);
                return Handled.Yes;
            case CallsReplayed replayed:
                ActiveShard(ReplayUploads.Owner, replayed.Epoch)?.Upload(replayed.Module, replayed.Calls, replayed.By, nowMs);
                return Handled.Yes;
            case StationCommandIssued request: Execute(request, nowMs, effects); return Handled.Yes;
            case TimePassed: PassTime(nowMs, effects); return Handled.Yes;
            case IsolationMessage coordinated: isolation.Handle(coordinated); return Handled.Yes;
            case null: throw new ArgumentNullException(nameof(message));
        }
    }
}
