import { Clock, Deferred, Effect, type Scope } from "effect"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { headOf } from "../../server/devnet/simulated/methods.ts"
import { type SimulatedNode, simulatedNode } from "../../server/devnet/simulated/node.ts"
import type { ChainView, SimulatedBlock } from "../../server/devnet/simulated/view.ts"
import { startReleasedReceiver } from "../support/guide-receiver.ts"
import { Backfills } from "./backfill/backfills.ts"
import { WaitingRecipients } from "./confirmations/recipients.ts"
import { WAITING_MONITORS, WAITING_SINKS } from "./confirmations/setup.ts"
import type { Database } from "./database.ts"
import { rpcFault } from "./faults.ts"
import type { Learned } from "./late-finds.ts"
import type { Life } from "./life.ts"
import { hasLedger, withLedger } from "./ledger.ts"
import { calm, type Moods } from "./moods.ts"
import type { Mutant } from "./mutants.ts"
import { Points } from "./points.ts"
import { Random } from "../../server/devnet/simulated/random.ts"
import type { ActionConstructors } from "../support/batches.ts"
import { constructorsOf } from "./batches.ts"
import { lineupOf } from "./lineup.ts"
import { Providers } from "./providers.ts"
import { type Member, type LogPlace, Receiver } from "./receivers.ts"
import { Repairs } from "./repair/repairs.ts"
import { DEPOSITS, REPAIRED_SINKS } from "./repair/setup.ts"
import { makeRouting, type Routing } from "./routing/routing.ts"
import { ROUTED_PLAIN, ROUTED_SINKS } from "./routing/setup.ts"
import { RULES_SINK } from "./rules/monitors.ts"
import { makeOtherNetwork, type OtherNetwork } from "./rules/other-network.ts"
import { Rules } from "./rules/rules.ts"
import { CHAIN_WITH_STATE } from "./rules/traffic.ts"
import { hasRules } from "./seed-kinds.ts"
import { CHANGING_SINK, FINALITY, type MonitorSetup, MONITORS, PROVIDER_MONITORS, SINKS } from "./setup.ts"
import { TakenBack } from "./taken-back.ts"

interface Place {
  readonly primary: number
  readonly secondary: number
}

const isAtOrBefore = (a: Place, b: Place): boolean =>
  a.primary < b.primary || (a.primary === b.primary && a.secondary <= b.secondary)

/** The secondary of log 0. */
const FIRST_LOG = 2 ** 20

