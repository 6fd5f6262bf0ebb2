import { tmpdir } from "node:os"
import { dirname } from "node:path"
import { counted, formatTime } from "../../../../core/base/for-server.ts"
import { type Hold, nextOf, silenceEnd } from "../../../../core/model/for-server.ts"
import { rewindCommand } from "../../../../core/runtime/network/for-server.ts"
import type { Restored, RestoredNetwork } from "../../../../core/storage/for-server.ts"
import { PROGRAM } from "../../terminal/hints.ts"
import { selectedBy } from "../silence/scope.ts"
import { describeSteps } from "./steps.ts"

const describeNetwork = ({ id, cursor, isLost }: RestoredNetwork, { takenOver }: Restored): string => {
  if (isLost) {
    return cursor === null
      ? 'had not started in the backup. Receivers may already have its matches, including some that a reorg has removed. If its start is "latest", set a block.'
      : `reads again from block ${nextOf(cursor)}. Receivers may already have matches from block ${nextOf(cursor)} on, including some that a reorg has removed.`
  }
  if (takenOver === null) return cursor === null ? "has not started." : `continues at block ${nextOf(cursor)}.`
  const continues = "continues where the replaced database stopped."
  if (cursor === null || !takenOver.changed.includes(id)) return continues
  return (
    `${continues} Its monitors were changed after the backup. To deliver what they missed, start the server and run: ` +
    `${PROGRAM} recheck --network ${id} --from ${nextOf(cursor)}`
  )
}

const CONSEQUENCES = [
  ["revived", "Resources that the replaced database did not have are back"],
  ["reverted", "Resources that were changed are again as they were in the backup"],
  [
    "revertedWaits",
    "Warning: the confirmations of these are again as in the backup, also for waiting matches and for later resources that are kept",
  ],
  ["dropped", "Warning: resources that are not in the backup are gone"],
  ["interrupted", "Warning: the backfills or rechecks of these have ended unfinished"],
  ["unpaused", "No longer paused"],
  ["paused", "Paused until you resume them"],
  ["disabled", "These monitors are disabled, and match nothing until you enable them"],
] as const

function* describeConsequences(restored: Restored): Iterable<string> {
  for (const [kind, text] of CONSEQUENCES) if (restored[kind].length > 0) yield `${text}: ${restored[kind].join(", ")}.`
  for (const silence of restored.silences) {
    const { id, match, sinks, from } = silence
    const destinations = sinks?.join(", ") ?? "all destinations"
    const start = from === undefined ? "" : `, starting at ${formatTime(Date.parse(from))},`
    yield `Warning: silence ${id} keeps the matches of ${selectedBy(match)} from ${destinations}${start} until ${formatTime(silenceEnd(silence))}.`
  }
  if (restored.silences.length > 0) yield `  To end a silence, start the server and run: ${PROGRAM} silence --end ID`
}

function* describePaymentWebhooks({
  webhooksWithoutResets,
  cancelledReplays,
  isNewGeneration,
}: Restored): Iterable<string> {
  if (webhooksWithoutResets.length > 0) {
    yield `Warning: these signed webhooks get payments and have no \`resets\`: ${webhooksWithoutResets.join(", ")}.`
    yield isNewGeneration
      ? "  A payment that a reorg has dropped since the backup can stay credited there. Before you start the server, set resets: true in the seed"
      : "  This restore needs no reset. After one that does, a payment that a reorg has dropped can stay credited there. Set resets: true in the seed"
    yield `  of each sink whose receiver handles resets, as \`receive\` does. Give the others resets: false, and check them with ${PROGRAM} reconcile.`
  }
  if (cancelledReplays > 0) {
    yield `Warning: ${counted(cancelledReplays, "dead letter of a payment is", "dead letters of payments are")} no longer replayed automatically, because you may have settled some by hand.`
    yield `  Start the server, discard those, and send the others as ${PROGRAM} status advises.`
  }
}

const REWIND_REPEATS =
  "  A rewind also repeats what receivers and actions did for all later matches. Try it with --dry-run first."

export const describeTime = (time: string): string =>
  `The backup's time is ${time}. Later changes may be missing from it.`

function* describeLostChanges({ time, forgotten, uses, hold }: Restored): Iterable<string> {
  yield "  Resources, lists and the audit log are back to their state in the backup, so repeat any later changes."
  // Networks that are on hold read nothing until the addresses are back.
  if (uses.lists && !hold?.networks.length) {
    // A block's timestamp can be earlier than the server's clock.
    const since =
      time === null ? "an earlier time as `since`" : `\`since: "${new Date(Date.parse(time) - 60_000).toISOString()}"\``
    yield `  Addresses that were added later are no longer watched. Add them with changeList, and pass ${since} to find their past payments.`
  }
  yield "  If you rewound a network after the backup, repeat that rewind, or receivers may lack the matches that it retracted."
  if (forgotten.length === 0) yield REWIND_REPEATS
  yield '  Networks that were created after the backup start anew, so replace their start "latest" with a block before you start the server.'
  yield "  They get no reset. Check all their matches at each receiver, for example with reconcile."
}

