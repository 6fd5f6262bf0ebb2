import { Effect, Latch } from "effect"
import type { Cursor, Storage } from "../../../core/index.ts"
import type { SourceRecord, SourceRun } from "../../../core/plugin/contract/source.ts"
import type { CommitInput } from "../../../core/storage/storage.ts"
import { deferralOf, DEFERRED } from "../../../plugins/sources/evm-rpc/following/slow-reads/stored.ts"
import type { Life } from "../life.ts"
import { NETWORK } from "../setup.ts"
import type { Simulation } from "../simulation.ts"
import { type Edit, History } from "./history.ts"
import { EDITED, LIMITS, LISTS, RULE_MONITORS, type RuleMonitor } from "./monitors.ts"
import { readsOther } from "./other-reads.ts"
import { MORE_RULES } from "./more-rules.ts"
import { Quotes } from "./quotes.ts"

/** The first block that is not completely before a cursor. */
export const nextBlock = ({ primary, secondary }: Cursor): number => primary + Number(secondary === 2 ** 31 - 1)

const deferralsIn = (records: ReadonlyArray<SourceRecord> = []) =>
  records.filter(({ key }) => key === DEFERRED).map(deferralOf)

/** The kills need these monitors to reach their points. */
const followsEdits = ({ id, keys, isReadAgain }: RuleMonitor) =>
  id === EDITED.id || keys !== undefined || isReadAgain === true

const START: Cursor = { primary: 0, secondary: 2 ** 31 - 1 }

/** The monitors of a simulation with rules. It watches the runtimes to record how far they were at each change. */
export class Rules {
  readonly monitors: ReadonlyArray<RuleMonitor>
  readonly history: History
  readonly quotes: Quotes | null
  /** No monitor needs whole blocks, so the source catches up in ranges of logs. */
  readonly readsRanges: boolean
  /** The monitor and the block hash of each deferral. */
  readonly deferred = new Set<string>()
  /** Those of them that were emitted late. */
  readonly released = new Set<string>()
  /** The monitor and the number of each block that was emitted while the clock of an absence waited for a deferral. */
  readonly held = new Set<string>()
  /** The block of each reminder, by its id. That of an edge shows only the block in which its alert fired. */
  readonly reminders = new Map<string, { readonly block: number; readonly hash: string }>()
  readonly #hashes = new Map<number, string>()
  /** The edit that the operator has asked for. */
  requested: Edit | null = null
  /** While it is closed, the source reads ahead of what is stored. */
  readonly committing = Latch.makeUnsafe(true)
  /** Where the network has been since the current commit of a change began; null between commits. */
  #positions: Array<Cursor> | null = null
  /** The lowest block with which a run has begun in that time. */
  #resumed = Infinity
  #emitted = 0
  readonly #simulation: Simulation

  constructor(simulation: Simulation, hasFunctions: boolean) {
    this.#simulation = simulation
    this.history = new History(simulation.chain, { ...LISTS, [EDITED.id]: [LIMITS[0]] })
    this.readsRanges = simulation.seed % 12 === 3
    const hasTimes = simulation.providers?.lineup.gates ?? true
    this.quotes = hasFunctions ? new Quotes(simulation) : null
    const quoted = hasTimes ? this.quotes?.monitors : undefined
    const basic = quoted === undefined ? RULE_MONITORS : [...RULE_MONITORS.filter(followsEdits), ...quoted]
    this.monitors = [...basic, ...(simulation.hasMoreRules ? MORE_RULES : [])].filter(
      ({ selector, gate }) =>
        !(this.readsRanges && "depth" in selector) &&
        !(simulation.hasLateFinds && selector.kind === "event") &&
        // A log that a node returns without its transaction has no `logs`, and becomes a dead letter.
        !(simulation.providers !== null && selector.kind === "event" && "logs" in selector) &&
        (hasTimes || (gate === undefined && typeof selector["every"] !== "string" && !readsOther(selector))),
    )
  }

  get isCommitting(): boolean {
    return this.#positions !== null
  }

  get hasReadAhead(): boolean {
    return this.#emitted > this.#simulation.committed
  }

