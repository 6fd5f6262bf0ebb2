import { Effect } from "effect"
import type { Answers } from "../../../../core/plugin/index.ts"
import { waitAfter } from "../../../shared/json-rpc/index.ts"
import { DEFER_AFTER_MS } from "../reading/background-reads.ts"
import { NEAR_BATCH } from "../config.ts"
import type { BatchDeferrals } from "../reading/batch-deferrals.ts"
import type { Chain, Reading } from "../reading/chain.ts"
import { blockOfHeight, isBlock } from "../reading/gaps.ts"
import type { ReadCheck } from "../reading/state/read-check.ts"
import { readState } from "../reading/state/reader.ts"
import { readAnywhere } from "../reading/state/anywhere.ts"
import type { StateRoute } from "../routing/state-route.ts"
import type { Nodes } from "../rpc/nodes.ts"
import type { Row } from "../selectors/each.ts"
import {
  allUnread,
  joinStates,
  mayChangeWithTime,
  type StateAnswers,
  type StateRequest,
  stateRequest,
  type Unread,
} from "../selectors/reads/request.ts"
import { allReadsOf } from "../selectors/state.ts"
import type { SampleBlock } from "../stored.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import { DueSample } from "./due-sample.ts"
import type { Fork } from "./fork.ts"
import { encodeSample, sampleKey } from "./sample.ts"

/** How many blocks are read at the same time. */
const CONCURRENCY = 4

/**
 * How many attempts in a row may bring no answer before a sample is given up. The waits between them add up to 1.4 s.
 */
const ATTEMPTS = 4

/** After this many blocks in a row without an answer for an interest, its older ones are not asked for. */
const FAILED_BLOCKS = 8

/** A sample that is to be read. */
export interface Wanted {
  readonly route: StateRoute
  readonly block: SampleBlock
  readonly members: ReadonlyArray<Row>
}

const SLOW: Unread = { isGone: false, isTemporary: true, exceedsLimits: false, reason: "no answer in time" }

/** A `readState` that gives up on a slow request, and then sends no more. */
const readStateWithTimeout = (): typeof readState => {
  let isSlow = false
  return (nodes, block, requests) => {
    const unread = Effect.sync((): StateAnswers => {
      isSlow = true
      return { answers: new Map(), unread: new Map(requests.map(({ key }) => [key, SLOW])) }
    })
    if (isSlow) return unread
    return Effect.timeoutOrElse(readState(nodes, block, requests), { duration: DEFER_AFTER_MS, orElse: () => unread })
  }
}

/** How long optional reads may hold up the others. */
const OPTIONAL_MS = 3 * DEFER_AFTER_MS

/**
 * Reads the required and the optional requests together. If that hangs or fails, an optional read may be the cause, so
 * the required requests are sent again alone.
 */
const readWithOptional = (
  read: (requests: ReadonlyArray<StateRequest>) => Reading<StateAnswers>,
  all: ReadonlyArray<StateRequest>,
  required: ReadonlyArray<StateRequest>,
): Reading<StateAnswers> => {
  if (all.length === required.length) return read(all)
  const needed = new Set(required.map(({ key }) => key))
  const optional = all.filter(({ key }) => !needed.has(key))
  if (optional.length === 0) return read(all)
  const without = Effect.suspend(() =>
    Effect.map(read(required), (state) => joinStates([state, allUnread(optional, SLOW)])),
  )
  const hasFailed = ({ unread }: StateAnswers) => required.some(({ key }) => unread.get(key)?.isGone === false)
  return Effect.raceFirst(
    Effect.flatMap(read(all), (state) => (hasFailed(state) ? without : Effect.succeed(state))),
    // This wait lets the full request win on a node that is slow with every request.
    Effect.tap(Effect.delay(without, OPTIONAL_MS), () => Effect.sleep(DEFER_AFTER_MS)),
  )
}

/** Takes samples from the stored answers, and asks the nodes for the rest: once per block for all interests. */
export class SampleReader {
  readonly #chain: Chain
  readonly #nodes: Nodes
  readonly #answers: Answers
  readonly #check: ReadCheck
  /** Why the last sample of an interest was unknown. Its next ones get one attempt, so that it keeps up. */
  readonly #failing = new WeakMap<StateRoute, string>()

  constructor(chain: Chain) {
    const { nodes, answers, readCheck } = chain
    this.#chain = chain
    this.#check = readCheck
    this.#nodes = nodes
    this.#answers = answers
  }

