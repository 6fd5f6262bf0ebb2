import { Effect, Fiber, Record } from "effect"
import { respond } from "../support/receiver.ts"
import { startConfirmations } from "./confirmations/steps.ts"
import { loadGoverned, loadWatches, needsOf, startOnCall, startTriage } from "./later-steps.ts"
import { resources as ofOnCall } from "./on-call/resources.ts"
import { type Database, startProgram } from "./program.ts"
import { isSince, type Release } from "./releases.ts"
import { resources, TRANSFER_SINKS } from "./resources.ts"
import { mistakes, resources as ofRules } from "./rules/resources.ts"
import { fillRules, servicesBeforeUpgrade } from "./rules/steps.ts"
import { resources as ofTriage } from "./triage/resources.ts"

/** The chain when the release stops. Blocks 5 and 6 were replaced once. */
export const CHAIN_AT_UPGRADE = [0, 1, 2, 3, 4, 105, 106, 107, 108]

const merged = (sets: ReadonlyArray<Record<string, ReadonlyArray<object>>>) =>
  sets.reduce((all, set) => Record.union(all, set, (a, b) => a.concat(b)))

/** Fills an empty database, and returns what receivers and clients hold afterwards. Only the release runs this. */
export const beforeUpgrade = Effect.fnUntraced(function* (release: Release, storage: Database) {
  const services = isSince(release, "b9a265bb") ? yield* servicesBeforeUpgrade : undefined
  const onCall = yield* startOnCall(release, "servicesBeforeUpgrade")
  const triage = yield* startTriage(release, "servicesBeforeUpgrade")
  const watchSteps = yield* loadWatches(release)
  const watches = watchSteps && (yield* watchSteps.startBeforeUpgrade)
  const governedSteps = yield* loadGoverned(release)
  const governed = governedSteps && (yield* governedSteps.startBeforeUpgrade)
  const confirmations = isSince(release, "0.6.0") ? yield* startConfirmations : undefined
  const program = yield* startProgram({
    release,
    storage,
    resources: merged([
      resources,
      services ? ofRules : {},
      services && !isSince(release, "0.13.0") ? mistakes : {},
      onCall ? ofOnCall : {},
      triage ? ofTriage : {},
      watches?.resources ?? {},
      governed?.resources ?? {},
      confirmations?.resources ?? {},
    ]),
    ...needsOf(services, onCall?.services, triage?.services, watches, governed, confirmations),
    chain: [0, 1, 2, 3, 4, 5],
    date: "2026-01-01",
    actionsFail: true,
  })
  const { ask, node } = program
  // These come first, because a gap takes half a minute and a fault a whole one, and the other steps leave work that must not go on.
  const watching = watches && (yield* Effect.forkChild(watches.fill(program)))
  const governing = governed && (yield* Effect.forkChild(governed.fill(program)))
  const confirmed = confirmations && (yield* confirmations.fill(program))
  const triaged = triage && (yield* triage.fill(program, triage.services))
  const watched = watching && (yield* Fiber.join(watching))
  const scheduled = governing && (yield* Fiber.join(governing))
  const statuses = new Map<string, number>()
  program.receiver.always(({ path }) => respond(statuses.get(path.slice(1)) ?? 200))
  yield* program.untilCheckpoint("main", 5)
  yield* program.untilCheckpoint("side", 5)
  yield* program.untilSent(TRANSFER_SINKS, 5)
  yield* ask(`mutation {
    pauseNetwork(id: "side") { id }
    pauseSink(id: "paused") { id }
    putSink(input: { id: "seeded", module: "log", config: { level: "warn" } }) { id }
  }`)
  yield* program.until(`{ network(id: "side") { state } }`, ({ network }) => network.state === "PAUSED")

  statuses.set("refusing", 400)
  node.setChain([0, 1, 2, 3, 4, 5, 6])
  yield* program.untilCheckpoint("main", 6)
  yield* program.untilSent(["down"], 6)
  yield* program.untilActionsDone(1)
  const subscribers = yield* Effect.forEach(
    [
      { filter: "", networks: ["main", "side"] },
      { filter: `network: "side"`, networks: ["side"] },
      { filter: `monitor: "transfers"`, networks: ["main"] },
    ],
    Effect.fnUntraced(function* ({ filter, networks }) {
      const items = yield* program.readFeed(`${filter} after: "0"`, networks, 5)
      return { filter, networks, position: items.at(-1)!.position }
    }),
  )

  statuses.set("flaky", 503)
  node.setChain(CHAIN_AT_UPGRADE.slice(0, -1))
  yield* program.untilCheckpoint("main", 7)
  yield* program.untilSent(["down"], 107)

  statuses.set("down", 503).set("stalled", 503)
  node.setChain(CHAIN_AT_UPGRADE)
  yield* program.untilSent(["healthy", "swaps", "down", "stalled"], 108)
  yield* program.until(`{ network(id: "main") { deadLetterCount } }`, ({ network }) => network.deadLetterCount === 13)
  yield* program.untilActionsDone(1)
  const pages = yield* ask(`{
    matches(network: "main", first: 2) { pageInfo { endCursor } }
    deadLetters(network: "main", first: 2) { pageInfo { endCursor } }
    actionDeliveries(action: "credit", first: 2) { pageInfo { endCursor } }
  }`)
  const cursor = (list: string): string => pages[list].pageInfo.endCursor
  return {
    subscribers,
    cursors: { matches: cursor("matches"), deadLetters: cursor("deadLetters"), actions: cursor("actionDeliveries") },
    providerCalls: program.providerCalls,
    deliveries: program.takeDeliveries(),
    onCall: onCall && (yield* onCall.fill(program, onCall.services)),
    triage: triaged,
    watches: watched,
    governed: scheduled,
    confirmations: confirmed,
    rules: services && (yield* fillRules(program, services)),
  }
}, Effect.scoped)

export type BeforeUpgrade = Effect.Success<ReturnType<typeof beforeUpgrade>>
