/*
 * Judges the dead letters of events for which a read, a predicate or a gate had failed. Their blocks are read again for the
 * monitor as it is defined now. A match replaces its dead letters, and those of an event that does not match are removed.
 *
 * Invariants:
 * - The dead letters of an event go in the transaction that stores its reevaluation.
 * - An event that the source does not return keeps its dead letters, also after an edit of the monitor: the node may omit it.
 */
import { Effect, Result } from "effect"
import { OwnedNetwork } from "../../../flow/ownership/owned-network.ts"
import { type ActiveMonitor, interestOf } from "../../../flow/pipeline/interest-versions.ts"
import { matchEvents } from "../../../flow/pipeline/matcher.ts"
import type { Reevaluation } from "../../../flow/pipeline/reevaluation.ts"
import type { Judge, Judgement, Unjudged } from "../../../history/replays/replay-all.ts"
import { compareCursors, isAfter } from "../../../model/cursor.ts"
import type { PrimaryRange } from "../../../model/ranges.ts"
import { SourceUnavailable } from "../../../plugin/contract/error.ts"
import type { Anchor, SourceBatch, SourceEvent } from "../../../plugin/contract/source.ts"
import { Plugins } from "../../../plugin/registry.ts"
import { isUnjudgedReason } from "../../../storage/letter-reason.ts"
import type { Storage } from "../../../storage/storage.ts"
import { catalogMonitors } from "../catalog-monitors.ts"
import type { RunningSource } from "../network-condition.ts"
import { readPastBlocks } from "../past-blocks/read.ts"
import { SupervisedNetwork } from "../supervised-network.ts"

/** The most blocks of one read. */
const STEP = 50

/** The most groups of dead letters that are read, which is more than a monitor's failures make. */
const GROUPS = 1000

const BY_HAND = "check the events yourself, and discard them or send them with --send-unjudged (sendUnjudged)"

/** Splits dead letters into runs of adjacent blocks, so that no other block is read and its functions called. */
const runsOf = (letters: ReadonlyArray<Unjudged>): ReadonlyArray<ReadonlyArray<Unjudged>> => {
  const runs: Array<Array<Unjudged>> = []
  for (const letter of letters.toSorted((a, b) => compareCursors(a.cursor, b.cursor))) {
    const run = runs.at(-1)
    const { primary } = letter.cursor
    if (run && primary <= run.at(-1)!.cursor.primary + 1 && primary < run[0]!.cursor.primary + STEP) run.push(letter)
    else runs.push([letter])
  }
  return runs
}

/** The events that the monitor selects in some blocks, by their match ids. */
const readEvents = Effect.fnUntraced(function* (running: RunningSource, active: ActiveMonitor, range: PrimaryRange) {
  const { compiled } = active
  const interests = { version: running.interests().version, interests: [interestOf(active)] }
  const found = new Map<string, { readonly event: SourceEvent; readonly isRuledOut: boolean }>()
  const anchors: Array<Anchor> = []
  const take = Effect.fnUntraced(function* ({ events, ruledOut = [], resume, pending, skipped }: SourceBatch) {
    const reason = pending?.get(compiled.id) ?? skipped?.[0]?.reason
    if (reason !== undefined) return yield* new SourceUnavailable({ reason })
    anchors.push(...resume)
    for (const [i, event] of [...events, ...ruledOut].entries()) {
      const id = Result.try(() => compiled.matchId(event.cursor, event.index, event.fields()))
      if (Result.isSuccess(id)) found.set(id.success, { event, isRuledOut: i >= events.length })
    }
  })
  yield* readPastBlocks(running, range, interests, take)
  return { found, anchors }
})

