/* What the sources of chains share for `checkPayment`. */
import { Effect, Predicate, Schema, Stream } from "effect"
import { type PaymentClaim, type Source, SourceUnavailable } from "../../core/plugin/index.ts"

/** Reads the fields by which a claim's payment is found. It fails for an event that lacks them, and so is no payment. */
export const readClaim = <A>({ event }: PaymentClaim, fields: Schema.Decoder<A>): Effect.Effect<A, SourceUnavailable> =>
  Effect.mapError(
    Schema.decodeUnknownEffect(fields)(event),
    () => new SourceUnavailable({ reason: "its event is no payment that the source can look up" }),
  )

const fieldOf = (record: unknown, name: string): unknown => (Predicate.hasProperty(record, name) ? record[name] : null)

/**
 * Reads a claim's block with a selector of its own, and tells whether that finds the payment. It fails if the payment may
 * be in a part that the scan has skipped.
 *
 * @param keys the fields in which two equal payments of a transaction agree, for a claim without a payment's id
 */
export const scanShows = Effect.fnUntraced(function* <Selector>(
  scan: Source<Selector>["scan"],
  selector: Selector,
  { block, event, paymentId, equalBefore }: PaymentClaim,
  keys: ReadonlyArray<string>,
) {
  const interests = { version: 0, interests: [{ id: "payment", selector }] }
  const batches = yield* Stream.runCollect(scan({ from: block.primary, to: block.primary, interests }))
  if (!batches.some(({ resume }) => resume.some(({ hash }) => hash === block.hash)))
    return yield* new SourceUnavailable({ reason: `the node has another block ${block.primary}` })
  const contentOf = (fields: unknown) =>
    [fieldOf(fieldOf(fields, "transaction"), "hash"), ...keys.map((key) => fieldOf(fields, key))].join()
  const found = batches.flatMap(({ events }) => events.map((one) => one.fields()))
  const isShown =
    paymentId === null
      ? found.filter((fields) => contentOf(fields) === contentOf(event)).length > equalBefore
      : found.some((fields) => fieldOf(fields["payment"], "id") === paymentId)
  const [gap] = batches.flatMap(({ skipped = [] }) => skipped)
  return isShown || gap === undefined ? isShown : yield* new SourceUnavailable({ reason: gap.reason })
})
