namespace Analytics.Actors.Node.Membership;

/// <summary>
/// The Akka configuration of a node. Akka's default timings protect state that two nodes could write concurrently. Here, fencing in the store
/// provides that protection, so the cluster can decide within seconds. The timings must still not mark a healthy node on a busy machine as failed.
/// </summary>
internal static class AkkaSettings
{
    /// <summary>Tests that assert that no node is removed set this variable, so that a stalled machine does not fail them.</summary>
    public const string HeartbeatPauseVariable = "ANALYTICS_TEST_HEARTBEAT_PAUSE_SECONDS";

    private static readonly int HeartbeatPauseSeconds =
        int.TryParse(Environment.GetEnvironmentVariable(HeartbeatPauseVariable), out var seconds) && seconds > 0 ? seconds : 4;

    public static readonly string Hocon = $$"""
        akka {
          log-dead-letters = off
          log-dead-letters-during-shutdown = off
          # Suppresses the remoting shutdown message that Akka prints after its loggers have stopped.
          stdout-loglevel = OFF

          scheduler.implementation = "{{typeof(ClusterScheduler).AssemblyQualifiedName}}"

          actor {
            # Rejects every message that has no serializer of its own.
            serializers.json = "{{typeof(RejectingSerializer).AssemblyQualifiedName}}"
          }

          remote {
            retry-gate-closed-for = 200 ms
            log-remote-lifecycle-events = off
            handshake-timeout = 3 s
          }

          cluster {
            # Constant across releases. While members differ in app-version, Akka moves no shards to a joining node, which would block a rolling
            # update. The nodes' rows in the store determine protocol compatibility.
            app-version = "0.1.0"
            log-info = off
            seed-node-timeout = 400 ms
            retry-unsuccessful-join-after = 1 s
            periodic-tasks-initial-delay = 50 ms
            gossip-interval = 200 ms
            leader-actions-interval = 200 ms
            unreachable-nodes-reaper-interval = 200 ms
            allow-weakly-up-members = off

            # The store fences a removed node, so no margin is needed.
            down-removal-margin = 1 ms

            failure-detector {
              heartbeat-interval = 500 ms
              acceptable-heartbeat-pause = {{HeartbeatPauseSeconds}} s
              expected-response-after = 3 s
              # A joining node must itself detect the failure of the member that accepted it, because no other member may know the node yet.
              # By default, a node monitors only nine members.
              monitored-by-nr-of-members = 64
            }

            split-brain-resolver {
              # RemovalRule decides first.
              stable-after = 4 s
              # On a busy machine, reachability may flap for a while. That must not down all nodes.
              down-all-when-unstable = off
              lease-majority {
                acquire-lease-delay-for-minority = 2 s
                release-after = 5 s
              }
            }

            singleton {
              hand-over-retry-interval = 200 ms
              min-number-of-hand-over-retries = 150
            }

            sharding {
              state-store-mode = ddata
              remember-entities = off
              passivate-idle-entity-after = off
              retry-interval = 200 ms
              rebalance-interval = 400 ms
              shard-start-timeout = 2 s
              coordinator-failure-backoff = 500 ms
              waiting-for-state-timeout = 1 s
              updating-state-timeout = 2 s
              distributed-data {
                gossip-interval = 500 ms
                # The coordinator reads its state on demand. There are no subscribers, and the data type has no deltas.
                notify-subscribers-interval = 10 s
                delta-crdt.enabled = off
                # Nothing is persisted to disk. Shard locations are rediscovered.
                durable.keys = []
              }
            }
          }

          coordinated-shutdown {
            exit-clr = off
            run-by-clr-shutdown-hook = off
            # A node that terminates the actor system without leaving has no time for a coordinated shutdown.
            run-by-actor-system-terminate = off
            # When all nodes stop, the oldest has no successor for the singleton handover.
            phases.cluster-exiting.timeout = 2 s
          }
        }

        analytics.lease {
          lease-class = "{{typeof(StoreLease).AssemblyQualifiedName}}"
          heartbeat-timeout = 6 s
          heartbeat-interval = 2 s
          lease-operation-timeout = 3 s
        }
        """;
}
