/* Chooses the few values of a payload that a row of the list shows. */
import { entriesOf, textOf } from "../../ui/entries.tsx"
import { isObject } from "../../ui/schema-form/schema.ts"

interface Event {
  readonly type: string
  readonly matchId: string | null
  readonly payload: unknown
}

/** The most values that a row shows. */
const SHOWN = 4

/** The part of a payload that people know it by. For a match, that is its payment or its arguments. */
const subjectOf = ({ matchId, payload }: Event): unknown => {
  if (matchId === null || !isObject(payload)) return payload
  if (!isObject(payload["payment"])) return payload["args"] ?? payload
  const { amount, to, asset, transaction } = payload["payment"]
  return { amount, to, asset, transaction }
}

/** The values of an event's subject as text, by paths such as `lines.0.invoice`. A bare value has the empty path. */
export const valuesOf = (event: Event): ReadonlyMap<string, string> => {
  const subject = subjectOf(event)
  const entries = typeof subject === "object" ? entriesOf(subject, { opensLists: true }) : [["", subject] as const]
  return new Map(entries.filter(([, value]) => value !== undefined).map(([path, value]) => [path, textOf(value)]))
}

interface Listed extends Event {
  /** Whether the server has the payload's schema, without which it cannot mask secrets. */
  readonly isMasked: boolean
}

/** The keys that tell payments apart and are hardly ever secret. */
const HARMLESS =
  /^(id|amount|currency|asset|reference|(invoice|order|refund|payment|payout|withdrawal|deposit|customer|user)_?(id|number)?)$/i

/** The values that a row may show. Secrets differ most, so an unmasked payload gives only harmless keys. A match is public. */
const listableOf = (event: Listed): ReadonlyMap<string, string> =>
  event.isMasked || event.matchId !== null
    ? valuesOf(event)
    : new Map([...valuesOf(event)].filter(([path]) => path.split(".").every((key) => HARMLESS.test(key))))

/** The values that a row shows, each with its path. */
export type Gist = ReadonlyArray<readonly [path: string, text: string]>

/**
 * The values to show for each event. Those that differ among the events of one type are chosen, so two refunds show
 * their invoices even if ten other fields are alike.
 */
export const gistsOf = (events: ReadonlyArray<Listed>): ReadonlyArray<Gist> => {
  const all = events.map((event) => ({ type: event.type, values: listableOf(event) }))
  return all.map(({ type, values }) => {
    const peers = all.filter((other) => other.type === type)
    return [...values]
      .map((entry, place) => ({ entry, place, variety: new Set(peers.map((peer) => peer.values.get(entry[0]))).size }))
      .toSorted((a, b) => b.variety - a.variety)
      .slice(0, SHOWN)
      .toSorted((a, b) => a.place - b.place)
      .map(({ entry }) => entry)
  })
}