  watchRun<S>(run: SourceRun<S>, life: Life): SourceRun<S> {
    const simulation = this.#simulation
    const emit: typeof run.emit = (batch) =>
      Effect.suspend(() => {
        for (const { interest, cursor, hash } of deferralsIn(batch.records)) {
          simulation.log(`${interest} is deferred at ${cursor.primary}`)
          this.deferred.add(`${interest} ${hash}`)
        }
        for (const { interest, next } of batch.deferred ?? []) {
          if (next === null || this.monitors.find(({ id }) => id === interest)?.gate?.type !== "absence") continue
          for (let block = next; block <= batch.upTo.primary; block++) this.held.add(`${interest} ${block}`)
        }
        return run.emit(batch)
      })
    if (simulation.owner !== life) return { ...run, emit }
    const { cursor } = run.resume
    simulation.log(`a run begins after ${cursor.primary}:${cursor.secondary}`)
    this.#positions?.push(cursor)
    this.#resumed = Math.min(this.#resumed, nextBlock(cursor))
    for (const change of this.history.changes) {
      change.from = Math.min(change.from, cursor.primary + 1)
      change.lowest = Math.min(change.lowest, nextBlock(cursor))
      // The runtime may not have applied a change that it has yet to answer.
      if (this.requested === null || change !== this.history.changes.at(-1))
        change.highest = Math.min(change.highest, cursor.primary + 1)
    }
    this.#emitted = cursor.primary
    return {
      ...run,
      late: (batch) =>
        Effect.suspend(() => {
          if (batch.deferral !== undefined) this.released.add(`${batch.deferral.interest} ${batch.resume[0]!.hash}`)
          return run.late(batch)
        }),
      emit: (batch) =>
        Effect.suspend(() => {
          this.#emitted = Math.max(this.#emitted, batch.upTo.primary)
          for (const { interest, from, to, reason } of batch.skipped ?? [])
            simulation.log(`${interest} skips ${from} to ${to}: ${reason}`)
          return emit(batch)
        }),
    }
  }

  watchStorage(storage: Storage["Service"], life: Life): Storage["Service"] {
    return {
      ...storage,
      commitBatch: (owner, input) =>
        this.committing.await.pipe(
          // In case the change waits for this commit.
          Effect.timeoutOption("20 seconds"),
          Effect.andThen(life.proceeds),
          Effect.flatMap(() => (this.#noteReminders(input), storage.commitBatch(owner, input))),
          Effect.tap(() => Effect.sync(() => this.#positions?.push(input.upTo))),
        ),
      commitLate: (owner, input) =>
        Effect.suspend(() => {
          this.#noteReminders({ anchors: input.anchors, matches: input.alerts?.matches ?? [] })
          return storage.commitLate(owner, input)
        }),
      change: (changes) =>
        Effect.suspend(() => {
          const { lists = [], putMonitors = [] } = changes
          return this.requested === null || lists.length + putMonitors.length === 0
            ? storage.change(changes)
            : this.#commit(storage, this.requested, storage.change(changes))
        }),
    }
  }

  #noteReminders({ anchors, matches }: Pick<CommitInput, "anchors" | "matches">): void {
    for (const { primary, hash } of anchors) this.#hashes.set(primary, hash)
    for (const { id, cursor, payload } of matches)
      if (payload.includes('"reminder":'))
        this.reminders.set(id, { block: cursor.primary, hash: this.#hashes.get(cursor.primary)! })
  }

  /** Records a change, and checks that its marks are where `committed` was at some moment of the commit. */
  #commit<A, E>(storage: Storage["Service"], edit: Edit, commit: Effect.Effect<A, E>) {
    const simulation = this.#simulation
    const positions: Array<Cursor> = (this.#positions = [])
    this.#resumed = Infinity
    const notePosition = Effect.map(storage.pipeline(NETWORK), (row) => positions.push(row?.committed ?? START))
    const deferredFrom: Record<string, number> = {}
    const noteDeferrals = Effect.map(storage.records(NETWORK, { after: null, limit: 10_000 }), (records) => {
      for (const { interest, cursor } of deferralsIn(records))
        deferredFrom[interest] = Math.min(deferredFrom[interest] ?? Infinity, cursor.primary)
    })
    return Effect.gen({ self: this }, function* () {
      const revision = (yield* storage.listEntries(0, 10_000)).at(-1)!.seq
      yield* notePosition
      yield* noteDeferrals
      const result = yield* commit
      yield* noteDeferrals
      const [mark] = yield* storage.listMarks([NETWORK], revision, revision + 1)
      yield* notePosition
      const earliest = Math.min(...positions.map(nextBlock))
      const { addsFrom = earliest, removesFrom = earliest } = mark ?? {}
      const fits = (committed: Cursor) =>
        Math.max(1, removesFrom) === committed.primary + 1 && addsFrom <= nextBlock(committed)
      if (mark !== undefined && !positions.some(fits))
        simulation.violation(
          `a change counts from ${addsFrom} and ${removesFrom}, but committed is ${JSON.stringify(positions)}`,
        )
      const from = Math.max(earliest, addsFrom, removesFrom - 1)
      const change = {
        ...edit,
        from,
        lowest: Math.min(from, this.#resumed),
        removesFrom,
        emitted: this.#emitted,
        deferredFrom,
      }
      this.history.add({ ...change, highest: simulation.chain.head.number + 1 })
      simulation.log(`committed: ${JSON.stringify(change)}`)
      return result
    }).pipe(Effect.ensuring(Effect.sync(() => (this.#positions = null))))
  }
}
