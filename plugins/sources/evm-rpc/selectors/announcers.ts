import type { Fields, FieldValue, Problem, RecordType } from "../../../../core/plugin/index.ts"
import { leavesOf } from "../wire/leaves.ts"
import { eventsOf } from "./event.ts"
import type { LogList } from "./other-logs.ts"
import type { SampledReads } from "./reads/read.ts"

/** Parses the `announced_by` of a `state` selector's reads, and adds errors to `problems`. */
export const readAnnouncers = (
  { reads, ago }: { readonly reads: typeof SampledReads.Type; readonly ago?: string },
  problems: Array<Problem>,
): ReadonlyMap<string, LogList> => {
  const announcers = new Map<string, LogList>()
  for (const [name, { announced_by: event, network, blocks_ago, plugin }] of Object.entries(reads)) {
    if (event === undefined) continue
    const own: Array<Problem> = []
    const events = eventsOf({ event }, own)
    const messages = own.map(({ message }) => message)
    if (events.some(({ topic0 }) => topic0 === null)) messages.push('cannot be "*" or an anonymous event')
    for (const [key, value] of Object.entries({ ago, network, blocks_ago, plugin }))
      if (value) messages.push(`cannot be combined with ${key}; leave one out`)
    for (const message of messages) problems.push({ path: `reads.${name}.announced_by`, message })
    announcers.set(name, { name, events, addresses: null })
  }
  return announcers
}

const ANNOUNCEMENT: RecordType = {
  kind: "record",
  fields: { name: { kind: "string", optional: true }, complete: { kind: "bool" } },
}

const ANNOUNCED: RecordType = { kind: "record", fields: { ...ANNOUNCEMENT.fields, previous: ANNOUNCEMENT } }

export const announcedFields = (names: ReadonlyArray<string>): RecordType["fields"] => ({
  announced: { kind: "record", fields: Object.fromEntries(names.map((name) => [name, ANNOUNCED])) },
})

/** Says how far the decoded logs of a read's announcing events, in their order, account for its change. */
export const announcementIn = (logs: ReadonlyArray<Fields>, before: FieldValue, after: FieldValue) => {
  if (logs.length === 0) return { name: null, complete: false }
  // Each event may change a part of a list. A single value must be what the last one says.
  const logged = (typeof after === "object" ? logs : logs.slice(-1)).flatMap(({ args }) => leavesOf(args))
  const known = new Set([...leavesOf(before), ...logged])
  // A diamond's cut does not name the facet that it replaces, so only plain lists must account for what they lost.
  const isPlainList = Array.isArray(before) && logs.every(({ args }) => leavesOf(args).length === 1)
  const lost = isPlainList ? new Set(leavesOf(before)).difference(new Set([...leavesOf(after), ...logged])).size : 0
  const complete = lost === 0 && leavesOf(after).every((one) => known.has(one))
  return { name: logs.at(-1)!["name"] as string, complete }
}
