import { Deferred, Effect, Fiber } from "effect"
import { graphql } from "../support/graphql.ts"
import { type BeforeUpgrade, CHAIN_AT_UPGRADE } from "./before-upgrade.ts"
import { startConfirmations } from "./confirmations/steps.ts"
import { loadGoverned, loadWatches, needsOf, startOnCall, startTriage } from "./later-steps.ts"
import { type Database, type Program, startProgram } from "./program.ts"
import { isSince, type Release } from "./releases.ts"
import { TRANSFER_SINKS } from "./resources.ts"
import { continueRules, readRules, type RulesDeliveries, servicesAfterUpgrade } from "./rules/steps.ts"
import { metricsOf } from "./shapes.ts"

/** Replaces blocks that the release delivered, among them the one that created the second pool. */
export const FINAL_CHAIN = [0, 1, 2, 3, 4, 105, 106, 207, 208, 209, 210, 211]

const CURSOR = "{ primary secondary }"

const readStored = Effect.fnUntraced(function* ({ ask, deposits }: Program, { cursors }: BeforeUpgrade) {
  // One line for each row keeps the recording short.
  const list = (field: string, fields: string) =>
    Effect.map(ask(`{ rows: ${field} { ${fields} } }`), ({ rows }) =>
      (rows as Array<object>).map((row) => JSON.stringify(row)),
    )
  const page = (field: string, fields: string) =>
    Effect.map(ask(`{ page: ${field} { edges { node { ${fields} } } } }`), ({ page }) =>
      (page.edges as Array<{ node: object }>).map(({ node }) => JSON.stringify(node)),
    )
  const actionDeliveries = (action: string) =>
    page(
      `actionDeliveries(action: "${action}")`,
      `id state code attempts createdAt settledAt retryable resolvable
      event { id type version kind matchId life } calls { key operation place state }`,
    )
  return yield* Effect.all({
    networks: list("networks", "id module config journalDepth revision deadLetterCount"),
    monitors: list(
      "monitors",
      `id network { id } selector predicate enabled revision error sinks { id }
      gate { type count windowMs by } effectiveFrom ${CURSOR}`,
    ),
    sinks: list(
      "sinks",
      `id module config state revision buffer concurrency retry { maxAttempts initialBackoffMs maxBackoffMs }
      throttle { maxDeliveries windowMs } aggregate { maxBatch windowMs }`,
    ),
    matches: page(`matches(network: "main", first: 100)`, `id monitor time event cursor ${CURSOR}`),
    sideMatches: page(`matches(network: "side")`, `id monitor time event cursor ${CURSOR}`),
    deadLetters: page(
      `deadLetters(network: "main")`,
      `id kind sink monitor matchId attempts reason createdAt payload replayable whyNot cursor ${CURSOR}`,
    ),
    // The action `waiting` is left out: its delivery is due, and runs at once.
    actionDeliveries: Effect.forEach(["credit", "notify", "parked", "failed"], actionDeliveries),
    nextPages: Effect.all([
      page(`matches(network: "main", first: 2, after: "${cursors.matches}")`, "id"),
      page(`deadLetters(network: "main", first: 2, after: "${cursors.deadLetters}")`, "id"),
      page(`actionDeliveries(action: "credit", first: 2, after: "${cursors.actions}")`, "id"),
    ]),
    deposits,
  })
})

const readErrorCodes = Effect.fnUntraced(function* ({ ask, url }: Program) {
  const replay = Effect.fnUntraced(function* (filter: string) {
    const { deadLetters } = yield* ask(
      `{ deadLetters(network: "main", sink: "refusing", ${filter}) { edges { node { id } } } }`,
    )
    return `mutation { replayDeadLetter(id: "${deadLetters.edges[0].node.id}") { delivered } }`
  })
  const refused = [
    `mutation { pauseNetwork(id: "missing") { id } }`,
    `mutation { putSink(input: { id: "new", module: "webhook", config: {} }) { id } }`,
    `mutation { deleteSink(id: "healthy") }`,
    `{ matches(after: "nonsense") { edges { cursor } } }`,
    yield* replay("kind: MATCH, ended: true"),
    yield* replay("kind: RETRACTED"),
  ]
  return yield* Effect.forEach(refused, (query) =>
    Effect.promise(async () => (await graphql(url, query, {}, { connection: "close" })).errors[0]?.extensions?.code),
  )
})

const finishActions = Effect.fnUntraced(function* ({ ask, untilActionsDone }: Program) {
  const { actionDeliveries } = yield* ask("{ actionDeliveries(state: PARKED) { edges { node { id } } } }")
  yield* ask(`mutation {
    resolveActionDelivery(id: "${actionDeliveries.edges[0].node.id}", done: true, result: "sent") { id }
    retryActionDeliveries(state: FAILED) { changed }
  }`)
  yield* untilActionsDone(0)
})

