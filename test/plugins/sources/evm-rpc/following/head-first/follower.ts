/* A network with `head_first` on the test clock, whose node enforces a plan. */
import { Clock, Effect, Metric, Scope } from "effect"
import { TestClock } from "effect/testing"
import { toEventSelector } from "viem"
import { faults } from "../../../../../../core/index.ts"
import logSink from "../../../../../../plugins/sinks/log/index.ts"
import evmRpc from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import type { LogSpec, StateOf } from "../../../../../../server/devnet/simulated/view.ts"
import { Gate } from "../../../../../support/gate.ts"
import { checkpointOf } from "../../../../../support/network.ts"
import { enforce, type Plan, type PlanName } from "../../../../../support/plans.ts"
import { databaseFile, networkNow, startProcess } from "../../../../../support/runtime.ts"
import { turns } from "../../../../../support/test-clock.ts"
import { monitorOf, Receiver } from "../../sampling/watch.ts"

const NOW = 1_790_000_000

const VAULT = addressOf(0x7a)
const OWNED = "event OwnershipTransferred(address indexed previousOwner, address indexed newOwner)"

export const transfersOf = (token: number) => ({ kind: "event", address: [addressOf(token)], event: TRANSFER })
export const transfers = monitorOf("transfers", transfersOf(1))

/** As `funds-leaving` and the control presets write them. */
export const funds = monitorOf(
  "funds",
  { kind: "state", every: "30s", window: "1h", include: ["transaction"], reads: { balance: { balance: VAULT } } },
  {
    predicate: "has(highest.balance) && highest.balance.fall > 0",
    gate: { type: "edge", resolves: "has(highest.balance) && highest.balance.fall == 0" },
  },
)
export const owner = monitorOf(
  "owner",
  {
    kind: "state",
    every: "30s",
    reads: { owner: { address: VAULT, function: "function owner() view returns (address)", announced_by: [OWNED] } },
  },
  { predicate: "has(previous.reads.owner) && reads.owner != previous.reads.owner && !announced.owner.complete" },
)

const UNWATCHED = transfer(99, 2, 3, 4)

const topicOf = (number: number) => `0x${number.toString(16).padStart(64, "0")}`

export const ownMetrics = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  Effect.provideService(test, Metric.MetricRegistry, new Map())

interface Options {
  readonly plan?: PlanName | Plan
  readonly blockSeconds?: number
  readonly config?: object
  readonly state?: StateOf
  readonly actions?: Parameters<typeof startProcess>[1]["actions"]
  readonly monitors: ReadonlyArray<ReturnType<typeof monitorOf>>
}

export const startFollower = Effect.fnUntraced(function* (options: Options) {
  const { plan, blockSeconds = 12, config, monitors, actions = [] } = options
  yield* TestClock.setTime(NOW * 1000)
  const clock = yield* Clock.Clock
  let robbedAt = Infinity
  const chain = new SimulatedChain({
    timestampOf: (block) => NOW + Math.floor((block - 200) * blockSeconds),
    state: options.state ?? (({ kind }, { number }) => (kind === "code" || number < robbedAt ? 1000n : 7n)),
  }).mine(200)
  const node = yield* simulatedNode(chain)
  const meter = plan && enforce(plan, node, () => clock.currentTimeMillisUnsafe())
  const [receiver, path, scope] = [new Receiver(), yield* databaseFile, yield* Effect.scope]
  const settings = { chain_id: 1, url: node.url, confirmations: 0, start: "latest", head_first: true, ...config }
  const network = { id: "net", module: "evm-rpc", config: settings }
  const resources = { networks: [network], sinks: [{ id: "mine", deliver: receiver.deliver }], monitors }
  const commits = new Gate("open")

  const start = startProcess(
    path,
    { plugins: [evmRpc, logSink], resources, actions },
    ({ commitBatch, putAnswers }) => ({
      commitBatch: (...args) => Effect.andThen(commits.pass, commitBatch(...args)),
      putAnswers: (...args) => Effect.andThen(commits.pass, putAnswers(...args)),
    }),
  ).pipe(Scope.provide(scope))
  let life = yield* start
  let sinceBlock = 0

  /** Small steps, so that a request takes about as long as one to a real provider. */
  const second = Effect.gen(function* () {
    for (let step = 0; step < 4; step++) {
      for (sinceBlock += 0.25; sinceBlock >= blockSeconds; sinceBlock -= blockSeconds) chain.mine(1)
      yield* TestClock.adjust("250 millis")
      yield* turns(12)
    }
  })
  const shown = Effect.suspend(() => networkNow(life.runtime, "net"))

  /** Lets time pass until something holds, and returns the seconds that this took. */
  const until = Effect.fnUntraced(function* (
    what: string,
    holds: Effect.Effect<boolean> | (() => boolean),
    most = 600,
  ) {
    const check = typeof holds === "function" ? Effect.sync(holds) : holds
    for (let seconds = 0; seconds <= most; seconds++) {
      if (yield* check) return seconds
      yield* second
    }
    const { error, warning } = yield* shown
    return yield* Effect.die(new Error(`not within ${most} s: ${what}; error: ${error}; warning: ${warning}`))
  })

  const reach = (block = chain.head.number) =>
    until(
      `the checkpoint is at ${block}`,
      Effect.map(shown, (view) => checkpointOf(view) >= block),
    )
  const pass = (seconds: number) => Effect.repeat(second, { times: seconds - 1 })

  yield* pass(35)
  return {
    chain,
    node,
    meter: meter!,
    receiver,
    network,
    path,
    /** The database stores no batch or sample while this is closed. */
    commits,
    shown,
    until,
    reach,
    pass,
    resources: () => life.resources,
    /** Those of the network and its monitors, except the warning that the receiver may keep a ledger. */
    faults: Effect.suspend(() => Effect.provideContext(faults, life.runtime)).pipe(
      Effect.map((all) => all.filter(({ cause }) => cause !== "monitor_warning")),
    ),
    /** Mines the blocks of some seconds at once, as a process that was asleep finds them. Returns the first. */
    sleep: (seconds: number, logs: (block: number) => ReadonlyArray<LogSpec> = () => []) => {
      const first = chain.head.number + 1
      chain.mine(seconds / blockSeconds, (block) => [...logs(block), ...(block % 8 === 0 ? [UNWATCHED] : [])])
      return first
    },
    /** Takes the vault's funds in the next block, and gives it a new owner, which it announces. */
    rob: () => {
      robbedAt = chain.head.number + 1
      chain.mine(1, [{ address: VAULT, topics: [toEventSelector(OWNED), topicOf(1000), topicOf(7)], data: "0x" }])
    },
    /** Stops the runtime, and starts it again after `meanwhile`. */
    restart: Effect.fnUntraced(function* (meanwhile: Effect.Effect<void> | (() => void) = Effect.void) {
      yield* life.close
      yield* typeof meanwhile === "function" ? Effect.sync(meanwhile) : meanwhile
      life = yield* start
    }),
  }
})
