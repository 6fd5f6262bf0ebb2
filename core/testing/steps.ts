/* The steps with which a test drives its chains. */
import { Duration, Effect, Option, Semaphore } from "effect"
import { counted } from "../base/format.ts"
import { problemText } from "../model/problem.ts"
import type { TypedMonitor } from "../plugin/typed-monitor.ts"
import { Resources } from "../services/resources.ts"
import { type Chain, type MinedEvent, newSalt, type WrittenEvent } from "./chain.ts"
import { mineEvent } from "./events.ts"
import { TestFailed, testFailed } from "./failure.ts"
import { makeSettle } from "./settle.ts"
import { TestState } from "./state.ts"
import { takeFaultsOfActions } from "./wrong-actions.ts"

/** Some of the fields of an event, at any depth. A plain string may stand for an address. */
export type SomeFields<A> = A extends `0x${string}`
  ? string
  : A extends ReadonlyArray<infer Item>
    ? ReadonlyArray<SomeFields<Item>>
    : A extends object
      ? { readonly [Name in keyof A]?: SomeFields<A[Name]> }
      : A

interface Steps<A> {
  readonly promise: Promise<A>
  readonly effect: Effect.Effect<A, TestFailed>
}

/**
 * A chain that a test drives. Each step ends when all that follows from it is settled. It fails with `TestFailed` if a
 * delivery has failed or is parked, or if an action has written outside its transaction. If no step follows such a
 * write, stopping the app fails instead.
 */
export interface TestChain<Style extends keyof Steps<unknown> = "promise"> {
  /**
   * Mines one block with these events of a monitor, or with one event if none is given. What they leave out is made up so
   * that the monitor selects them. Each also reaches the other monitors of its network that select it. An action
   * with `batch` gets their matches in one run.
   *
   * `payment` is computed from the other fields, so give the event its `value` or `args`.
   */
  readonly emit: <A = Record<string, unknown>>(
    monitor: TypedMonitor<A> | string,
    ...events: ReadonlyArray<NoInfer<SomeFields<A>>>
  ) => Steps<void>[Style]
  /**
   * Mines empty blocks, by default one. Each is a second later than the one before.
   *
   * An `evmBlock` monitor does not match these blocks, only those that you `emit` for it.
   */
  readonly mine: (count?: number) => Steps<void>[Style]
  /**
   * Mines one empty block that is this much later than the one before, such as `"2 hours"`. Gates go by that time. A gate
   * sees the block once the network reads it, so also `mine` the network's confirmations.
   */
  readonly advance: (duration: Duration.Input) => Steps<void>[Style]
  /** Replaces the newest blocks, by default one, with as many empty ones. Returns the events that were dropped. */
  readonly reorganise: (depth?: number) => Steps<ReadonlyArray<WrittenEvent>>[Style]
  /** Mines one block with events that `reorganise` has dropped. They keep their transactions' hashes, but are new matches. */
  readonly include: (dropped: ReadonlyArray<WrittenEvent>) => Steps<void>[Style]
  /** Makes all blocks so far `safe`. */
  readonly markSafe: () => Steps<void>[Style]
  /** Makes all blocks so far `safe` and `finalized`. */
  readonly finalize: () => Steps<void>[Style]
}

/** What a test drives its program with. */
export interface TestControls<Style extends keyof Steps<unknown>> {
  /** The chains of all networks together. An event is mined on its monitor's network, and the others get an empty block. */
  readonly chain: TestChain<Style>
  /** The chain of one network. */
  readonly chainOf: (network: string) => TestChain<Style>
  /** Waits as a step does, for example after the program has emitted an event. */
  readonly settled: () => Steps<void>[Style]
}

/** Chains by the ids of their networks. */
type Chains = ReadonlyMap<string, Chain>

/** The most blocks of one step. That is enough for the most confirmations that can be declared. */
const MAX_BLOCKS = 100_000

const checkCount = (step: string, count: number, least: number): Effect.Effect<void, TestFailed> =>
  Number.isInteger(count) && count >= least && count <= MAX_BLOCKS
    ? Effect.void
    : Effect.fail(testFailed(`${step} takes a number of blocks from ${least} to ${MAX_BLOCKS}, not ${count}`))

/** The chain of a network, or those of all networks. */
const selectChains = Effect.fnUntraced(function* (network: string | undefined) {
  const { chainOf } = yield* TestState
  const all = (yield* (yield* Resources).networks).map(({ id }) => id)
  if (network !== undefined && !all.includes(network))
    return yield* testFailed(`the program has no network "${network}"; it has ${all.join(", ") || "none"}`)
  return new Map((network === undefined ? all : [network]).map((id) => [id, chainOf(id)]))
})

