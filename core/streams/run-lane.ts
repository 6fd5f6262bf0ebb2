/* Runs a lane: each round reads a snapshot of its network, and takes one step in the feed or on the node. */
import { Effect, Result } from "effect"
import { backoff } from "../base/backoff.ts"
import { NotFound } from "../definitions/error.ts"
import { type Cursor, isAfter } from "../model/cursor.ts"
import type { NetworkSnapshot } from "../storage/operations/streams.ts"
import { Storage } from "../storage/storage.ts"
import type { SharedFeed } from "../history/feed/feed-reader.ts"
import type { Announcements } from "../history/feed/hub.ts"
import { checkFork } from "./check-fork.ts"
import { makeFromFeed } from "./from-feed.ts"
import { makeFromNode } from "./from-node.ts"
import type { Lane, Snapshot } from "./lane.ts"
import { type LaneSource, makeLaneSource } from "./lane-source.ts"
import { Chains } from "./monitors.ts"
import { notStored } from "./not-stored.ts"

/** How often a lane looks at its network without any news, since a blocked sink holds the checkpoint back. */
const POLL = "1 second"

/** How often a table asks a node for the head, so that it is not called live while its network is paused or behind. */
const ASK_HEAD_EVERY = "30 seconds"

/** How often a table gets a batch on a quiet chain. Only with a batch does its reader notice that another has written to it. */
const STEP_EVERY = "30 seconds"

export const hasStarted = (snapshot: NetworkSnapshot | null): snapshot is Snapshot =>
  snapshot?.start != null && snapshot.committed !== null

/** Keeps `lane.head` up to date. It uses the answer before the last, because the network may not have polled since. */
const followHead = Effect.fnUntraced(function* (lane: Lane, { askHead }: LaneSource) {
  let failures = 0
  let last: number | null = null
  while (true) {
    // An answer that was asked for before a rollback may be of the abandoned fork.
    const forgotten = Effect.as(lane.headChanged.next, null)
    const result = yield* Effect.raceFirst(Effect.result(askHead), forgotten)
    if (result === null) continue

    if (Result.isSuccess(result)) {
      lane.head = lane.head === null ? result.success : Math.min(last!, result.success)
      last = result.success
      failures = 0
    } else {
      lane.head = null
      if (++failures === 1) {
        const problem = `no node of network ${lane.network} tells its head: ${result.failure.reason}`
        yield* Effect.logWarning(`a table is not live for now, because ${problem}. It is asked again`)
      }
    }
    lane.headChanged.notify()
    yield* Effect.timeoutOption(lane.headChanged.next, failures > 0 ? backoff(250, 10_000, failures) : ASK_HEAD_EVERY)
  }
})

const makeStepsDue = (lane: Lane) =>
  Effect.sync(() => (lane.isStepDue = true)).pipe(Effect.delay(STEP_EVERY), Effect.forever)

export interface LaneRun {
  readonly shared: SharedFeed
  readonly announcements: Announcements
  /** Set if the lane's place was reached with other monitors, or in another database. */
  readonly leavesFeed: boolean
  /** Is told the network of each stored monitor, in each round. */
  readonly onNetwork: (network: string) => Effect.Effect<void>
}

/** Runs until it fails. A lane that follows stored monitors also ends once they have all left a network that is deleted. */
export const runLane = Effect.fnUntraced(function* (lane: Lane, run: LaneRun) {
  const storage = yield* Storage
  const { catalog } = yield* Chains
  const { network, options } = lane
  const { log } = run.shared
  const feed = yield* makeFromFeed(lane, run.shared, run.announcements)
  const source = yield* makeLaneSource(lane)
  const catchUp = yield* makeFromNode(lane, source)
  let { leavesFeed } = run
  let lastCommitted: Cursor | null = null

  /** Takes one step, and tells what follows. */
  const round = Effect.gen(function* () {
    const unchecked = lane.place.isScanning || leavesFeed ? null : yield* feed.read
    const snapshot = yield* storage.networkSnapshot(network, options.ids, lane.place.scanAnchor?.primary ?? -1)
    const storedIds = new Set(snapshot?.monitors.map(({ id }) => id))
    const missing = snapshot && options.ids.find((id) => !storedIds.has(id))
    if (missing) return yield* notStored(missing)
    for (const monitor of snapshot?.monitors ?? []) yield* run.onNetwork(monitor.network)
    if (!hasStarted(snapshot)) {
      feed.reset()
      const isDeleted = !catalog.networks.has(network)
      if (isDeleted && options.own !== null) return yield* new NotFound({ resource: `network "${network}"` })
      return isDeleted ? "end" : "wait"
    }
    if (lastCommitted !== null && isAfter(lastCommitted, snapshot.committed)) lane.forgetHead()
    lastCommitted = snapshot.committed

    yield* checkFork(lane, source, snapshot)
    if (leavesFeed && !lane.place.isScanning) yield* feed.leave(snapshot)
    leavesFeed = false
    if (lane.place.isScanning) feed.reset()
    const hasMore = yield* lane.place.isScanning ? catchUp(snapshot) : feed.deliver(unchecked!, snapshot)
    lane.stall = null
    return hasMore ? "more" : "wait"
  }).pipe(
    Effect.tapError(() => Effect.sync(feed.reset)),
    Effect.catchTag(["SourceUnavailable", "SourceRefused", "Conflict"], ({ reason }) =>
      Effect.as(source.noteStall(reason), "retry" as const),
    ),
    // An outage of the database has a fault of its own.
    Effect.catchTag("StorageError", (error) =>
      error.retryable ? Effect.succeed("retry" as const) : Effect.fail(error),
    ),
  )

  /** All that a lane waits for. The live log also changes for other networks. */
  const stateNow = () => [log.read.get(network), log.checkpoints.get(network), log.restored, lane.head]

  const untilChanged = Effect.fnUntraced(function* (before: ReadonlyArray<unknown>) {
    while (stateNow().every((value, i) => value === before[i]))
      yield* Effect.raceFirst(log.changed.next, lane.headChanged.next)
  }, Effect.timeoutOption(POLL))

  const rounds = Effect.gen(function* () {
    while (true) {
      const before = stateNow()
      const next = yield* round
      if (next === "end") return
      if (next === "retry") lane.isCurrent = false
      yield* next === "more" ? Effect.yieldNow : untilChanged(before)
    }
  })

  // In a race, a defect in one of a table's timers fails the Stream. In a fork, the table would just never be live again.
  yield* options.isTable ? Effect.raceAllFirst([followHead(lane, source), makeStepsDue(lane), rounds]) : rounds
}, Effect.scoped)