  /**
   * Returns the samples in the given order, except those of deferred monitors. Fails only if the blocks
   * themselves cannot be read, or with a `PeerWait`.
   */
  readonly read = Effect.fnUntraced(function* (
    this: SampleReader,
    fork: Fork,
    wanted: ReadonlyArray<Wanted>,
    deferred?: BatchDeferrals,
  ) {
    const due = yield* deferred === undefined ? this.#load(wanted) : this.#attemptOnce(fork, wanted, deferred)
    for (let failures = 0; due.some(({ isOpen }) => isOpen);) {
      failures = (yield* this.#attempt(due, (_, block, requests) => readAnywhere(this.#chain, block, requests)))
        ? 1
        : failures + 1
      if (due.every(({ isComplete }) => isComplete)) break
      // An outage or a reorg must not cause a sample to be skipped: the caller reads these blocks again.
      yield* fork.verify
      const open = due.filter(({ isOpen, route }) => isOpen && !this.#failing.has(route))
      if (failures >= ATTEMPTS || open.length === 0) break
      if (open.some(({ unread }) => mayChangeWithTime(unread!))) yield* Effect.sleep(waitAfter(failures))
    }
    for (const one of due) {
      if (one.isComplete) this.#failing.delete(one.route)
      if (!one.isOpen) continue
      // Nodes name the block in their errors. The first text is kept, so that the monitor shows one error.
      one.unread = { ...one.unread!, reason: this.#failing.get(one.route) ?? one.unread!.reason }
      this.#failing.set(one.route, one.unread.reason)
    }
    const newest = new Map(due.filter(({ hasAnswers }) => hasAnswers).map((one) => [one.route, one]))
    for (const one of newest.values()) yield* one.tell(this.#check)
    return due
  })

  /** Whether neither the nodes nor the stored answers have any state from `from` to the end of the fork. */
  readonly isGone = Effect.fnUntraced(function* (
    this: SampleReader,
    { end }: Fork,
    from: number,
    routes: ReadonlyArray<StateRoute>,
  ) {
    // Nodes keep the state of their newest blocks.
    if (Math.abs(Math.max(...this.#nodes.list.map(({ head }) => head)) - end.number) < NEAR_BATCH) return false
    for (const { id } of routes) {
      const [newest] = yield* this.#answers.before(sampleKey(id), end.number + 1)
      if (newest !== undefined && newest.primary >= from) return false
    }
    const probe = stateRequest("balance", ZERO_ADDRESS, "")
    const block = isBlock(end) ? end : yield* this.#nodes.use((node) => blockOfHeight(node, end))
    return (yield* readState(this.#nodes, block, [probe])).unread.get(probe.key)?.isGone === true
  })

  /**
   * Makes one short attempt, and defers each monitor whose samples it leaves open. Returns the samples of the other
   * monitors.
   */
  readonly #attemptOnce = Effect.fnUntraced(function* (
    this: SampleReader,
    fork: Fork,
    wanted: ReadonlyArray<Wanted>,
    deferred: BatchDeferrals,
  ) {
    for (const { route } of wanted) {
      deferred.deferIfIndirect(route.id, allReadsOf(route.watched))
      // It can take seconds to judge the calls of a queue.
      if (route.watched.queue !== null && deferred.mayDefer(route.id)) deferred.defer(route.id)
    }
    const due = yield* this.#load(wanted.filter(({ route }) => !deferred.isDeferred(route.id)))
    const deferrable = due.filter(({ route }) => deferred.mayDefer(route.id))
    yield* this.#attempt(deferrable, readStateWithTimeout())
    // The state of an orphaned block looks gone too.
    if (deferrable.some(({ unread }) => unread?.isGone === true)) yield* fork.verify
    for (const { isOpen, route } of deferrable) if (isOpen) deferred.defer(route.id)
    return due.filter(({ route }) => !deferred.isDeferred(route.id))
  })

  /** Creates the due samples, with the answers that are already stored for them. */
  readonly #load = Effect.fnUntraced(function* (this: SampleReader, wanted: ReadonlyArray<Wanted>) {
    if (wanted.length === 0) return []
    const numbers = wanted.map(({ block }) => block.number).toSorted((a, b) => a - b)
    const keys = new Set(wanted.map(({ route }) => sampleKey(route.id)))
    const rows = yield* this.#answers.get([...keys], numbers[0]!, numbers.at(-1)!)
    const stored = new Map(rows.map((row) => [row.hash + row.key, row]))
    return yield* Effect.forEach(wanted, ({ route, block, members }) => {
      const due = new DueSample(route, block, stored.get(block.hash + sampleKey(route.id)))
      return Effect.as(due.addMembers(members), due)
    })
  })

  /** Asks for each open block once, newest first, and stores the answers. Returns whether there were any. */
  readonly #attempt = Effect.fnUntraced(function* (
    this: SampleReader,
    due: ReadonlyArray<DueSample>,
    read: (...args: Parameters<typeof readState>) => Reading<StateAnswers>,
  ) {
    const open = due.filter(({ isOpen }) => isOpen).toSorted((a, b) => b.sample.block.number - a.sample.block.number)
    const nodes = this.#nodes
    const answers = this.#answers
    const check = this.#check
    const failed = new Map<StateRoute, ReadonlyArray<Unread>>()
    let hasRead = false
    const readBlock = Effect.fnUntraced(function* (samples: ReadonlyArray<DueSample>) {
      for (const one of samples) one.unread = failed.get(one.route)?.[FAILED_BLOCKS - 1] ?? null
      const asked = samples.filter(({ unread }) => unread === null)
      const changed = new Set<DueSample>()
      const ask = Effect.fnUntraced(function* (some: ReadonlyArray<DueSample>) {
        const state = yield* readWithOptional(
          (requests) => read(nodes, samples[0]!.sample.block, requests),
          some.flatMap(({ requests }) => requests),
          some.flatMap(({ required }) => required),
        )
        yield* check.noteRuns(some.flatMap((one) => one.runsIn(state)))
        for (const one of some) if (yield* one.accept(state)) changed.add(one)
      })
      const unlisted = asked.filter(({ awaitsMembers }) => awaitsMembers)
      yield* ask(asked)
      const listed = unlisted.filter(({ awaitsMembers, isComplete }) => !awaitsMembers && !isComplete)
      const store = Effect.suspend(() => answers.put(Array.from(changed, ({ sample }) => encodeSample(sample))))
      // The members must outlast a wait for another network.
      if (listed.length > 0) yield* Effect.tapError(ask(listed), () => store)
      for (const one of asked)
        failed.set(one.route, changed.has(one) ? [] : [...(failed.get(one.route) ?? []), one.unread!])
      hasRead ||= changed.size > 0
      yield* store
    })
    const blocks = Map.groupBy(open, ({ sample }) => sample.block.hash).values()
    yield* Effect.forEach(blocks, readBlock, { concurrency: CONCURRENCY, discard: true })
    return hasRead
  })
}
