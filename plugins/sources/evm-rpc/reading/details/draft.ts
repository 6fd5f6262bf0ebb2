import { type Fields, type FieldValue, SHOWN, type SourceEvent, UNREAD } from "../../../../../core/plugin/index.ts"
import type { DetailedInterest } from "../../routing/routing.ts"
import type { BlockId } from "../state/block-proof.ts"

/** An event for one interest, while its details are fetched. */
export interface Draft {
  readonly event: SourceEvent
  readonly interest: DetailedInterest
  readonly block: BlockId
  readonly fields: { [name: string]: FieldValue; [UNREAD]?: string; [SHOWN]?: Fields }
  /** How many logs the field `logs` holds. A long one counts as several. */
  logsWeight: number
}

/**
 * Starts the draft of an event for one interest. It copies the fields by name, because those of a log are getters of
 * its class.
 */
export const draftOf = (event: SourceEvent, interest: DetailedInterest, fields: Fields): Draft => ({
  event,
  interest,
  block: fields["block"] as BlockId,
  fields: Object.fromEntries(interest.names.filter((name) => name in fields).map((name) => [name, fields[name]!])),
  logsWeight: 0,
})

export const eventOf = ({ event: { cursor, index, time }, interest, fields }: Draft): SourceEvent => ({
  cursor,
  index,
  time,
  interests: [interest.id],
  fields: () => fields,
})

/** The contract that logged or was called; null if the transaction creates one. */
export const contractOf = ({ fields }: Draft) => (fields["address"] ?? fields["to"] ?? null) as string | null

/** The arguments of a log or call, in order. They are getters of a class, which `Object.values` would miss. */
export const argumentsOf = ({ fields }: Draft): ReadonlyArray<FieldValue> => {
  const args = fields["args"] as Fields
  const values: Array<FieldValue> = []
  for (const name in args) values.push(args[name]!)
  return values
}

/** The field at a path such as `args.to`; null if it is absent. */
export const fieldAt = ({ fields }: Draft, path: string): FieldValue =>
  path.split(".").reduce<FieldValue>((record, name) => (record as Fields | null)?.[name] ?? null, fields)

/** What `$path` stands for in the event's `reads` and `logs`. */
export const placeholderOf = (draft: Draft, path: string): FieldValue =>
  path === "address" ? contractOf(draft) : fieldAt(draft, path)

export const byBlock = (drafts: ReadonlyArray<Draft>): ReadonlyArray<ReadonlyArray<Draft>> => [
  ...Map.groupBy(drafts, ({ block }) => block.hash).values(),
]
