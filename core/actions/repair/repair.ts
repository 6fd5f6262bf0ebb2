import { Clock, Effect, Iterable, Schedule, Semaphore } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { Action } from "../define/action.ts"
import { ActionNotFound, RepairRefused } from "../error.ts"
import type { StoreFailed } from "../store/error.ts"
import { asStoreFailed } from "../store/failure.ts"
import { makesChangingCalls } from "../subscribers/registry.ts"
import { repairLostWrites } from "./after-restore.ts"
import { dismissLostWrites, findLostWrites } from "./lost-writes-fault.ts"
import { planNamed } from "./named.ts"
import { changeNote, readNotes, REPAIRING } from "./comparison-notes.ts"
import { OpenInquiry, type RepairParts } from "./parts.ts"
import { countUnfinished, type Planned, queueCorrection } from "./queue.ts"
import type { RepairedMatch, RepairOptions, RepairReport } from "./report.ts"
import { noteReversals } from "../store/reversals.ts"

/** The most matches that one repair takes by their ids, or lists in its report. */
const MAX_MATCHES = 1_000

const CORRECTIONS_PER_TRANSACTION = 50

/** How many pages a request for faults compares. The background job takes the rest. */
const PAGES_PER_REQUEST = 20

const WHILE_RUNNING = Schedule.spaced("100 millis").pipe(Schedule.upTo({ duration: "20 seconds" }))

const WARNINGS = {
  otherWrites:
    "The program's other writes since the backup, such as debits, stay lost. Enter them again before you allow withdrawals.",
  pruned:
    "The runtime keeps deliveries only for a time. Run `blockwatcher reconcile` from the time of the backup, to find older losses.",
  parked:
    "What these runs emit is parked as `restored`, because it may have been paid already. Check `blockwatcher actions list --state parked` with your providers, and retry or cancel each delivery.",
}

const problemOf = ({ standing }: Action, { matches = [], byHand, dryRun, ...others }: RepairOptions): string | null => {
  if (standing !== true) return "only an Action.whileStanding records what it has applied; retry its deliveries instead"
  // A misspelt dryRun or byHand would run the action.
  if (
    Object.keys(others).length > 0 ||
    !Array.isArray(matches) ||
    [byHand, dryRun].some((flag) => typeof (flag ?? false) !== "boolean")
  )
    return "its options are matches, which is a list of ids, and the booleans dryRun and byHand"
  if (matches.length > MAX_MATCHES) return `it takes at most ${MAX_MATCHES} matches at a time`
  if (!matches.every((id) => typeof id === "string" && /^\P{C}{1,500}$/u.test(id)))
    return "one of the ids is not that of a match or payment, as reconcile prints them"
  return byHand && matches.length === 0 ? "name the matches that you have corrected by hand" : null
}

/** Makes `Actions.repair`, and watches for lost writes until the scope closes. `wake` makes the runner look for deliveries. */
export const startRepairs = Effect.fnUntraced(function* (
  actions: ReadonlyArray<Action>,
  parts: RepairParts,
  wake: Effect.Effect<void>,
) {
  const { runtime, written, storage } = parts
  const openInquiry = yield* OpenInquiry
  const lock = yield* Semaphore.make(1)
  // One database loses a delivery's success together with its writes. That includes the deliveries of emitted events.
  const onMatches = actions.filter(({ on }) => on.some(({ kind }) => kind === "match"))
  const isCompared = runtime !== written && written.testId === undefined
  const watched = isCompared ? onMatches.map(({ name }) => name) : []
  if (watched.length > 0) {
    yield* Effect.forkScoped(
      backgroundJob("look for lost writes", findLostWrites(watched, parts, Infinity), { before: "1 minute" }),
    )
  }

  const begin = Effect.fnUntraced(function* (
    action: Action,
    { matches: ids = [], dryRun = false, byHand = false }: RepairOptions,
  ) {
    const parksEvents = actions.some(makesChangingCalls) || (yield* storage.hasChangingCalls())
    const counts = { apply: 0, revert: 0, record: 0, none: 0 }
    const matches: Array<RepairedMatch> = []
    const warnings: Array<string> = []
    const carryOut = Effect.fnUntraced(function* (planned: ReadonlyArray<Planned>) {
      for (const { match, step, reason } of planned) {
        counts[step]++
        if (matches.length < MAX_MATCHES) matches.push({ match, step, reason })
      }
      if (dryRun) return
      yield* noteReversals(
        action.name,
        planned.flatMap(({ disproved = [] }) => disproved),
        parts,
      )
      const corrections = planned.flatMap(({ correction }) => correction ?? [])
      for (const some of Iterable.chunksOf(corrections, CORRECTIONS_PER_TRANSACTION)) {
        const now = yield* Clock.currentTimeMillis
        yield* runtime.write("queue corrections", async (session) => {
          for (const one of some)
            await queueCorrection(session, action, { ...one, terms: { ...one.terms, byHand, parksEvents } }, now)
        })
        yield* wake
      }
    })

    if (ids.length > 0)
      yield* carryOut(yield* planNamed(ids, { ...parts, action, byHand, inquiry: yield* openInquiry }))
    else if (watched.includes(action.name)) {
      const { compared = 0, lost, isBeyondRepair } = yield* readNotes(action.name, parts)
      yield* repairLostWrites(action.name, { since: compared, dryRun }, parts, carryOut)
      if (matches.length > 0 || isBeyondRepair) {
        warnings.push(WARNINGS.otherWrites, WARNINGS.pruned)
        if (!dryRun && !isBeyondRepair) yield* changeNote("lost", action.name, lost, REPAIRING, parts)
      }
    }
    if (parksEvents && counts.apply + counts.revert > 0) warnings.push(WARNINGS.parked)
    return { applied: counts.apply, reverted: counts.revert, recorded: counts.record, matches, warnings }
  }, Effect.scoped)

  const repair = Effect.fn("Actions.repair")(function* (
    name: string,
    options: RepairOptions = {},
  ): Effect.fn.Return<RepairReport, ActionNotFound | RepairRefused | StoreFailed> {
    const action = parts.registry.actions.get(name)
    if (action === undefined)
      return yield* new ActionNotFound({ what: "action", name, known: actions.map((one) => one.name) })
    const problem = problemOf(action, options)
    if (problem !== null) return yield* new RepairRefused({ action: name, reasons: [problem] })
    const report = yield* Effect.mapError(lock.withPermit(begin(action, options)), (error) =>
      error instanceof RepairRefused ? error : asStoreFailed(error),
    )
    const unfinished = runtime.read("count corrections", (session) => countUnfinished(session, action.name))
    if (!options.dryRun)
      yield* Effect.repeat(unfinished, { schedule: WHILE_RUNNING, until: ({ untried }) => untried === 0 })
    return { ...report, unfinished: (yield* unfinished).all }
  })

  const dismiss = (name: string) => (watched.includes(name) ? dismissLostWrites(name, parts) : Effect.succeed(false))

  return { repair, dismiss, faults: Effect.mapError(findLostWrites(watched, parts, PAGES_PER_REQUEST), asStoreFailed) }
})
