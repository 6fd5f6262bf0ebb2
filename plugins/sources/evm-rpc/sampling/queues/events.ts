import type { Fields, FieldType, FieldValue, Json, JsonObject } from "../../../../../core/plugin/index.ts"
import { describeQueue, type WatchedQueue } from "../../selectors/queue.ts"
import type { Entry } from "../../queues/listing.ts"
import { decodeListing } from "../notes.ts"
import type { Sample } from "../sample.ts"

/** Turns stored JSON into the value of a field. The two differ in their large integers, and in what is absent. */
const valueOf = (type: FieldType, json: Json | undefined): FieldValue => {
  if (json === undefined || json === null) return null
  if (type.kind === "list") return (json as ReadonlyArray<Json>).map((item) => valueOf(type.items, item))
  if (type.kind !== "record") return type.kind === "int" ? BigInt(json as string) : json
  const fields = Object.entries(type.fields).map(([name, own]) => [name, valueOf(own, (json as JsonObject)[name])])
  return Object.fromEntries(fields)
}

const fieldsOf = (
  queue: WatchedQueue,
  { block }: Sample,
  { call, shown, judgement, pages, isNew, isChanged }: Entry,
) => {
  const { id, executor, sender, relayer = null, stage, ended, runsFrom, runsUntil, details } = call
  // The transaction that scheduled a call must not pass for the one that has ended it.
  const transaction = ended === null || isNew ? call.transaction : (call.runIn ?? null)
  const event: JsonObject = {
    kind: "state",
    key: id,
    waiting: {
      queue: queue.name,
      address: queue.address,
      executor,
      sender,
      relayer,
      stage,
      ended,
      runs_from: runsFrom,
      runs_until: runsUntil,
      is_new: isNew,
      is_changed: isChanged,
      pages,
      details,
    },
    calls: shown,
    verdict: judgement?.verdict ?? null,
    transaction: transaction === null ? null : { hash: transaction },
    block,
  }
  return valueOf(describeQueue(queue).fields, event) as Fields
}

/** The fields of the events of a queue's sample: one for each call that its monitor tells. */
export const waitingFields = (queue: WatchedQueue, sample: Sample): ReadonlyArray<() => Fields> =>
  (decodeListing(queue, sample.listing)?.entries ?? [])
    .filter(({ isSilent }) => !isSilent)
    .map((entry) => () => fieldsOf(queue, sample, entry))