function* describeActions({ takenOver, losesRecords, hold }: Restored): Iterable<string> {
  yield '  Deliveries to actions that could repeat a provider call, such as a payout, are parked with the code "restored" until you retry or cancel them.'
  if (takenOver === null)
    yield "  Events that your program emitted after the backup are gone, unless they are in an event store of its own."
  // The steps of a hold say this too. Without one, the program may still pay in a way that the backup does not show.
  if (takenOver === null && hold === null)
    yield "  If it pays out, pause new withdrawals before you start it, until its tables agree with your provider's payouts."
  if (losesRecords)
    yield '  Your tables may have later credits. So without an event store of your own, all earlier deliveries to actions are parked with the code "records_lost".'
}

function* describeNewGeneration(restored: Restored): Iterable<string> {
  const { takenOver, uses } = restored
  yield "The backup does not know what was delivered after it was made, so the database starts a new generation:"
  yield "  Later matches that are still canonical are delivered again, with the same match id and a new delivery id."
  yield '  Later matches that a reorg has removed are not retracted. Sinks with "resets": true get a reset, which undoes them. In other ledgers, reconcile finds them.'
  if (takenOver === null) yield* describeLostChanges(restored)
  if (uses.alerts) {
    yield "  Alerts that fired after the backup may never be resolved. Before you start the server, close all open alerts at each receiver"
    yield `  that gets no reset${takenOver === null ? "" : ", for the networks that read again"}. The server then sends again every alert that is firing.`
  }
  yield "  Feed subscribers get the error STALE_POSITION when they resume. Those that use `follow` get a reset instead, and continue."
  if (uses.actions) yield* describeActions(restored)
}

function* describeHold({ payouts, networks, text, steps }: Hold): Iterable<string> {
  yield ""
  yield `At the next start, ${text}.`
  if (payouts && networks.length === 0) yield "A program that has neither a ledger nor events with a key is not held."
  yield `Start the server or your program, where ${PROGRAM} status shows the steps that are left.`
  yield* describeSteps(steps)
}

/** What an operator must know after a restore, as lines. */
export function* describeRestore(restored: Restored): Iterable<string> {
  const { time, networks, isNewGeneration, takenOver, keptAs, leftOut, forgotten, isUnsafeMove } = restored
  // A backup of an old copy is younger than its data, and then only the hold has the time that matters.
  if (time !== null && (restored.hold?.missingSince ?? Infinity) >= Date.parse(time)) yield describeTime(time)
  if (keptAs !== null) {
    const caveat = dirname(keptAs) === tmpdir() ? " That folder is temporary, so move the file if you need it." : ""
    yield `The replaced database is kept as ${keptAs}.${caveat}`
  }
  for (const network of networks) {
    const { id, cursor, isLost } = network
    yield `Network ${id} ${describeNetwork(network, restored)}`
    if (isLost)
      yield `  When the server has caught up, check each ledger with this command, adding --action or --sink, and --rows with an export of its table: ${PROGRAM} reconcile --network ${id} --from ${cursor === null ? "BLOCK" : nextOf(cursor)}`
  }
  if (takenOver !== null && takenOver.added.length > 0) {
    yield `Resources that were created after the backup are kept: ${takenOver.added.join(", ")}.`
  }
  if (takenOver !== null && takenOver.resumed.length > 0) {
    yield `Alerts that a change after the backup resolved fire again, with new ids. Monitors: ${takenOver.resumed.join(", ")}.`
  }
  if (leftOut.length > 0) yield `Tables of other programs were not restored: ${leftOut.join(", ")}.`
  yield* describeConsequences(restored)
  yield* describePaymentWebhooks(restored)
  for (const { network, after, start } of forgotten) {
    yield `Warning: since the backup, a rewind, reorg or reset has made receivers undo the matches of ${network} from block ${nextOf(after)} on.`
    yield `  To deliver them again, start the server and run: ${rewindCommand(network, after, start)}`
  }
  if (forgotten.length > 0) yield REWIND_REPEATS
  if (isUnsafeMove) {
    yield "Warning: when this backup was made, the server was running or had not stopped cleanly. If it was running, ids would repeat:"
    yield "  before you start, move a new backup of the stopped server, or restore this one with --new-generation."
  }
  if (isNewGeneration) yield* describeNewGeneration(restored)
  if (restored.hold !== null) yield* describeHold(restored.hold)
}
