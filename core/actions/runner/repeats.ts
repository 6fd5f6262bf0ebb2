/*
 * Keeps a payout from being made again when the run that led to it is repeated. We cannot know whether the first one was
 * made, cancelled or undone, so a delivery that may be a repeat is parked once, and an operator's retry runs it.
 *
 * | what has happened | what is parked | code |
 * | --- | --- | --- |
 * | a payment has returned after a reorg or rewind | its calls, and what it emits without a key | `returned` |
 * | a repair has run `apply` or `revert` | what that emits | `restored` |
 * | a restore has started a generation | the calls of earlier events, and of all that follows from them | `restored` |
 * | that restore has not taken the program's tables back | every earlier event | `records_lost` |
 * | an operator has retried such an event | what that emits | `restored` |
 *
 * A run passes its doubt on in the column `doubt` of the events that it emits. It also gives those without a key an
 * `origin`, which is the same in each repeat of the run. Idempotency keys derive from that, so the provider knows them.
 *
 * For example, `apply` credits a deposit of 100 and emits a refund, which the bank pays under the key K. A rewind reverts
 * the deposit, and `apply` emits the refund again. Its delivery is parked as `returned`, with K in its reason. The operator
 * finds K at the bank, and cancels it. A retry would pay under a new key, which is right if `revert` took the refund back.
 */
import { Effect } from "effect"
import { restoredAt } from "../../storage/generation.ts"
import type { Action } from "../define/action.ts"
import { callKey, originOf } from "../model/keys.ts"
import type { StoreFailed } from "../store/error.ts"
import { RUNTIME } from "../store/name.ts"
import type { Doubts, NewEvent } from "../store/outbox.ts"
import { makesChangingCalls } from "../subscribers/registry.ts"
import { callSeedOf, firstSeedOf, keyAfter } from "./call-rules.ts"
import { unwrap } from "./correction.ts"
import { type Batch, type Job, shownId } from "./job.ts"
import type { JobResult } from "./result.ts"
import type { Running } from "./running.ts"

/** What the origins of a run's events derive from. A batch has no seed, because nothing tells which delivery caused an event. */
const originSeedOf = (batch: Batch): string | undefined => {
  if (batch.length > 1) return undefined
  const [job] = batch
  return job.returnOf === undefined ? callSeedOf(job) : firstSeedOf(job)
}

/** Marks the events of a run with its doubts, and gives an origin to those without a key. */
export const markEmitted = (batch: Batch, type: string, events: ReadonlyArray<NewEvent>): ReadonlyArray<NewEvent> => {
  if (events.length === 0) return events
  const [job] = batch
  const seed = originSeedOf(batch)
  const counts = new Map<string, number>()
  return events.map((event) => {
    if (event.isKeyed) return { ...event, doubt: job.doubts?.keyed }
    const place = counts.get(event.type) ?? 0
    counts.set(event.type, place + 1)
    return { ...event, doubt: job.doubts?.unkeyed, origin: seed && originOf(seed, type, event.type, place) }
  })
}

/**
 * Whether a delivery's event is from before the restore that has started a generation. This holds for an event store of
 * the program too, because nothing tells whether that has gone back with the runtime's database.
 */
const isFromBefore = ({ claimed }: Job, generation: number): boolean =>
  generation > 0 && claimed.occurredAt <= restoredAt(generation)

const mayBeRestored = (job: Job, generation: number): boolean =>
  job.claimed.doubt === "restored" || isFromBefore(job, generation)

/**
 * Whether the program's tables may have a delivery's writes, although no record says so. An event store of the program
 * has its records in the program's database, where a restore leaves them alone.
 */
const mayHaveLostRecord = (job: Job, { written, recordsLostIn }: Running): boolean =>
  written.name === RUNTIME && isFromBefore(job, recordsLostIn)

/** Adds to a delivery what its run may repeat. `type` is that of the event which the action gets. */
export const withDoubts = (job: Job, action: Action, type: string, generation: number, running: Running): Job => {
  const { claimed } = job
  // A rewind cannot retract a match that is pruned, but gives it a later life. Only a ledger still knows that it has it.
  const isReadAgain = !action.standing && (claimed.life ?? 0) > generation + 1
  const ofMatch = job.returnOf ?? (isReadAgain ? claimed.matchId! : undefined)
  const returnOf = type === "match" ? ofMatch : undefined
  // In both cases the tables may have what followed from an earlier run, so even an action that only writes must wait.
  const isRepair = unwrap(claimed).parksEvents || mayHaveLostRecord(job, running)
  const keyed = isRepair ? "repaired" : mayBeRestored(job, generation) ? "restored" : undefined
  if (ofMatch === undefined && keyed === undefined) return job
  const doubts: Doubts = { keyed, unkeyed: returnOf === undefined ? keyed : "returned" }
  return { ...job, returnOf, doubts }
}

