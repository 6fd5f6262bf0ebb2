import { Effect } from "effect"
import type { Match } from "../../model/sink-event.ts"
import type { MessageOptions } from "../message/messages.ts"
import type { OwnedNetwork } from "../ownership/owned-network.ts"
import { type DeliveryError, Transient } from "../../plugin/contract/error.ts"
import { awaitable } from "../../plugin/guard/awaitable.ts"
import type { DeliveryItem, Receipts } from "../../plugin/contract/sink.ts"
import type { Envelope, Row } from "./envelope.ts"

/** About how many rows are read at once, which keeps it to a few ms. */
const PAGE = 500

/**
 * Whether the stored matches of an envelope must still be read. A retraction lacks its match, and a stored digest does
 * not say whether a gate made it.
 */
export const lacksOriginals = ({ rows, originals }: Envelope): boolean =>
  originals === undefined && (rows[0]!.kind === "retracted" || (rows.length > 1 && rows[0]!.digest != null))

/** Reads the originals of the envelope at `start`, and of some later ones, which the sink will probably ask for next. */
export const readOriginals = Effect.fnUntraced(
  function* ({ storage }: OwnedNetwork["Service"], envelopes: ReadonlyArray<Envelope>, start: number) {
    const lacking: Array<Envelope> = []
    const seqs: Array<number> = []
    for (let i = start; i < envelopes.length && seqs.length < PAGE; i++) {
      if (!lacksOriginals(envelopes[i]!)) continue
      lacking.push(envelopes[i]!)
      for (const { seq } of envelopes[i]!.rows) seqs.push(seq)
    }
    const found = new Map((yield* storage.originals(seqs)).map((original) => [original.seq, original]))
    for (const envelope of lacking) envelope.originals = envelope.rows.flatMap(({ seq }) => found.get(seq) ?? [])
  },
  Effect.mapError(({ message }) => new Transient({ reason: `its match could not be read: ${message}` })),
)

const storedAs = ({ pk, revision, life }: Row): MessageOptions =>
  pk === undefined || revision === undefined ? { life } : { provenance: { pk, revision } }

/** Renders an envelope that has its originals. */
export const renderItems = Effect.fnUntraced(function* (
  { messages }: OwnedNetwork["Service"],
  { event, rows, originals = [], reopens, hasEnded }: Envelope,
  receiptsOf: (rows: ReadonlyArray<Row>) => Receipts,
): Effect.fn.Return<ReadonlyArray<DeliveryItem>, DeliveryError> {
  const itemOf = Effect.fnUntraced(function* (matches: ReadonlyArray<Match>, rows: ReadonlyArray<Row>) {
    const { id, alert } = matches.at(-1)!
    const receipts = receiptsOf(rows)
    const retracted = event.type === "retracted"
    const message = yield* messages.of(matches, { retracted, ...storedAs(rows.at(-1)!) })
    const reopening = reopens === undefined ? undefined : yield* messages.of([reopens])
    // A sink that closes the incident of a retracted key must leave the alert open.
    const key = alert === undefined || (retracted && alert.reminder !== undefined) ? id : alert.id
    const item = { key, matches, message, ...(hasEnded && { hasEnded }) }
    return Object.assign(receipts, item, reopening && { reopens: reopening })
  })

  if (event.type === "match") {
    const { type: _, ...match } = event
    return [yield* itemOf([match], rows)]
  }
  if (event.type === "retracted") {
    const payload = originals[0]?.payload
    if (payload === undefined) return yield* new Transient({ reason: "its match is no longer stored" })
    return [yield* itemOf([JSON.parse(payload) as Match], rows)]
  }
  const emission = originals[0]?.emission ?? null
  const isOfGate = emission !== null && originals.every((original) => original.emission === emission)
  if (isOfGate) {
    const members = awaitable(
      Effect.forEach(event.matches, (match, i) => messages.of([match], storedAs(rows[i]!))),
      yield* Effect.context<never>(),
    )
    return [Object.assign(yield* itemOf(event.matches, rows), { members })]
  }
  return yield* Effect.forEach(event.matches, (match, i) => itemOf([match], [rows[i]!]))
})
