using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>
/// A deliberately injected bug that the simulator must detect. It either filters the traffic between the production code and its host, or makes the
/// host or the store break a rule. A bug can hold state, so each instance serves one run.
/// </summary>
/// <param name="Name">The name for <c>--bug</c>.</param>
/// <param name="Breaks">The name of an invariant in docs/architecture.md or docs/internals, a colon, and the rule that the bug breaks.</param>
internal record PlantedBug(string Name, string Breaks)
{
    /// <summary>Replaces a message that a node receives.</summary>
    public Func<SimulatedProcess, NodeMessage, IEnumerable<NodeMessage>> OnMessage { get; init; } = (_, message) => [message];

    /// <summary>Replaces an effect that a node sends to its host.</summary>
    public Func<SimulatedProcess, NodeEffect, IEnumerable<NodeEffect>> OnEffect { get; init; } = (_, effect) => [effect];

    /// <summary>Replaces the outcome of a commit with this many checkpoints.</summary>
    public Func<int, NodeMessage, NodeMessage> OnCommitEnded { get; init; } = (_, outcome) => outcome;

    /// <summary>Replaces a message for the fetch hub. Null drops it.</summary>
    public Func<SimulatedProcess, HubMessage, HubMessage?> OnHubMessage { get; init; } = (_, message) => message;

    /// <summary>Changes the effects with which the fetch hub responds to one message.</summary>
    public Action<List<HubEffect>> OnHubEffects { get; init; } = _ => { };

    /// <summary>Gives the executors other limits than the checkers know.</summary>
    public Func<FetchLimits, FetchLimits> OnExecutorLimits { get; init; } = limits => limits;

    /// <summary>The executors have no meter, so a shard's turn never ends.</summary>
    public bool MeasuresNoWork { get; init; }

    /// <summary>A shard throws an exception that its executor does not contain.</summary>
    public bool FailsBeyondShard { get; init; }

    /// <summary>Each executor isolates calls as if it were the only executor of its process.</summary>
    public bool IsolatesPerExecutor { get; init; }

    /// <summary>Replaces a source record before the reader splits it.</summary>
    public Func<SimulatedProcess, LogRecord, IEnumerable<LogRecord>> OnSource { get; init; } = (_, record) => [record];

    /// <summary>Replaces the stored routing rules with which a partition is opened.</summary>
    public Func<SourceRules, SourceRules> OnRules { get; init; } = rules => rules;

    /// <summary>The reader reports that it has reached the end of the log although unread records remain.</summary>
    public bool SkipsUnread { get; init; }

    /// <summary>The host reports that nothing is left to read, without requesting the log end offsets.</summary>
    public bool SeesNoEnds { get; init; }

    /// <summary>Replaces the rows that resharding reads and writes.</summary>
    public Func<IShardRows, IShardRows> OnReshard { get; init; } = rows => rows;

    /// <summary>Resharding proceeds without first aligning the shards' positions.</summary>
    public bool SkipsAlignment { get; init; }

    /// <summary>The store accepts a checkpoint of any epoch.</summary>
    public bool StoreWithoutFence { get; init; }

    /// <summary>A takeover reads the shard's state before it raises the epoch.</summary>
    public bool ReadsBeforeRaising { get; init; }

    /// <summary>A takeover does not raise the epoch.</summary>
    public bool RaisesNoEpoch { get; init; }

    /// <summary>A source partition keeps its incarnation when its topic is re-created.</summary>
    public bool KeepsIncarnation { get; init; }

    /// <summary>A node starts on other brokers without asking whether they have applied records.</summary>
    public bool AdmitsAnyBrokers { get; init; }

    /// <summary>Replaces what a switch of brokers reads from the store.</summary>
    public Func<StoredSource, StoredSource> OnSwitchedSource { get; init; } = source => source;

    /// <summary>Replaces the numbering that a switch of brokers stores.</summary>
    public Func<OffsetNumbering, OffsetNumbering> OnNumbering { get; init; } = numbering => numbering;

    /// <summary>A restored backup keeps its previous store id.</summary>
    public bool KeepsStoreId { get; init; }

    /// <summary>Gives the nodes other settings than the checkers know.</summary>
    public Func<ShardSettings, ShardSettings> OnSettings { get; init; } = settings => settings;

    /// <summary>A new version applies from the position of the slowest shard instead of the fastest.</summary>
    public bool RulesFromSlowest { get; init; }

    /// <summary>Outputs are sent without waiting for the previous output.</summary>
    public bool SendsWithoutWaiting { get; init; }

    /// <summary>The host sends the next output after a failed send.</summary>
    public bool SendsNextAfterFailure { get; init; }

    /// <summary>The host assumes that a broker never forgets its producer.</summary>
    public bool ForgetsNoProducer { get; init; }

    /// <summary>The host immediately sends the entries that follow a rejected entry.</summary>
    public bool SendsAfterRefused { get; init; }

    /// <summary>The host does not tell the supervisor that a module's code was replaced.</summary>
    public bool IgnoresReloads { get; init; }

    /// <summary>The host never replaces the workers of a module.</summary>
    public bool KeepsWorkers { get; init; }

    /// <summary>The host reports a success in an instance of its own like any other.</summary>
    public bool TrustsOwnInstances { get; init; }

    /// <summary>Makes the host of exactly-once output break the protocol.</summary>
    public TransactionBug Transactions { get; init; }

    /// <summary>The workload of the run.</summary>
    public WorkloadKind Workload { get; init; }

    /// <summary>Changes the drawn scenario so that a rare bug shows in more seeds. The workload's own restrictions still apply.</summary>
    public Func<Scenario, Scenario> FavorScenario { get; init; } = scenario => scenario;

    /// <summary>Changes the drawn faults in the same way.</summary>
    public Func<Faults, Faults> FavorFaults { get; init; } = faults => faults;

    public string Invariant => Breaks.Split(": ")[0];

    public static PlantedBug None => new("none", "");

    /// <summary>Returns the conditions of this bug's runs without the bug.</summary>
    public PlantedBug Fixed() => None with { Workload = Workload, FavorScenario = FavorScenario, FavorFaults = FavorFaults };
}
