/*
 * A source tells equal payments apart by their order. If a node omits the first of two, the second is stored with the
 * first one's id. A later read finds both, and its new match would repeat that id, so that two payments counted as one.
 */
import type { JsonObject } from "../../model/fields.ts"
import { encodePayload, type Match, paymentIdOf } from "../../model/sink-event.ts"

const withTextAt = (record: JsonObject, [name, ...rest]: ReadonlyArray<string>, text: string): JsonObject => ({
  ...record,
  [name!]: rest.length === 0 ? text : withTextAt(record[name!] as JsonObject, rest, text),
})

/**
 * Returns new payloads for those of a monitor's matches that must exchange their payment ids after a second read. A
 * stored match keeps its id, and the new match that was read with that id gets the one that has become free.
 *
 * @param path the selector's `paymentId`
 * @param storedOf the payload with which a match's event is stored already, if it is
 */
export const exchangePaymentIds = <Found extends { readonly payload: string }>(
  path: string | undefined,
  found: ReadonlyArray<Found>,
  storedOf: (match: Found) => string | undefined,
): ReadonlyMap<Found, string> => {
  const payloads = new Map<Found, string>()
  if (path === undefined) return payloads
  const assign = (match: Found, id: string) => {
    const read = JSON.parse(match.payload) as Match
    payloads.set(match, encodePayload({ ...read, payment_id: id, event: withTextAt(read.event, path.split("."), id) }))
  }
  /** For the id that a stored match keeps, the id with which it was read now. */
  const freed = new Map<string | undefined, string>()
  for (const match of found) {
    const kept = paymentIdOf(storedOf(match) ?? "")
    const read = paymentIdOf(match.payload)
    if (kept === undefined || read === undefined || kept === read) continue
    freed.set(kept, read)
    assign(match, kept)
  }
  for (const match of found.filter((one) => freed.size > 0 && storedOf(one) === undefined)) {
    let id = freed.get(paymentIdOf(match.payload))
    // Of three equal payments, the third may have kept the id that the second has freed.
    for (let steps = freed.size; steps > 0 && freed.has(id); steps--) id = freed.get(id)
    if (id !== undefined) assign(match, id)
  }
  return payloads
}