/** Mines one block on each chain. If an event is not valid, nothing is mined. */
const mineEvents = Effect.fnUntraced(function* (chains: Chains, events: ReadonlyArray<WrittenEvent>) {
  const next = Array.from(chains, ([network, chain]) => ({
    network,
    chain,
    block: { ...chain.nextBlock(), events: [] as Array<MinedEvent> },
  }))
  for (const event of events) {
    const { monitor } = event
    const own = next.find(
      ({ network, chain }) =>
        chain.reader?.network.catalog.monitors.get(monitor)?.stored.definition.network === network,
    )
    if (own === undefined) {
      return yield* testFailed(
        `no monitor "${monitor}" runs on ${[...chains.keys()].join(" or ") || "any network"}; name one from the program's resources, or from the \`on\` of an action or a sink`,
      )
    }
    const mined = yield* Effect.mapError(mineEvent({ ...own, index: own.block.events.length }, event), (problems) =>
      testFailed(...problems.map((problem) => `an event of monitor ${monitor}: ${problemText(problem)}`)),
    )
    own.block.events.push(mined)
  }
  for (const { chain, block } of next) chain.blocks.push(block)
})

const reorganise = Effect.fnUntraced(function* (chains: Chains, depth: number) {
  yield* checkCount("reorganise", depth, 1)
  for (const [network, { head, finalized }] of chains) {
    const most = head.primary - finalized
    if (depth <= most) continue
    return yield* testFailed(
      `network ${network} cannot lose ${counted(depth, "block")}: only ${counted(most, "block is", "blocks are")} mined and not finalized`,
    )
  }
  return [...chains.values()].flatMap((chain) => chain.reorganise(depth))
})

const advance = Effect.fnUntraced(function* (chains: Chains, duration: Duration.Input) {
  const ms = Option.match(Duration.fromInput(duration), { onNone: () => 0, onSome: Duration.toMillis })
  if (!(ms >= 1_000 && ms < Infinity))
    return yield* testFailed(
      `advance takes a duration of at least a second, such as "2 hours", not ${String(duration)}`,
    )
  for (const chain of chains.values()) chain.blocks.push(chain.nextBlock(Math.round(ms)))
})

const forEachChain = (change: (chain: Chain) => void) => (chains: Chains) => Effect.sync(() => chains.forEach(change))

const markSafe = forEachChain((chain) => {
  chain.safe = chain.head.primary
})

const finalize = forEachChain((chain) => {
  chain.safe = chain.finalized = chain.head.primary
})

/** Fails the stop of a test for a wrong action that has run after its last step. */
const failOnLastFaults = Effect.flatMap(takeFaultsOfActions, (faults) =>
  faults.length === 0 ? Effect.void : Effect.die(testFailed(...faults)),
)

export const makeControls = Effect.gen(function* () {
  const settle = yield* makeSettle
  const services = yield* Effect.context<Effect.Services<typeof settle>>()
  const turn = yield* Semaphore.make(1)
  const { activity } = yield* TestState
  const beginStep = Effect.sync(() => (activity.idleSince = Infinity))
  const endStep = Effect.sync(() => (activity.idleSince = performance.now()))
  yield* Effect.addFinalizer(() => Effect.andThen(beginStep, failOnLastFaults))
  /** Runs steps one at a time, with the runtime's clock. */
  const inTurn = <A>(work: Effect.Effect<A, unknown, Effect.Services<typeof settle>>) =>
    Effect.andThen(beginStep, work).pipe(
      Effect.ensuring(endStep),
      Effect.catch((error) => (error instanceof TestFailed ? Effect.fail(error) : Effect.die(error))),
      turn.withPermits(1),
      Effect.provideContext(services),
    )

  const chainOf = (network?: string): TestChain<"effect"> => {
    // What the test began before the step, such as an event that adds a customer, comes before the step's blocks.
    const step = <A>(change: (chains: Chains) => Effect.Effect<A, TestFailed>) =>
      inTurn(settle.pipe(Effect.andThen(selectChains(network)), Effect.flatMap(change), Effect.tap(settle)))
    return {
      emit: (monitor, ...events) =>
        step((chains) => {
          const id = typeof monitor === "string" ? monitor : monitor.id
          const all = (events.length === 0 ? [{}] : events) as ReadonlyArray<WrittenEvent["written"]>
          return mineEvents(
            chains,
            all.map((written) => ({ monitor: id, written, salt: newSalt() })),
          )
        }),
      mine: (count = 1) =>
        step((chains) => Effect.map(checkCount("mine", count, 0), () => chains.forEach((chain) => chain.mine(count)))),
      advance: (duration) => step((chains) => advance(chains, duration)),
      reorganise: (depth = 1) => step((chains) => reorganise(chains, depth)),
      include: (dropped) => step((chains) => mineEvents(chains, dropped)),
      markSafe: () => step(markSafe),
      finalize: () => step(finalize),
    }
  }
  yield* inTurn(settle)
  return { chain: chainOf(), chainOf, settled: () => inTurn(settle) } satisfies TestControls<"effect">
})
