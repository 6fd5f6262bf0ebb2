import { Effect, type Latch, Result } from "effect"
import { backoff } from "../../../base/backoff.ts"
import type { NetworkMarks } from "../../../flow/lists/network-marks.ts"
import { type Cursor, isAfter, nextOf } from "../../../model/cursor.ts"
import { type NetworkFault, OwnedNetwork } from "../../../flow/ownership/owned-network.ts"
import { untilStored } from "../../../flow/ownership/until-stored.ts"
import { abortable } from "../../../flow/pipeline/answers.ts"
import type { SourceError } from "../../../plugin/contract/error.ts"
import { Plugins } from "../../../plugin/registry.ts"
import type { SourceBatch, SourceOutcome, SourceRun } from "../../../plugin/contract/source.ts"
import { INHERITED } from "../../../storage/operations/lists.ts"
import { Storage } from "../../../storage/storage.ts"
import { makeEndedReader } from "../ended-definitions.ts"
import type { RunningSource } from "../network-condition.ts"
import { SupervisedNetwork } from "../supervised-network.ts"
import { makeHeadFinder } from "./heads.ts"
import { readPast } from "./past.ts"
import { affectedBy, type Entries, readAgain } from "./read-again.ts"
import { Searches } from "./searches.ts"

/** Reads fail while the chain reorganises, so only this many failures in a row are reported. */
const SILENT_FAILURES = 3
const MAX_BACKOFF_MS = 10_000

/** The pause after reading past blocks for values that joined a list with `since`. Values that join during it share the next read. */
const PAST_PAUSE = "1 second"

/**
 * Lowers the marks that lie after the primary at which a run resumes. After a rollback, a payment to an added address
 * may land in a block before the one from which the address counted.
 */
const rollBackMarks = Effect.fnUntraced(function* (marks: NetworkMarks, next: number, which: "own" | "inherited") {
  const { owner, storage } = yield* OwnedNetwork
  const seqs = marks.after(next).filter((seq) => (marks.removesFrom(seq) === INHERITED ? "inherited" : "own") === which)
  const lowered = seqs.map((seq) => ({ seq, addsFrom: next, isComplete: false }))
  if (lowered.length > 0) yield* storage.lowerListMarks(owner, lowered)
  for (const { seq } of lowered) marks.lower(seq, next)
  if (which === "own") for (const mark of marks.past.values()) mark.readFrom = Math.min(mark.readFrom, next)
})

/** Splits the chosen numbers into groups that follow each other in `all`: 1, 2 and 4 of 1 to 4 give `[[1, 2], [4]]`. */
const consecutiveGroups = (all: ReadonlyArray<number>, chosen: ReadonlySet<number>) => {
  const runs: Array<Array<number>> = []
  for (const [i, seq] of all.entries()) {
    if (!chosen.has(seq)) continue
    if (chosen.has(all[i - 1]!)) runs.at(-1)!.push(seq)
    else runs.push([seq])
  }
  return runs
}

/** Which revision of the lists a run has read its batches with. A revision is the number of an entry in their log. */
class Revisions {
  /** The first version of the interests with each revision. */
  #versions = [{ version: 0, revision: 0 }]
  /** The end of the last batch of each revision. What earlier runs have read counts as revision 0. */
  #batches: Array<{ readonly revision: number; upTo: Cursor }>

  constructor(resume: Cursor) {
    this.#batches = [{ revision: 0, upTo: resume }]
  }

  get published(): number {
    return this.#versions.at(-1)!.revision
  }

  /** The revision of the last batch. No later batch has an older one. */
  get emitted(): number {
    return this.#batches.at(-1)!.revision
  }

  publish(version: number, revision: number): void {
    this.#versions.push({ version, revision })
  }

  /** The revision that a version of the interests was published with. */
  of(interests: number): number {
    return this.#versions.findLast(({ version }) => version <= interests)?.revision ?? 0
  }