/** Continues from a recorded database, and returns what each step showed. The release and today's code both run this. */
export const afterUpgrade = Effect.fnUntraced(function* (
  release: Release,
  storage: Database,
  before: BeforeUpgrade,
  releasedRules?: RulesDeliveries,
) {
  const services = isSince(release, "b9a265bb") ? yield* servicesAfterUpgrade : undefined
  const onCall = yield* startOnCall(release, "servicesAfterUpgrade")
  const triage = yield* startTriage(release, "servicesAfterUpgrade")
  const watchSteps = yield* loadWatches(release)
  const watches = watchSteps && (yield* watchSteps.startAfterUpgrade(before.watches!))
  const governedSteps = yield* loadGoverned(release)
  const governed = governedSteps && (yield* governedSteps.startAfterUpgrade(before.governed!))
  const confirmations = isSince(release, "0.6.0") ? yield* startConfirmations : undefined
  const start = yield* Deferred.make<void>()
  const program = yield* startProgram({
    release,
    storage,
    ...needsOf(services, onCall?.services, triage?.services, watches, governed, confirmations),
    chain: CHAIN_AT_UPGRADE,
    date: "2026-01-02",
    actionsFail: false,
    startAfter: Deferred.await(start),
  })
  const { ask, takeDeliveries } = program
  const resendRetractions = Effect.fnUntraced(function* (sink: string) {
    yield* ask(`mutation { offerRetractions(network: "main", sink: "${sink}") }`)
    yield* program.receiver.waitUntil((all) => all.filter(({ path }) => path === `/${sink}`).length >= 2, 30_000)
  })
  const follow = Effect.fnUntraced(function* (chain: ReadonlyArray<number>) {
    program.node.setChain(chain)
    yield* program.untilCheckpoint("main", chain.length - 1)
    yield* program.untilSent(TRANSFER_SINKS, chain.at(-1)!)
    yield* program.untilActionsDone(0)
    return takeDeliveries()
  })

  const stored = yield* readStored(program, before)
  const storedRules = services && (yield* readRules(program))
  const storedOnCall = onCall && (yield* onCall.read(program))
  const storedTriage = triage && (yield* triage.read(program))
  const storedWatches = watchSteps && (yield* watchSteps.read(program))
  const storedGoverned = governedSteps && (yield* governedSteps.read(program))

  yield* Deferred.succeed(start, undefined)
  const rules = services && (yield* Effect.forkChild(continueRules(program, services, releasedRules)))
  const resumed = onCall && (yield* Effect.forkChild(onCall.resume(program, onCall.services)))
  const robbed = governed && (yield* Effect.forkChild(governed.rob(program)))
  yield* program.untilCheckpoint("main", 8)
  yield* program.untilSent(["down"], 108)
  // Retractions that failed with a transient error may go out unasked, so they belong to this step either way.
  yield* resendRetractions("flaky")
  const { networks } = yield* program.until(
    "{ networks { id state checkpoint { cursor { primary } } } }",
    ({ networks: [main, side] }) => main.state === "RUNNING" && side.checkpoint !== null,
  )
  const states: unknown = { networks: networks.slice(0, 2) }
  const started = takeDeliveries()
  const errorCodes = yield* readErrorCodes(program)

  yield* ask(`mutation { resumeSink(id: "paused") { id } }`)
  yield* program.untilSent(["paused"], 108)
  const sinkResumed = takeDeliveries()

  yield* resendRetractions("refusing")
  yield* ask(`mutation { replayDeadLetters(network: "main") { delivered } }`)
  const replayed = takeDeliveries()

  yield* finishActions(program)
  const extended = yield* follow([...CHAIN_AT_UPGRADE, 109, 110])
  const reorganised = yield* follow(FINAL_CHAIN)

  yield* ask(`mutation { resumeNetwork(id: "side") { id } }`)
  yield* program.untilCheckpoint("side", FINAL_CHAIN.length - 1)
  const networkResumed = takeDeliveries()

  const feeds = yield* Effect.forEach(before.subscribers, ({ filter, networks, position }) =>
    Effect.map(program.readFeed(`${filter} after: "${position}"`, networks, FINAL_CHAIN.at(-1)!), (items) =>
      items.toSorted((a, b) => a.network.localeCompare(b.network)).map(({ text }) => text),
    ),
  )
  const actionCounts: unknown = yield* ask("{ actions { name counts { state deliveries } } }")
  return {
    stored,
    states,
    errorCodes,
    deliveries: { started, sinkResumed, replayed, extended, reorganised, networkResumed },
    actions: { counts: actionCounts, providerCalls: program.providerCalls, deposits: yield* program.deposits },
    feeds,
    confirmations: confirmations && (yield* confirmations.resume(program)),
    storedGoverned,
    thefts: robbed && (yield* Fiber.join(robbed)),
    storedRules,
    rules: rules && (yield* Fiber.join(rules)),
    storedOnCall,
    onCall: resumed && (yield* Fiber.join(resumed)),
    metrics: metricsOf(yield* Effect.promise(async () => (await fetch(new URL("/metrics", program.url))).text())),
    storedTriage,
    triage: triage && (yield* triage.resume(program, triage.services)),
    storedWatches,
    watches: watches && (yield* watches.resume(program, releasedRules === undefined)),
    calls: governed && (yield* governed.endCalls(program)),
  }
}, Effect.scoped)

export type AfterUpgrade = Effect.Success<ReturnType<typeof afterUpgrade>>