/** How many keys fit into a reason. */
const MAX_KEYS = 3

/** Says how to find an earlier call at the provider. Each call has its own key, and the order of the calls is not known. */
const askProvider = (job: Job, action: Action): string => {
  if (!makesChangingCalls(action)) return "If it leads to a payout, ask the provider for that by its payload."
  const operations = Object.values(action.calls)
  const seed = firstSeedOf(job)
  const changing = operations.filter(({ repeat }) => repeat !== "safe")
  const keys = operations.flatMap((_, place) => {
    const recorded = job.calls.find((call) => call.place === place)
    const firstKey = callKey(recorded === undefined ? seed : job.run.key, place)
    return changing.map((operation) => keyAfter(recorded, operation, firstKey))
  })
  const shown = [...new Set(keys)].slice(0, MAX_KEYS).join(" or ")
  return `Ask the provider for the key ${shown}. If it has none, search by the payload, because the key can have changed.`
}

type RepeatCode = Extract<JobResult, { kind: "repeat" }>["code"]

const reasonOf = (code: RepeatCode, job: Job, action: Action): string => {
  const { claimed } = job
  const id = shownId(job.store.name, claimed.pk)
  const [retry, cancel] = ["retry", "cancel"].map((command) => `\`blockwatcher actions ${command} ${id}\``)
  const many = `To retry or cancel all of them, replace the id with \`--action ${claimed.action} --state parked --code ${code} --first 10000\``
  // A repair can apply a payment that has returned, and a payment can return after a restore. So both codes ask the same.
  const question =
    `${askProvider(job, action)} Also look in your tables, and at the earlier deliveries in \`blockwatcher actions list --json\`. ` +
    `If its work has not been done and no earlier delivery can still do it, or if revert has undone it, run ${retry}. ` +
    `Otherwise, even after a refund, run ${cancel}, and enter in your tables any payout that no delivery will book.`
  switch (code) {
    case "returned":
      return `its payment has returned after a reorg or rewind, and a retry runs it as a new event. ${question} ${many}`
    case "restored":
      return (
        "it may have run before a restore or repair. If it pays out and your own tables were restored too, always cancel it, " +
        `because they may lack its refund and later withdrawals. In any other case, decide as follows. ${question} ${many}`
      )
    case "records_lost": {
      const skip = action.standing
        ? `\`blockwatcher actions repair ${action.name} ${claimed.matchId} --by-hand\``
        : cancel
      const ifOvertaken = action.standing
        ? "If it stays parked after the repair, a reorg or rewind has overtaken it. Then see that your tables have the payment " +
          `once if it is on the chain, and otherwise not at all, and run ${cancel}. `
        : ""
      const ifDone =
        action.standing && claimed.kind === "retracted"
          ? "This delivery is a retraction. If your tables have already reversed the payment"
          : `If it was ${makesChangingCalls(action) ? "booked, paid or refunded" : "booked"}`
      return (
        "a restore has lost the records of runs, and your tables may still have what this delivery writes. " +
        "Look in them for the payment or request in its payload, which `blockwatcher actions list --state parked` shows. " +
        (makesChangingCalls(action) ? `${askProvider(job, action)} ` : "") +
        `${ifDone}, run ${skip}, and finish yourself what it has left open, such as a payout. ` +
        `Otherwise, or if the action skips what it has already written, run ${retry}. ${ifOvertaken}${many}`
      )
    }
  }
}

/** The result of a delivery that may repeat an earlier run, unless it was parked for that in this generation. */
export const checkRepeat = Effect.fnUntraced(function* (
  job: Job,
  action: Action,
  generation: number,
  running: Running,
): Effect.fn.Return<JobResult | undefined, StoreFailed> {
  const { registry, hasChangingCalls } = running
  const { doubt, doubtedIn } = job.claimed
  if (doubtedIn === generation) return undefined
  const parked = (code: RepeatCode): JobResult => ({
    kind: "repeat",
    code,
    reason: reasonOf(code, job, action),
    generation,
  })
  if (mayHaveLostRecord(job, running)) return parked("records_lost")
  if (doubtedIn === null) {
    if (doubt === "repaired") return parked("restored")
    // A call that 0.12.0 has begun must be finished under its key.
    if (job.returnOf !== undefined && job.calls.length === 0 && makesChangingCalls(action)) return parked("returned")
    // The actions of all processes count, because this one may debit a payout and emit it for another.
    if (doubt === "returned" && (registry.declared.some(makesChangingCalls) || (yield* hasChangingCalls)))
      return parked("returned")
  }
  return mayBeRestored(job, generation) && makesChangingCalls(action) ? parked("restored") : undefined
})
