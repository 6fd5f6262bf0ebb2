/*
 * Finds out when the runtime has nothing left to do. Work flows from a chain to the sinks and actions, and each stage is
 * checked in that order. A check counts only if nothing made progress while it ran, and is repeated only after progress.
 */
import { Effect, Fiber, Layer, Stream } from "effect"
import { Actions } from "../actions/actions.ts"
import type { DeliveryView } from "../actions/operate/views.ts"
import { isHostDefinition } from "../definitions/sinks/host-sink.ts"
import type { NetworkView } from "../definitions/views.ts"
import { DeadLetters } from "../services/dead-letters.ts"
import { Resources } from "../services/resources.ts"
import { Storage } from "../storage/storage.ts"
import { testFailed } from "./failure.ts"
import { isSendingModule } from "./plugins.ts"
import { TestState } from "./state.ts"
import { takeFaultsOfActions } from "./wrong-actions.ts"

/** How long a step waits without any progress before it fails. It is longer than the default timeout of a run. */
const PATIENCE_SECONDS = 60

/** The most failures of each kind that a test can report. */
const MAX_FAILURES = 1000

/** Wraps the storage, so that a step hears of the writes that it waits for, and can wake the runner of actions. */
export const layerObserved: Layer.Layer<Storage, never, Storage | TestState> = Layer.effect(
  Storage,
  Effect.gen(function* () {
    const storage = yield* Storage
    const { progress, deliveriesDue } = yield* TestState
    const notify = Effect.sync(progress.notify)
    return Storage.of({
      ...storage,
      settle: (...input) => Effect.tap(storage.settle(...input), notify),
      lowerListMarks: (...input) => Effect.tap(storage.lowerListMarks(...input), notify),
      newEvents: Stream.merge(storage.newEvents, Stream.fromEffectRepeat(deliveriesDue.wait())),
    })
  }),
)

/** What a network still has to do, or null. Its paused sinks, and those that send nothing, are not waited for. */
const workOfNetwork = Effect.fnUntraced(function* ({ id, state, error, errorCode }: NetworkView) {
  if (state === "FAILED") return yield* testFailed(`network ${id} cannot run: ${error}`)
  if (state === "PAUSED" || errorCode === "network_idle") return null
  const { polls, reader } = (yield* TestState).chainOf(id)
  if (polls.answered < polls.asked) return `network ${id} has not read its chain${error === null ? "" : `: ${error}`}`
  const { catalog, sinks } = reader!.network
  if (catalog.lists.marksOf(id).past.size > 0) return `network ${id} reads its past for a list`
  const isAwaited = (sink: string) => {
    const definition = sinks.get(sink)?.definition
    return (
      definition !== undefined &&
      sinks.handle(sink).paused === null &&
      (isHostDefinition(definition) || isSendingModule(definition.module))
    )
  }
  const busy = (yield* (yield* Storage).sinksWithBacklog(id)).find(isAwaited)
  return busy === undefined ? null : `sink ${busy} has not taken its deliveries`
})

/** What the runtime still has to do, or null. */
const findWork = Effect.gen(function* () {
  for (const network of yield* (yield* Resources).networks) {
    const work = yield* workOfNetwork(network)
    if (work !== null) return work
  }
  // A delivery moves between these states in both directions while they are read.
  for (const state of ["running", "waiting", "running"] as const) {
    const [open] = (yield* (yield* Actions).list({ state, limit: 1 })).deliveries
    if (open === undefined) continue
    // Nothing wakes the runner for an event that commits with a transaction of the program.
    const { deliveriesDue } = yield* TestState
    deliveriesDue.notify()
    return `a delivery to action ${open.action} is ${state}`
  }
  return null
})

/** Waits for progress if there is work, and otherwise returns whether the check counts. */
const checkOnce = Effect.gen(function* () {
  const progressed = yield* Effect.forkScoped((yield* TestState).progress.next, { startImmediately: true })
  // Whoever has reported progress updates its own state first.
  yield* Effect.yieldNow
  const work = yield* findWork
  if (work === null) return progressed.pollUnsafe() === undefined
  yield* Effect.timeoutOrElse(Fiber.join(progressed), {
    duration: PATIENCE_SECONDS * 1000,
    orElse: () => testFailed(`nothing has happened for ${PATIENCE_SECONDS} s, and ${work}`),
  })
  return false
}).pipe(Effect.scoped)

const describeStop = ({ action, state, code, reason }: DeliveryView): string =>
  `a delivery to action ${action} ${state === "failed" ? "has failed" : "is parked"}: ${code}: ${reason}`

/** The failed and parked deliveries and the dead letters, each with its id. */
const readFailures = Effect.gen(function* () {
  const actions = yield* Actions
  const pages = yield* Effect.forEach(["failed", "parked"] as const, (state) =>
    actions.list({ state, limit: MAX_FAILURES }),
  )
  const letters = yield* (yield* DeadLetters).list({ first: MAX_FAILURES, after: null })
  return [
    ...pages.flatMap(({ deliveries }) =>
      deliveries.map((delivery) => ({ id: delivery.id, text: describeStop(delivery) })),
    ),
    ...letters.items.map(({ node }) => ({
      id: node.id,
      text: `a delivery to sink ${node.sink} has failed: ${node.reason}`,
    })),
  ]
})

/** Makes the effect that waits until all is settled. It reports each failure once, so that a test can go on after it. */
export const makeSettle = Effect.gen(function* () {
  const { chains, mistakes, progress, reported } = yield* TestState
  const noteChanges = Stream.runForEach((yield* Actions).changes, ({ id, state }) =>
    Effect.sync(() => {
      if (state === "running") reported.delete(id)
      progress.notify()
    }),
  )
  yield* Effect.forkScoped(noteChanges, { startImmediately: true })
  return Effect.gen(function* () {
    for (const chain of chains.values()) chain.askForPoll()
    while (!(yield* checkOnce)) continue
    const failures = (yield* readFailures).filter(({ id }) => !reported.has(id))
    for (const { id } of failures) reported.add(id)
    const messages = new Set([...mistakes, ...(yield* takeFaultsOfActions), ...failures.map(({ text }) => text)])
    mistakes.clear()
    if (messages.size > 0) return yield* testFailed(...messages)
  })
})