/** Judges dead letters of one monitor in adjacent blocks, and adds each outcome to `outcomes`. */
const judgeRun = Effect.fnUntraced(function* (letters: ReadonlyArray<Unjudged>, outcomes: Map<string, Judgement>) {
  const { network, catalog, condition } = yield* SupervisedNetwork
  const { monitor, cursor: first } = letters[0]!
  const entry = catalog.sinksOf(network, monitor) === null ? undefined : catalog.monitors.get(monitor)
  const running = condition.source
  const { module } = catalog.networks.get(network)!.definition
  if ((yield* Plugins).source(module)?.resumable !== true) return `${module} cannot read them again; ${BY_HAND}`
  if (entry === undefined || Result.isFailure(entry.active))
    return `it does not run on network "${network}"; enable or correct it, or ${BY_HAND}`
  const stopped = `network "${network}" is not reading; replay them when it runs, or ${BY_HAND}`
  if (running === null) return stopped
  const { compiled } = entry.active.success
  const { effectiveFrom } = entry
  const isCritical = () => entry.stored.definition.severity === "critical"
  const read = readEvents(running, entry.active.success, { from: first.primary, to: letters.at(-1)!.cursor.primary })
  const reading = yield* Effect.raceFirst(read, Effect.as(running.ended, null))
  if (reading === null) return stopped
  const { found, anchors } = reading

  for (const letter of letters) {
    const { matchId: id, cursor } = letter
    if (outcomes.has(id)) continue
    const isEdited = effectiveFrom === null || !isAfter(cursor, effectiveFrom)
    const { event, isRuledOut = true } = found.get(id) ?? {}
    const report = matchEvents(
      network,
      new Map([[monitor, compiled]]),
      () => [],
      isRuledOut ? [] : [event!],
      null,
      isCritical,
    )
    if (report.undecodable.length > 0 || event === undefined) {
      const left = `an event of monitor "${monitor}" is not found again, because the node omits it or an edit leaves it out; replay it later, or discard it and run a backfill`
      outcomes.set(id, { left })
      continue
    }
    const [match = null] = report.matches
    const [observation] = report.observations
    const reevaluation: Reevaluation = { id, cursor, match, observation, monitor: compiled, isEdited, anchors }
    if ((yield* running.pipeline.judge(reevaluation)) === null) return stopped
    const isHit = match !== null || observation?.signal === "fire"
    outcomes.set(id, match?.failure !== undefined ? "failed" : isHit ? "matched" : "unmatched")
  }
  return null
})

/** Ends a monitor's error about events that it has failed on, once none of their dead letters is left. */
const endError = Effect.fnUntraced(function* (monitor: string) {
  const supervised = yield* SupervisedNetwork
  const { network } = supervised
  const groups = yield* (yield* OwnedNetwork).storage.letterGroups({ network, monitor, ended: false }, GROUPS)
  if (groups.some(({ summary }) => isUnjudgedReason(summary))) return
  catalogMonitors(supervised).onPredicateFailure(monitor, null)
})

const judgeMonitor = Effect.fnUntraced(function* (
  monitor: string,
  letters: ReadonlyArray<Unjudged>,
  outcomes: Map<string, Judgement>,
) {
  for (const run of runsOf(letters)) {
    const obstacle = yield* Effect.catchTag(judgeRun(run, outcomes), ["SourceUnavailable", "SourceRefused"], (error) =>
      Effect.succeed(`${error.reason}; replay them later, or ${BY_HAND}`),
    )
    if (obstacle === null) continue
    const left = `the events of monitor "${monitor}" cannot be judged: ${obstacle}`
    for (const { matchId } of letters) if (!outcomes.has(matchId)) outcomes.set(matchId, { left })
    return
  }
  if (letters.every(({ matchId }) => outcomes.get(matchId) !== "failed")) yield* endError(monitor)
})

export const makeJudge = Effect.map(
  Effect.context<SupervisedNetwork | OwnedNetwork | Storage | Plugins>(),
  (services): Judge =>
    Effect.fnUntraced(function* (letters) {
      const outcomes = new Map<string, Judgement>()
      for (const [monitor, own] of Map.groupBy(letters, (letter) => letter.monitor)) {
        yield* Effect.provideContext(judgeMonitor(monitor, own, outcomes), services)
      }
      return outcomes
    }),
)
