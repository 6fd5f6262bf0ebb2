import type { Problem, RecordType } from "../../../../core/plugin/index.ts"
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