/** The chain, nodes and receivers of one simulation, and the facts recorded about them. */
export class Simulation {
  readonly seed: number
  readonly database: Database
  readonly chain: SimulatedChain
  readonly nodes: ReadonlyArray<SimulatedNode>
  /** Injects node faults; null in a simulation with a single node. */
  readonly providers: Providers | null
  /** The unchanging monitors, whose expected matches are known. */
  readonly monitors: ReadonlyArray<MonitorSetup>
  /** The monitors with state, native transfers, lists and gates over time; null in a simulation without them. */
  readonly rules: Rules | null
  /** The network that some monitors read; null without `--more-rules`. */
  readonly other: OtherNetwork | null
  /** Null in a simulation without routes and silences. */
  readonly routing: Routing | null
  /** Null in a simulation without backfills. */
  readonly backfills: Backfills | null
  /** Null in a simulation without repairs. */
  readonly repairs: Repairs | null
  /** Null in a simulation where no sink has `confirmations`. */
  readonly waiting: WaitingRecipients | null
  /** Whether an action keeps a table of canonical matches. */
  readonly hasLedger: boolean
  /** What its actions are made with. */
  readonly constructors: ActionConstructors
  /** Monitors that have a gate. */
  readonly gated: ReadonlySet<string>
  readonly takenBack: TakenBack
  readonly mutant: Mutant | null
  readonly points = new Points()
  readonly receivers: ReadonlyMap<string, Receiver>
  readonly violations: Array<string> = []
  readonly #shown = Deferred.makeUnsafe<void>()
  /** The mutant was caught. */
  readonly shown: Effect.Effect<void> = Deferred.await(this.#shown)
  readonly lives: Array<Life> = []
  readonly generations = new Set<number>()
  readonly holders = new Map<string, Life>()
  readonly forks: Array<ChainView> = []
  moods: Moods = calm
  /** The runtime's matches as last read, for gates whose emissions cannot be predicted. */
  learned: Learned | null = null
  /** The runtime that may claim the network despite a lease. */
  preferred: Life | null = null
  /** Who claimed it last. */
  owner: Life | null = null
  /** How far the chain was committed. */
  committed = 0
  /** Sinks whose receiver answers that it is gone. */
  readonly gone = new Set<string>()
  /** Hits whose dead letter was discarded, as `<sink> <key>`. The receiver may or may not hold them. */
  readonly discarded = new Set<string>()
  readonly #letters = new Set<string>()
  #checkpoint: Place | null = null
  #rewoundAt = 0
  readonly #trace: ((text: string) => void) | null
  readonly #startedAt = performance.now()

  constructor(options: {
    readonly seed: number
    readonly database: Database
    readonly nodes: ReadonlyArray<SimulatedNode>
    readonly chain: SimulatedChain
    readonly routing: Routing | null
    readonly hasBackfills: boolean
    readonly hasFunctions: boolean
    readonly hasConfirmations: boolean
    readonly repairs: Repairs | null
    readonly other: OtherNetwork | null
    readonly mutant: Mutant | null
    readonly trace: ((text: string) => void) | null
  }) {
    const { seed, database, nodes, chain, routing, mutant, trace } = options
    this.seed = seed
    this.constructors = constructorsOf(seed, (text) => this.log(text))
    this.database = database
    this.nodes = nodes
    this.chain = chain
    this.routing = routing
    this.other = options.other
    this.backfills = options.hasBackfills ? new Backfills(seed) : null
    this.repairs = options.repairs
    this.mutant = mutant
    this.#trace = trace
    const lineup = lineupOf(seed)
    this.providers =
      lineup === null ? null : new Providers({ seed, lineup, chain, nodes, log: (text) => this.log(text) })
    this.rules = hasRules(seed) ? new Rules(this, options.hasFunctions) : null
    const all = lineup === null ? MONITORS : PROVIDER_MONITORS.filter(({ gate }) => lineup.gates || gate === null)
    // One is enough next to the many monitors of rules, routes or backfills.
    const own = all.filter(
      ({ id }) => (this.rules === null && routing === null && this.backfills === null) || id === "burst",
    )
    const monitors = routing === null ? own : [...own, ...ROUTED_PLAIN]
    this.waiting = options.hasConfirmations ? new WaitingRecipients(this) : null
    this.hasLedger = (hasLedger(seed) && this.waiting === null) || this.repairs !== null
    if (this.waiting !== null) this.monitors = WAITING_MONITORS
    else if (this.repairs === null) this.monitors = this.hasLedger ? withLedger(monitors) : monitors
    else this.monitors = [DEPOSITS]
    const thresholds = this.rules?.monitors.filter(({ gate }) => gate?.type === "threshold") ?? []
    this.gated = new Set(
      [...this.monitors, ...thresholds, ...(this.backfills?.monitors ?? [])]
        .filter(({ gate }) => gate !== null)
        .map(({ id }) => id),
    )
    this.takenBack = new TakenBack(chain)
    const random = new Random(seed, "rpc")
    for (const node of [...(lineup === null ? nodes : []), ...(this.other === null ? [] : [this.other.node])])
      node.fault = () => rpcFault(this.moods, random)
    this.receivers = new Map(
      [
        ...SINKS,
        CHANGING_SINK,
        ...(this.rules === null ? [] : [RULES_SINK]),
        ...(routing === null ? [] : ROUTED_SINKS),
        ...(this.repairs === null ? [] : REPAIRED_SINKS),
        ...(this.backfills?.sinks ?? []),
        ...(this.waiting === null ? [] : WAITING_SINKS),
      ].map((setup) => [setup.id, new Receiver(setup, this, (text) => this.violation(text))]),
    )
  }

  get hasMoreRules(): boolean {
    return this.other !== null
  }

  /** The newest block that the network may read. */
  get confirmed(): SimulatedBlock {
    const { chain } = this
    return this.providers?.lineup.finalized ? chain.at(chain.finalized!)! : chain.head
  }

  /** Whether some fork holds both blocks: one of the chain's, or one that a node invented. */
  areOnOneFork(hash: string, other: string): boolean {
    return this.chain.areOnOneFork(hash, other) || (this.providers?.areOnOneInventedFork(hash, other) ?? false)
  }

  /** Whether a log's match may arrive late: out of order, and after a checkpoint that covers it. */
  mayBeLate({ hash, index, followsChange = false }: LogPlace): boolean {
    return followsChange || (this.providers?.mayBeLate(hash, index) ?? false)
  }

  wasDeferred({ monitor, block, hash }: Member): boolean {
    return (
      this.rules?.deferred.has(`${monitor} ${hash}`) === true || this.rules?.held.has(`${monitor} ${block}`) === true
    )
  }

  /** Whether a log may never be found. */
  mayBeMissing({ hash, index }: LogPlace): boolean {
    return this.providers?.mayBeMissing(hash, index) ?? false
  }

  get hasLateFinds(): boolean {
    return this.providers?.lineup.audit ?? false
  }

  /** Whether there was a reason to retract a block's matches. */
  mayBeTakenBack(member: Member): boolean {
    const place = this.rules?.reminders.get(member.id) ?? member
    const isInvented = this.chain.byHash(place.hash) === undefined
    return isInvented || this.takenBack.has(place) || this.#isContested(place.block, place.block)
  }

  /** Whether blocks with these numbers may have been rolled back. */
  wereTakenBack(from: number, to: number): boolean {
    return this.takenBack.hasAny(from, to) || this.#isContested(from, to)
  }

  #isContested(from: number, to: number): boolean {
    return this.providers?.isContested(from, to) ?? false
  }

