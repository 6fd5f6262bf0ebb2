/* Which matches the page shows. All of it is in the URL. */
import { use, useMemo, useState } from "react"
import type { Severity } from "../../api/graphql.ts"
import { AddressNames } from "../../api/names.ts"
import { useParameters } from "../../shell/location.ts"
import { usePaused } from "../../ui/typing.ts"
import { useNow } from "../../ui/values.tsx"

/** The arguments of `matches`. */
export interface Selection {
  readonly network?: string
  readonly monitor?: string
  readonly severity?: Array<Severity>
  readonly search?: string
  readonly since?: string
  readonly until?: string
  readonly acknowledged?: boolean
}

const HOUR_MS = 3_600_000

export const RANGES = [
  { value: "1h", label: "Last hour", ms: HOUR_MS },
  { value: "24h", label: "Last 24 hours", ms: 24 * HOUR_MS },
  { value: "7d", label: "Last 7 days", ms: 7 * 24 * HOUR_MS },
  { value: "30d", label: "Last 30 days", ms: 30 * 24 * HOUR_MS },
]

/** How long typing must pause before a search is sent, because it may read the whole feed. */
const TYPING_MS = 300

/**
 * Turns a time from the URL into ISO form. One that cannot be read stays as it is, so that the server refuses it and
 * says why.
 */
const timeOf = (text: string | undefined): string | undefined => (text ? (new Date(text).toJSON() ?? text) : undefined)

/** What a search looks for: the address that has this name if there is exactly one, and otherwise the text. */
const useSearched = (text: string | undefined, network: string | undefined): string | undefined => {
  const { find } = use(AddressNames)
  return useMemo(() => {
    if (!text) return undefined
    const named = find(text, network).filter(({ name }) => name.toLowerCase() === text.toLowerCase())
    return named.length === 1 ? named[0]!.address : text
  }, [find, text, network])
}

/** The selection, and whether it already has what is being typed. */
export const useSelection = (): readonly [Selection, isCurrent: boolean] => {
  const [{ network, monitor, severity, range, acknowledged, ...typed }] = useParameters()
  const [{ search: text, since, until }, isCurrent] = usePaused(typed, TYPING_MS)
  const search = useSearched(text?.trim(), network || undefined)
  // A range counts back from when it was chosen. A start that moved would return the reader to the first page.
  const now = useNow(60_000)
  const [chosen, setChosen] = useState({ range, now })
  if (chosen.range !== range) setChosen({ range, now })
  const selection = useMemo<Selection>(() => {
    const ms = since || until ? undefined : RANGES.find(({ value }) => value === chosen.range)?.ms
    return {
      network: network || undefined,
      monitor: monitor || undefined,
      // The server refuses one that it does not know.
      severity: severity ? [severity.toUpperCase() as Severity] : undefined,
      search,
      since: ms === undefined ? timeOf(since) : new Date(chosen.now - ms).toJSON(),
      until: timeOf(until),
      acknowledged: acknowledged === "true" || (acknowledged === "false" ? false : undefined),
    }
  }, [network, monitor, severity, chosen, acknowledged, search, since, until])
  return [selection, isCurrent]
}

/** Whether a subscription can follow a selection. */
export const isLive = ({ search, since, until, acknowledged }: Selection): boolean =>
  (search ?? since ?? until ?? acknowledged) === undefined

/** The matches of a page, newest first. One that was retracted and came back counts once, as it is now. */
export const newestLives = <Match extends { readonly id: string }>(
  edges: ReadonlyArray<{ readonly node: Match }>,
  seen = new Set<string>(),
): ReadonlyArray<Match> =>
  edges
    .map(({ node }) => node)
    .toReversed()
    .filter(({ id }) => !seen.has(id) && seen.add(id))
