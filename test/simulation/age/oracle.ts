/*
 * The oracle for age. After a year, a watch must guard:
 * - all that a new watch of the same addresses guards, and as urgently;
 * - every holder of a followed role that it has found or reported, and that still has that role.
 * It must also have let go of the holders that lost their role long ago, and keep a bounded number of airdrops.
 */
import { idPart } from "../../support/watch-harness.ts"

interface Monitor {
  readonly id: string
  readonly severity?: string | null | undefined
  readonly selector: object
  readonly predicate?: string | null | undefined
  readonly gate?: unknown
}

/** The most tokens of an address that only warn, once the empty ones have had time to give up their places. */
export const MAX_AIRDROPS = 20

const canPage = ({ severity, gate }: Monitor) => /critical/i.test(JSON.stringify([severity, gate]))

/** Lists what a monitor guards: its events, its reads, and the addresses that its predicate singles out. */
const guardsOf = (monitor: Monitor): ReadonlyArray<string> => {
  const { event = [], reads = {} } = monitor.selector as { event?: string | Array<string>; reads?: object }
  // The further reads of a balance's monitor only weigh its loss against the other holdings.
  const own = "balance" in reads ? [reads.balance] : Object.values(reads)
  return [
    "at all",
    ...(canPage(monitor) ? ["with a page"] : []),
    ...[event].flat(),
    ...own.map((read) => JSON.stringify({ ...read, unit: undefined, announced_by: undefined })),
    ...(monitor.predicate?.match(/0x\w{40}\b/g) ?? []),
  ].map((what) => `${monitor.id}: ${what}`)
}

export interface Outcome {
  readonly old: ReadonlyArray<Monitor>
  readonly fresh: ReadonlyArray<Monitor>
  /** The Safes that have a role, each of which a thief has just taken over. */
  readonly holders: ReadonlyArray<string>
  readonly formerHolders: ReadonlyArray<string>
  /** The titles of the pages for those takeovers. */
  readonly paged: ReadonlyArray<string>
}

export const judge = ({ old, fresh, holders, formerHolders, paged }: Outcome): ReadonlyArray<string> => {
  const lacking = new Set(fresh.flatMap(guardsOf)).difference(new Set(old.flatMap(guardsOf)))
  const airdrops = old.filter((monitor) => monitor.id.includes("funds-leaving") && !canPage(monitor))
  return [
    ...holders
      .filter((holder) => !paged.some((title) => title.includes(`${holder.slice(0, 6)}…${holder.slice(-4)}`)))
      .map((holder) => `the takeover of ${holder}, which has a role, did not page`),
    ...Array.from(lacking, (guard) => `only a new watch guards ${guard}`),
    ...formerHolders
      .filter((holder) => old.some(({ id }) => id.includes(idPart(holder))))
      .map((holder) => `${holder} is still watched, weeks after it lost its role`),
    ...(airdrops.length > MAX_AIRDROPS ? [`${airdrops.length} airdrops have monitors`] : []),
  ]
}
