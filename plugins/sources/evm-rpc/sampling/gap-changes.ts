/**
 * Keeps a change of control within a gap from being reported twice.
 *
 * The presets watch such a change with two monitors: `X` for its event, and `X-silently` for its value. After a gap, the
 * second reports the change at once, because the gap's logs may never be read. If a recheck then finds the event, `X`
 * would page for the same change. So the reported changes are stored, and rechecks withhold their events from `X`.
 *
 * An event that tells more is still reported. If the owner went from A to B and then to C, the sample reports C, and `X`
 * reports B. Other monitors of the same events get them all.
 */
import { Effect, Result } from "effect"
import type { Answers, Fields, RecheckedPiece, SourceEvent, StoredAnswer } from "../../../../core/plugin/index.ts"
import type { LogList } from "../selectors/other-logs.ts"
import { ANSWERS, type GapChange } from "../stored.ts"
import { leavesOf } from "../wire/leaves.ts"
import { type Step, valueIn } from "./step.ts"

/**
 * The part of a monitor's id that marks it as the one that reads the values. The presets add it to the other's id. Nothing
 * else links the two in the monitors that releases up to 0.6.0 have stored, or written into users' files. So if a user
 * renames either, both report a change within a gap.
 */
export const SILENTLY = "silently"

const keyOf = (monitorOfEvents: string): string => ANSWERS.gapChanges.key({ monitorOfEvents })

const textsOf = (value: unknown): ReadonlyArray<string> => leavesOf(value).map((leaf) => `${leaf}`.toLowerCase())

/**
 * Returns the record of the changes that a monitor's sample reports across a gap, or none if the monitor has no partner.
 *
 * @param changes at least one, each with the events that would have announced it
 * @param keptUntil the block up to which the gap is remembered
 */
export const encodeGapChanges = (
  monitor: string,
  changes: ReadonlyArray<{ readonly step: Step; readonly list: LogList }>,
  keptUntil: number,
): ReadonlyArray<StoredAnswer> => {
  const partner = monitor.replace(`-${SILENTLY}`, "")
  if (partner === monitor) return []
  const stored = changes.map(({ step: { before, after, read, request }, list }): GapChange => {
    const [from, to] = [before, after].map((reading) => valueIn(reading, read, request))
    return {
      after: before.block.number,
      address: request.address.toLowerCase(),
      events: list.events.map(({ name }) => name),
      isList: Array.isArray(to),
      from: textsOf(from),
      to: textsOf(to),
    }
  })
  const { number: primary, hash } = changes[0]!.step.after.block
  return [{ key: keyOf(partner), primary, hash, keptUntil, value: ANSWERS.gapChanges.encode(stored) }]
}

/** Whether a log says nothing beyond a change that was reported. */
const repeats = ({ name, address, args }: Fields, change: GapChange): boolean => {
  const { events, isList, from, to } = change
  if (`${address}`.toLowerCase() !== change.address || !events.includes(`${name}`)) return false
  // A pause logs no value. Its end is never withheld, because it resolves an alert.
  if (/^(Unp|P)aused?$/.test(`${name}`)) return `${name}`.startsWith("P") && from[0] === "0" && to[0] !== "null"
  const logged = textsOf(args)
  if (isList) return logged.some((one) => from.includes(one) !== to.includes(one))
  // Events name the new value last, or else the old one. In `OwnershipTransferred(C, B)`, the reported C is the old owner.
  return logged.includes(to[0]!) && [...from, ...to].includes(logged.at(-1)!)
}

/** Whether an event repeats one of the changes in a stored record. */
const isRepeated = (event: SourceEvent, { primary, value }: StoredAnswer) => {
  const block = event.cursor.primary
  const changes = ANSWERS.gapChanges.decode(value).filter(({ after }) => after < block && block <= primary)
  // The runtime reports an event that does not decode.
  return changes.some((change) => Result.getOrNull(Result.try(() => repeats(event.fields(), change))) === true)
}

/** Returns a piece of a recheck in which no monitor gets the event of a change that its partner has reported. */
export const withoutRepeatedChanges = Effect.fnUntraced(function* (answers: Answers, piece: RecheckedPiece) {
  const { batch } = piece
  if (batch === null || batch.events.length === 0) return piece
  const keys = new Set(batch.events.flatMap(({ interests }) => interests.map(keyOf)))
  const rows = yield* answers.get([...keys], batch.events[0]!.cursor.primary, Number.MAX_SAFE_INTEGER)
  if (rows.length === 0) return piece
  const events = batch.events.map((event): SourceEvent => ({
    cursor: event.cursor,
    index: event.index,
    time: event.time,
    interests: event.interests.filter((id) => !rows.some((row) => row.key === keyOf(id) && isRepeated(event, row))),
    fields: () => event.fields(),
  }))
  return { ...piece, batch: { ...batch, events } }
})