  /** Records that a match of a log was delivered. */
  heard({ block, hash, index }: LogPlace): void {
    if (this.providers?.lineup.finalized && block > this.confirmed.number)
      this.violation(`${block}:${index} is sent before it is finalized`)
    this.providers?.heard(hash, index)
  }

  get isTraced(): boolean {
    return this.#trace !== null
  }

  log(text: string): void {
    this.#trace?.(`${(performance.now() - this.#startedAt).toFixed(1).padStart(8)} ${text}`)
  }

  violation(text: string): void {
    this.log(`VIOLATION ${text}`)
    this.violations.push(text)
    if (this.mutant?.shows.test(text)) Deferred.doneUnsafe(this.#shown, Effect.void)
  }

  /** Records a dead letter. It may be replayed at any time, and again after a restart during the replay. */
  addLetter(sink: string, match: string): void {
    this.#letters.add(`${sink} ${match}`)
  }

  isLetter(sink: string, match: string): boolean {
    return this.#letters.has(`${sink} ${match}`)
  }

  /** A checkpoint as the runtime shows it. */
  seeCheckpoint(cursor: Place, updatedAt: number): void {
    if (updatedAt <= this.#rewoundAt) return
    if (this.#checkpoint !== null && !isAtOrBefore(this.#checkpoint, cursor)) {
      this.violation(
        `the checkpoint went back from ${JSON.stringify(this.#checkpoint)} to ${JSON.stringify(cursor)} by itself`,
      )
    }
    this.#checkpoint = cursor
  }

  /** Forgets the published checkpoint, because it moves back. */
  readonly rewinding: Effect.Effect<void> = Effect.map(Clock.currentTimeMillis, (now) => {
    this.#checkpoint = null
    this.#rewoundAt = now
  })

  /** Checks that an attempt holds no match that a published checkpoint covers. */
  checkCovered(receiver: Receiver, members: ReadonlyArray<Member>): void {
    const checkpoint = this.#checkpoint
    const { id, holdsCheckpoint } = receiver.setup
    if (checkpoint === null || !holdsCheckpoint) return
    for (const member of members) {
      const { id: match, block, index, monitor } = member
      const isGated = this.gated.has(monitor) || this.rules?.monitors.some((it) => it.id === monitor && it.gate)
      if (isGated || this.isLetter(id, match) || this.mayBeLate(member)) continue
      const place = { primary: block, secondary: FIRST_LOG + member.logIndex }
      if (!isAtOrBefore(place, checkpoint)) continue
      this.violation(`${id}: ${monitor} ${block}:${index} is sent, behind the checkpoint ${JSON.stringify(checkpoint)}`)
    }
  }
}

/** A chain with its nodes, and receivers; nothing runs yet. */
export const makeSimulation = (options: {
  readonly seed: number
  readonly database: Database
  readonly hasRouting: boolean
  readonly hasBackfills: boolean
  readonly hasRepairs: boolean
  readonly hasMoreRules: boolean
  readonly hasConfirmations: boolean
  readonly hasFunctions: boolean
  readonly mutant: Mutant | null
  readonly trace: ((text: string) => void) | null
}): Effect.Effect<Simulation, never, Scope.Scope> =>
  Effect.gen(function* () {
    // One chain in seven has gaps in its block numbers.
    const skips = (number: number) => options.seed % 7 === 0 && [3, 4, 9].includes(number % 13)
    const chain = new SimulatedChain({
      seed: `${options.seed}`,
      skips,
      ...(hasRules(options.seed) && CHAIN_WITH_STATE),
    })
    const lineup = lineupOf(options.seed)
    if (lineup?.finalized)
      chain.watch(() => (chain.finalized = Math.max(chain.finalized ?? 0, headOf({ chain, lag: FINALITY }))))
    const nodes = yield* Effect.forEach(Array(lineup?.nodes ?? 1).keys(), () => simulatedNode(chain))
    const routing = options.hasRouting ? yield* makeRouting(options.seed) : null
    const other = options.hasMoreRules ? yield* makeOtherNetwork(options.seed, chain) : null
    const repairs = options.hasRepairs ? new Repairs(options.seed, yield* startReleasedReceiver) : null
    return new Simulation({ ...options, chain, nodes, routing, repairs, other })
  })