  onEmitted({ interests, upTo }: SourceBatch): void {
    const last = this.#batches.at(-1)!
    // A batch that only stores records may have a newer version than the ranges that were read ahead.
    if (!isAfter(upTo, last.upTo)) return
    while (this.#versions.length > 1 && this.#versions[1]!.version <= interests) this.#versions.shift()
    const { revision } = this.#versions[0]!
    if (revision === last.revision) last.upTo = upTo
    else this.#batches.push({ revision, upTo })
  }

  /** The last primary that was emitted without the entry `seq`. */
  lastWithout(seq: number): number {
    return this.#batches.findLast(({ revision }) => revision < seq)!.upTo.primary
  }

  /** Forgets the ends of the batches that `lastWithout` does not need for the entries after `seq`. */
  forgetBefore(seq: number): void {
    this.#batches = this.#batches.slice(this.#batches.findLastIndex(({ revision }) => revision <= seq))
  }
}

/**
 * Scans again the primaries that were emitted without a change of a list, and closes the marks of the changes that the
 * source has caught up with.
 */
const readOvertaken = Effect.fnUntraced(function* (
  running: RunningSource,
  marks: NetworkMarks,
  revisions: Revisions,
  searches: Searches,
) {
  const { network, owner, storage } = yield* OwnedNetwork
  const { module } = (yield* SupervisedNetwork).catalog.networks.get(network)!.definition
  running.pipeline.resolveEndedAlerts()
  const open = searches
    .ready(marks.open)
    .map((mark) => ({ mark, to: Math.max(revisions.lastWithout(mark.seq), searches.endOf(mark)) }))
  const closed = new Set(open.map(({ mark }) => mark.seq).filter((seq) => seq <= revisions.emitted))
  const due = open.filter(({ mark, to }) => mark.next <= to)
  if (due.length > 0 && (yield* Plugins).source(module)?.resumable === true) {
    const from = due.reduce((first, { mark }) => Math.min(first, mark.next), Infinity)
    const entries = due.map(({ mark }) => mark)
    yield* readAgain(running, entries, { from, to: due.reduce((last, { to }) => Math.max(last, to), from) })
  }
  for (const { mark, to } of due) mark.next = to + 1
  if (closed.size === 0) return
  for (const seqs of consecutiveGroups([...marks.open.keys()], closed)) {
    yield* storage.closeListMarks(owner, seqs[0]!, seqs.at(-1)!)
    for (const seq of seqs) marks.open.delete(seq)
  }
  const [firstOpen = Infinity] = marks.open.keys()
  revisions.forgetBefore(Math.min([...closed].at(-1)!, firstOpen - 1))
})

/** Runs `work` whenever it is due. Failures of the source are retried without end, and shown at the monitors. */
const whenDue = Effect.fnUntraced(function* <R>(
  what: string,
  due: Latch.Latch,
  pending: ReadonlyMap<number, Entries[number]>,
  work: Effect.Effect<void, SourceError | NetworkFault, R>,
) {
  const { network, catalog } = yield* SupervisedNetwork
  if (pending.size > 0) due.openUnsafe()
  for (let failures = 0; ;) {
    if (failures === 0) yield* due.await
    due.closeUnsafe()
    const failure = yield* work.pipe(
      Effect.as(null),
      Effect.catchTag(["SourceUnavailable", "SourceRefused"], (error) => Effect.succeed(error)),
    )
    if (failure === null) {
      failures = 0
      for (const { active } of catalog.monitorsOf(network)) {
        if (Result.isSuccess(active)) active.success.compiled.lists?.errors.delete(what)
      }
      continue
    }
    const message = `${what} cannot be read again, so matches may be missing: ${failure.reason}; retrying`
    if (++failures === SILENT_FAILURES) yield* Effect.logWarning(message)
    if (failures >= SILENT_FAILURES) {
      for (const { lists } of yield* affectedBy([...pending.values()])) lists.errors.set(what, message)
    }
    yield* Effect.sleep(backoff(200, MAX_BACKOFF_MS, failures))
  }
})

/**
 * Runs a source while it follows the changes of lists, and reads for ended definitions. A change never discards a batch, and
 * delays one only until its head is known, so frequent changes cannot starve the network. What was read without a change is
 * scanned again next to the run.
 */
export const withLists = Effect.fnUntraced(function* <E, R>(
  running: RunningSource,
  run: SourceRun<unknown>,
  use: (run: SourceRun<unknown>) => Effect.Effect<SourceOutcome, E, R>,
) {
  const { network, status } = yield* OwnedNetwork
  const { catalog, interests } = yield* SupervisedNetwork
  const sync = catalog.lists.sync.pipe(untilStored(status), Effect.provideService(Storage, yield* Storage))
  if (catalog.lists.all.size > 0) yield* sync
  const marks = catalog.lists.marksOf(network)
  yield* rollBackMarks(marks, nextOf(run.resume.cursor), "own")
  const revisions = new Revisions(run.resume.cursor)
  const searches = new Searches(catalog, network, marks)
  const heads = yield* makeHeadFinder(running, marks, run.resume.cursor)
  const ended = yield* makeEndedReader(running)

  const current = Effect.sync(() => {
    if (revisions.published !== marks.revision) revisions.publish(interests.raise(), marks.revision)
    return interests.current
  })
  const following = abortable<NetworkFault, SourceOutcome, E, R>((orAbort) =>
    use({
      ...run,
      interests: current,
      polled: (poll) => Effect.andThen(run.polled?.(poll) ?? Effect.void, orAbort(heads.afterPoll)),
      emit: Effect.fnUntraced(function* (batch) {
        // Another process may have removed a value before these events happened.
        if (interests.useLists && batch.events.length > 0) yield* orAbort(sync)
        yield* orAbort(heads.beforeEmit(batch.upTo))
        yield* run.emit(batch)
        ended.onEmitted()
        revisions.onEmitted(batch)
        searches.onEmitted(batch, revisions.of(batch.interests))
        if (marks.open.size > 0) marks.due.open.openUnsafe()
      }),
    }),
  )
  const pastRound = Effect.flatMap(readPast(running, marks, searches), () =>
    searches.ready(marks.past).some(({ isLocated }) => isLocated)
      ? Effect.asVoid(marks.due.past.open)
      : Effect.sleep(PAST_PAUSE),
  )
  const outcome = yield* Effect.raceAllFirst([
    following,
    heads.follow,
    ended.run,
    whenDue(
      "the blocks around a change of a list",
      marks.due.open,
      marks.open,
      readOvertaken(running, marks, revisions, searches),
    ),
    whenDue("the blocks back to a list's 'since'", marks.due.past, marks.past, pastRound),
  ])
  // This precedes the rollback, because the next run cannot tell that there was one.
  if (outcome._tag === "Invalidated") yield* rollBackMarks(marks, nextOf(outcome.from), "inherited")
  return outcome
})
