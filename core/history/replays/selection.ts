import { unescape } from "node:querystring"
import { Effect } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { NotFound } from "../../definitions/error.ts"
import { FEED_LEDGER } from "../../model/set-aside.ts"
import type { LetterFilter } from "../../storage/dead-letter.ts"
import type { StorageError } from "../../storage/error.ts"
import { actionOf } from "../../storage/events.ts"
import { type LetterGroup, Storage } from "../../storage/storage.ts"

/** Selects the dead letters for which all of its keys hold. */
export interface LetterSelection extends Partial<Omit<LetterFilter, "summary">> {
  /** The id of a group. */
  readonly group?: string
}

/** The characters that a group's id escapes, because they would not survive being printed and copied. */
const ESCAPED = /[%\p{Cc}\p{Cf}\u2028\u2029]|\s$/gu

/** The id of a group of dead letters, as `SINK:SUMMARY`. It is unambiguous, because no sink's id has a colon. */
export const groupId = ({ sink, summary }: Pick<LetterGroup, "sink" | "summary">): string =>
  `${sink}:${summary.replace(ESCAPED, encodeURIComponent)}`

/** Whether a selection names no network, sink, monitor or group. */
export const namesNothing = ({ network, sink, monitor, group }: LetterSelection): boolean =>
  [network, sink, monitor, group].every((name) => name === undefined)

const withGroup = ({ group, ...filter }: LetterSelection): Effect.Effect<Partial<LetterFilter>, NotFound> => {
  if (group === undefined) return Effect.succeed(filter)
  const [, sink, summary] = /^([^:]+):(.*)$/s.exec(group) ?? []
  if (sink !== undefined && (filter.sink ?? sink) === sink)
    return Effect.succeed({ ...filter, sink, summary: unescape(summary!) })
  const ofSink = filter.sink === undefined ? "" : ` of sink "${filter.sink}"`
  return Effect.fail(new NotFound({ resource: `dead-letter group "${group}"${ofSink}` }))
}

const refuseUnless = (name: string, resource: string, known: Iterable<string>) => {
  const names = [...new Set(known)].toSorted()
  return names.includes(name) ? Effect.void : Effect.fail(new NotFound({ resource, known: names }))
}

/**
 * Converts a selection to storage's terms. It refuses names that neither exist nor have dead letters, so that a typo does not
 * look like an empty list.
 */
export const filterOf = Effect.fnUntraced(function* (
  selection: LetterSelection,
  catalog: Catalog,
  sinks: ReadonlyArray<string>,
): Effect.fn.Return<Partial<LetterFilter>, NotFound | StorageError, Storage> {
  const storage = yield* Storage
  const { network, sink, monitor } = selection
  const counts = Effect.map(
    Effect.forEach(network === undefined ? catalog.networks.keys() : [network], storage.deadLetterCounts),
    (all) => all.flat(),
  )
  if (network !== undefined && !catalog.networks.has(network) && (yield* counts).length === 0)
    yield* refuseUnless(network, `network "${network}"`, catalog.networks.keys())
  // The feed and single actions are no sinks, but a page that shows their payments must outlast the last one.
  if (sink !== undefined && !sinks.includes(sink) && sink !== FEED_LEDGER && actionOf(sink) === null)
    yield* refuseUnless(sink, `sink "${sink}"`, [...sinks, ...(yield* counts).map((count) => count.sink)])
  const home = monitor === undefined ? undefined : catalog.monitors.get(monitor)?.stored.definition.network
  if (monitor !== undefined && (home === undefined || home !== (network ?? home))) {
    yield* refuseUnless(monitor, `monitor "${monitor}"${network === undefined ? "" : ` of network "${network}"`}`, [
      ...catalog.monitors.ordered(network).map(({ stored }) => stored.definition.id),
      ...(yield* counts).map((count) => count.monitor),
    ])
  }
  return yield* withGroup(selection)
})
