import { Effect } from "effect"
import { waitFor } from "../../support/wait.ts"
import type { Program } from "../program.ts"
import { PATIENCE_MS } from "../receivers.ts"
import { chainTo, coldChain, type Services, startServices } from "./services.ts"

/** The heads when the release stops. The reads of `unread` have hung since block 4. */
const HEADS = { treasury: 7, unread: 24 }

/** Returns all requests. */
const untilPaged = ({ paged }: Services, action: "trigger" | "resolve", count: number) =>
  waitFor(
    `the pager is asked to ${action} ${count} incidents`,
    Effect.sync(paged),
    (all) => new Set(all.filter((request) => request.startsWith(action))).size >= count,
    2 * PATIENCE_MS,
  )

const untilReceived = (services: Services, sink: string, count: number) =>
  services.untilNoneLacks(`${sink} has ${count} deliveries`, () =>
    (services.newDeliveries()[sink] ?? []).length < count ? [sink] : [],
  )

export const servicesBeforeUpgrade = startServices({ ...HEADS, unread: 3 })

/** The node of Bitcoin has pruned the blocks that paid the wallet. */
export const servicesAfterUpgrade = Effect.tap(startServices(HEADS), ({ cold }) =>
  Effect.sync(() => (cold.state.info = { pruneheight: 4 })),
)

/** Fills the database, and returns what was sent. Only the release runs this. */
export const fill = Effect.fnUntraced(function* (program: Program, services: Services) {
  yield* untilReceived(services, "treasury", 3)
  yield* untilReceived(services, "spends", 1)
  yield* program.untilCheckpoint("treasury", HEADS.treasury)
  yield* program.untilCheckpoint("upkeep", HEADS.treasury)
  const { matches } = yield* program.ask(`{ matches(monitor: "thefts") { edges { node { id } } } }`)
  yield* program.ask(`mutation {
    theft: acknowledge(match: "${matches.edges[0].node.id}", comment: "Our own payment")
    alert: acknowledge(monitor: "assets")
    pauseNetwork(id: "upkeep") { id }
  }`)

  yield* untilReceived(services, "unread", 1)
  services.unread.hangCalls()
  for (const head of [5, HEADS.unread]) {
    services.unread.setChain(chainTo(head))
    yield* program.untilDeferred("unread", head, head - 3)
  }
  return { webhooks: services.takeDeliveries(), paged: yield* untilPaged(services, "trigger", 2) }
})

/** What the API shows of acknowledgements and values. */
export const read = Effect.fnUntraced(function* ({ ask }: Program) {
  const { matches, unacknowledged, monitorValues } = yield* ask(`{
    matches(network: "treasury") { edges { node { id monitor needsAcknowledgement acknowledgement { at by comment } } } }
    unacknowledged { groups { monitor count newest { id } } }
    monitorValues(monitor: "assets") { key series { name points { primary time value } } }
  }`)
  const groups = unacknowledged.groups.filter(({ monitor }: any) => ["thefts", "assets"].includes(monitor))
  return [matches.edges, groups, monitorValues].flat().map((row) => JSON.stringify(row))
})

/** Continues from the recorded database, and returns what each step sent. It hurries the clock, so it comes after the steps that depend on the time. */
export const resume = Effect.fnUntraced(function* (program: Program, services: Services) {
  yield* untilReceived(services, "unread", HEADS.unread - 3)
  const started = services.takeDeliveries()

  services.treasury.setChain(chainTo(HEADS.treasury + 1))
  services.cold.state.chain = coldChain(100, 200)
  yield* untilReceived(services, "treasury", 1)
  yield* untilReceived(services, "spends", 1)
  const extended = services.takeDeliveries()

  services.cold.state.chain = coldChain(300, 100, 200)
  yield* untilReceived(services, "spends", 5)
  const reorganised = services.takeDeliveries()

  // Longer than a process waits before it ends an alert that it has taken over.
  yield* program.hurry(150_000)
  const whilePaused = yield* untilPaged(services, "resolve", 1)
  yield* program.ask(`mutation { resumeNetwork(id: "upkeep") { id } }`)
  yield* program.hurry(40_000)
  return { sent: { started, extended, reorganised }, whilePaused, paged: yield* untilPaged(services, "resolve", 2) }
})
