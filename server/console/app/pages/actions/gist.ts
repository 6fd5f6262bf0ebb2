/* Chooses the few values of a payload that a row of the list shows. */
import { textOf } from "../../ui/entries.tsx"
import { isObject } from "../../ui/schema-form/schema.ts"
import { visible } from "../../ui/values.tsx"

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

const leavesOf = (value: unknown, path: ReadonlyArray<string>): ReadonlyArray<readonly [string, string]> =>
  typeof value === "object" || value === undefined
    ? Object.entries(value ?? {}).flatMap(([key, part]) => leavesOf(part, [...path, key]))
    : [[visible(path.join(".")), textOf(value)]]

/** The values of an event's subject as text, by paths such as `lines.0.invoice`. A bare value has the empty path. */
export const valuesOf = (event: Event): ReadonlyMap<string, string> => new Map(leavesOf(subjectOf(event), []))

/**
 * The values to show for each event. Those that differ among the events of one type are chosen, so two refunds show
 * their invoices even if ten other fields are alike.
 */
export const gistsOf = (events: ReadonlyArray<Event>): ReadonlyArray<ReadonlyArray<readonly [string, string]>> => {
  const all = events.map((event) => ({ type: event.type, values: valuesOf(event) }))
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
