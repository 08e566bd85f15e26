using Analytics.Actors.Core;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Shards.Outages;

namespace Analytics.Actors.Engine.Nodes;

// Passes each message to the part that handles it.
internal sealed partial class NodeCore
{
    private void Route(NodeMessage message, long nowMs, List<NodeEffect> effects)
    {
        // A missing case leaves this variable unassigned, which fails the build.
        Exception unhandled;
        switch (message)
        {
            case RunArrived read: Read(read, nowMs); return;
            case MessageArrived arrived:
                Touch(new ShardId(arrived.Message.To))?.Receive(arrived.Message, nowMs);
                sources.Receive(arrived.Message, nowMs);
                if (arrived.Message.Evidence is { } evidence && arrived.Message.StoreId == shardSettings.StoreId)
                    effects.AddRange(new ReportEvidence(evidence).WithDependents(shardSettings.Pipeline));
                return;
            case SourceOpened opened: sources.Open(opened.Opening, nowMs); return;
            case EpochsSeen seen: CheckEpochs(seen, nowMs, effects); return;
            case LogEndsSeen(var ends, var isPeriodic):
                // The clock was set back during the request, so the response would look like the end of an outage.
                if (ends.AskedMs > nowMs) return;
                sources.Receive(ends, nowMs);
                if (!isPeriodic) return;
                foreach (var slot in slots.Values) Enter(slot).Shard?.UpdateEndOffsets(ends, nowMs);
                return;
            case SourceClosed closed: sources.Close(closed.Partition); return;
            case CallReturned returned: Touch(returned.Call.Shard)?.CallReturned(returned.Call, returned.Outcome, returned.Releases, nowMs); return;
            case CallRunning running: Find(running.Call.Shard)?.Calls.Running(running.Call, running.ElapsedMs); return;
            case CallReleased released: Touch(released.Call.Shard)?.CallReleased(released.Call, nowMs); return;
            case CallDoubted doubted: Touch(doubted.Call.Shard)?.Suspensions.Doubt(doubted.Call, doubted.HasEnded, nowMs); return;
            case EvidenceCounted counted: Touch(counted.Shard)?.Suspensions.Share(counted.Evidence); return;
            case SupervisorMessage supervised: Supervise(supervised, nowMs, effects); return;
            case OutputsSent sent: Sent(sent); return;
            case OutputRefused refused:
                if (Touch(refused.Shard) is { } writer && writer.Epoch == refused.Epoch)
                    writer.Refusals.Replace(refused.Destination, refused.Sequence, refused.Reason, refused.IsTooLarge, nowMs);
                return;
            case TopicLimitsSeen(var limits):
                shardSettings = shardSettings with { TopicBytesMax = limits };
                foreach (var shard in Running) shard.Outputs.Settings = shard.Settings with { TopicBytesMax = limits };
                return;
            case ClaimRequested claim:
                if (Touch(claim.Shard) is { } claimed && claimed.Epoch == claim.Epoch)
                    claimed.Outputs.Claim.Request(claim.Writer, claim.Generation);
                return;
            case CommitFinished finished: Finish(finished.Outcomes, nowMs, effects); return;
            case CommitFailed failed: commits.ScheduleRetry(failed.Reason, nowMs, effects); return;
            case CommitUnknown unknown:
                foreach (var slot in commits.Lose(unknown.Reason, effects)) Lose(slot, nowMs, effects);
                return;
            case ShardsAssigned assigned: Assign(assigned.Shards, effects); return;
            case ShardsRevoked revoked: Revoke(revoked.Shards, nowMs, effects); return;
            case ShardsLost lost: Lose(lost.Shards, effects); return;
            case ShardTakenOver started: Start(started, nowMs, effects); return;
            case TakeOverFailed failed: TakeOverLater(failed, nowMs, effects); return;
            case ConfigurationChanged changed: Reload(changed.Settings, nowMs, effects); return;
            case StationsLoaded loaded: SlotOf(loaded.Load)?.Shard!.StationsLoaded(loaded.Load.Stations, loaded.Rows, nowMs); return;
            case PageLoaded loaded: SlotOf(loaded.Load)?.Shard!.PageLoaded(loaded.Load.Kind, loaded.Load.After, loaded.Rows, nowMs); return;
            case LoadFenced fenced:
                if (SlotOf(fenced.Load) is { } taken) Fenced(taken, nowMs, effects);
                return;
            case LoadFailed failed: ScheduleLoadRetry(failed, nowMs, effects); return;
            case StopRequested:
                isStopping = true;
                Revoke(slots.Keys.ToList(), nowMs, effects);
                return;
            case BarrierReached:
                isHolding = true;
                foreach (var shard in Running) shard.Calls.Hold();
                return;
            case DeadLettersRequested request:
                ActiveShard(request.Shard, request.Epoch)?.CloseDeadLetters(request.DeadLetters, request.State, request.By, nowMs);
                return;
            case CallsReplayed replayed:
                ActiveShard(ReplayUploads.Owner, replayed.Epoch)?.Upload(replayed.Module, replayed.Calls, replayed.By, nowMs);
                return;
            case StationCommandIssued request: Execute(request, nowMs, effects); return;
            case TimePassed: PassTime(nowMs, effects); return;
            case IsolationMessage coordinated: isolation.Handle(coordinated); return;
            case null: unhandled = new ArgumentNullException(nameof(message)); break;
        }

        throw unhandled;
    }
}
