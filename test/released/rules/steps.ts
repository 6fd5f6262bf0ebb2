import { Effect } from "effect"
import { waitFor } from "../../support/wait.ts"
import type { Program } from "../program.ts"
import { bodyOf, type Deliveries, PATIENCE_MS } from "../receivers.ts"
import { CONFIRMATIONS, FIRST_POOL, SECOND_POOL, VAULTS } from "./resources.ts"
import { type Answers, type Services, startServices } from "./services.ts"

/** The labels of a chain that ends at `head`. From block `fork` on, they are those of another fork. */
const chainTo = (head: number, fork = Number.POSITIVE_INFINITY) =>
  Array.from({ length: head + 1 }, (_, number) => (number < fork ? number : 100 + number))

const DEFERRED = ["deferred_reads", "deferred_samples"]
const ON_WEB = new Set(["orders", "price", "low_price", "supply"])

/** The head of the network `state` when the release stops. */
const HEAD = 10

const AT_UPGRADE: Answers = { state: chainTo(HEAD), stuck: chainTo(5), orders: { a: 1, b: 2 }, price: 0.9 }

const STATE = `{
  network(id: "state") { state error waitingFor checkpoint { cursor { primary } } head { primary } monitors { id error } }
  sinks { id state error }
  matches(network: "state", first: 1000) { edges { node { monitor cursor { primary } } } }
  deadLetters(network: "state") { edges { node { sink reason cursor { primary } } } }
}`

/** Waits until the network `state` has delivered all confirmed blocks of this chain. */
const follow = Effect.fnUntraced(function* (program: Program, services: Services, chain: ReadonlyArray<number>) {
  const block = chain.length - 1 - CONFIRMATIONS
  services.state.setChain(chain)
  yield* services.untilSent(["samples", "reads", "payments"], chain[block]!).pipe(
    // This tells a match that was never stored from one that was never sent.
    Effect.catchDefect((cause) =>
      Effect.flatMap(program.ask(STATE), (state) => Effect.die(new Error(JSON.stringify(state), { cause }))),
    ),
  )
  yield* program.untilCheckpoint("state", block)
})

const untilReceived = ({ newDeliveries }: Services, sink: string, text: string) =>
  waitFor(
    `${sink} is sent ${text}`,
    Effect.sync(() => newDeliveries()[sink] ?? []),
    (deliveries) => deliveries.some((delivery) => delivery.includes(text)),
    PATIENCE_MS,
  )

export const servicesBeforeUpgrade = startServices({ state: chainTo(5), stuck: chainTo(3), orders: { a: 1 }, price: 1 })

/** Fills the database, and returns what was delivered. Only the release runs this. */
export const fillRules = Effect.fnUntraced(function* (program: Program, services: Services) {
  yield* follow(program, services, chainTo(5))
  yield* follow(program, services, chainTo(8))
  yield* program.ask(`mutation { changeList(id: "pools", add: ["${SECOND_POOL}"], remove: ["${FIRST_POOL}"]) { id } }`)
  yield* follow(program, services, AT_UPGRADE.state)

  yield* untilReceived(services, "orders", `"id":"a"`)
  services.setWeb(AT_UPGRADE)
  yield* untilReceived(services, "orders", `"id":"b"`)
  yield* untilReceived(services, "low_price", "firing")

  yield* services.untilSent(DEFERRED, 3)
  services.stuck.hangCalls()
  services.stuck.setChain(AT_UPGRADE.stuck)
  yield* program.untilDeferred("stuck", 5, 4)
  return services.takeDeliveries()
})

/** The node has dropped the state and the traces of all blocks that the release saw, and the web service has news. */
export const servicesAfterUpgrade = Effect.tap(
  startServices({ ...AT_UPGRADE, orders: { a: 1, b: 3, c: 4 }, price: 1.1 }),
  ({ state }) => Effect.sync(() => state.dropStateUpTo(HEAD)),
)

/** What the API shows of lists, gates and alerts before any network starts. */
export const readRules = Effect.fnUntraced(function* ({ ask }: Program) {
  const { lists, monitors, matches } = yield* ask(`{
    lists { id count revision values }
    monitors(network: "state") { id gate { type of above window by opens } }
    matches(network: "state", first: 100) { edges { node { id monitor sum count alert { id key since status reason } } } }
  }`)
  return [...lists, ...monitors, ...matches.edges].map((row) => JSON.stringify(row))
})

/** The ids and times of http-json's events come from the clock. An alert's id comes from the database. */
const withoutClock = (delivery: string): string => {
  const { event, alert } = bodyOf(delivery)
  return JSON.stringify({ event, alert }, (key, value) => (key === "timestamp" ? undefined : value))
}

type Step = "started" | "polled" | "confirmed" | "extended" | "rewound" | "reorganised" | "keyRemoved"

export type RulesDeliveries = Readonly<Record<Step, Deliveries>>

/**
 * Continues from the recorded database, and returns what each step delivered. On a busy machine any read can be
 * deferred, and no checkpoint waits for that. So a step also waits for as many deliveries as the release made.
 */
export const continueRules = Effect.fnUntraced(function* (
  program: Program,
  services: Services,
  released: RulesDeliveries | undefined,
) {
  const take = Effect.fnUntraced(function* (step: Step) {
    const short = () =>
      Object.entries(released?.[step] ?? {})
        .map(([sink, { length }]) => ({ sink, expected: length, got: services.newDeliveries()[sink] ?? [] }))
        .filter(({ expected, got }) => got.length < expected)
    yield* services.untilNoneLacks(`the step ${step} is delivered`, short)
    const taken = Object.entries(services.takeDeliveries())
    return Object.fromEntries(taken.map(([sink, all]) => [sink, ON_WEB.has(sink) ? all.map(withoutClock) : all]))
  })

  yield* services.untilSent(DEFERRED, 5)
  yield* untilReceived(services, "orders", `"id":"c"`)
  yield* untilReceived(services, "price", `"price":1.1`)
  yield* untilReceived(services, "low_price", "resolved")
  const started = yield* take("started")

  services.setWeb({ orders: { a: 5, b: 3, c: 4 }, price: 1.2 })
  yield* untilReceived(services, "orders", `"id":"a"`)
  yield* untilReceived(services, "price", `"price":1.2`)
  const polled = yield* take("polled")

  yield* follow(program, services, chainTo(HEAD + CONFIRMATIONS))
  const confirmed = yield* take("confirmed")

  yield* follow(program, services, chainTo(14))
  const extended = yield* take("extended")

  yield* program.ask(`mutation { rewindNetwork(id: "state", to: { primary: 3, secondary: 2147483647 }) { id } }`)
  yield* follow(program, services, chainTo(15))
  const rewound = yield* take("rewound")

  services.state.dropStateUpTo(6)
  services.stuck.setChain(chainTo(6, 5))
  yield* follow(program, services, chainTo(16, 7))
  yield* services.untilSent(DEFERRED, 106)
  const reorganised = yield* take("reorganised")

  yield* program.ask(`mutation { changeList(id: "vaults", remove: ${JSON.stringify(VAULTS)}) { id } }`)
  yield* untilReceived(services, "edge", "key_removed")
  const keyRemoved = yield* take("keyRemoved")

  return { started, polled, confirmed, extended, rewound, reorganised, keyRemoved } satisfies RulesDeliveries
})
