/*
 * Judges the payments that the runtime has set aside for an operator. The ledger rightly lacks those that wait or were
 * discarded, so they are no differences, and get no remedy. The records outlive both the matches and their monitors.
 */
import { isWithin } from "./chain.ts"
import type { AsideRecord } from "./deliveries.ts"
import type { Evidence } from "./evidence.ts"
import type { Setting } from "./setting.ts"
import type { Difference, Judged, SetAside } from "./verdict.ts"

/** Whether a record is of a monitor that reaches the ledger, or once did. */
export const isOfLedger = ({ monitor, match }: AsideRecord, setting: Setting, stored: Evidence["stored"]): boolean => {
  if (setting.ledger.kind === "action") return setting.actionMonitors.has(monitor)
  if (setting.monitors.includes(monitor)) return true
  const delivery = stored.get(match)?.[0]?.delivery
  // Without its match, a deleted monitor may have been this sink's, and a discarded payment must not be called missing.
  return delivery === undefined ? !setting.allMonitors.has(monitor) : delivery.state !== "none"
}

/** The verdict that a payment's records give, or null if it was sent or has none. Those of the ledger's current monitors decide. */
const verdictOf = (records: ReadonlyArray<AsideRecord>, { monitors }: Setting): SetAside | null => {
  const own = records.filter(({ monitor }) => monitors.includes(monitor))
  const deciding = own.length > 0 ? own : records
  if (own.some(({ state }) => state === "SENT")) return null
  const record =
    deciding.find(({ state }) => state === "WAITING") ?? deciding.find(({ state }) => state === "DISCARDED")
  if (record === undefined) return null
  return {
    kind: record.state === "WAITING" ? "set_aside" : "discarded",
    detail: `monitor "${record.monitor}" set it aside, because ${record.reason}`,
  }
}

/** The verdict on a payment that seems to be missing, if it is set aside or discarded instead. */
export const judgeSetAside = (
  paymentId: string,
  { cause }: Difference,
  { setAside, setting }: Evidence,
): SetAside | null => {
  // A payment is set aside only for the ledgers that still wait. This one was given it.
  if (["dropped", "dead_letter", "failed", "parked"].includes(cause)) return null
  return verdictOf(setAside.get(paymentId) ?? [], setting)
}

/** The payments that are set aside for this ledger, but that the backtest has not found, such as those of a dropped token. */
export const judgeUnselected = (evidence: Evidence): ReadonlyArray<Judged> => {
  const { setAside, setting, range, payments, stored, surplus } = evidence
  const known = new Set([
    ...payments.map(({ id }) => id),
    ...surplus.flatMap(({ entry }) => [entry.id, entry.facts?.paymentId]),
  ])
  return [...setAside].flatMap(([id, records]): ReadonlyArray<Judged> => {
    if (known.has(id) || records.some(({ match }) => known.has(match))) return []
    const matches = stored.get(id) ?? []
    // Only its dead letter shows that no reorg has removed a waiting payment, and that this ledger still waited for it.
    const own = records.filter(({ state, monitor, match }) =>
      state === "WAITING"
        ? matches.some((one) => one.match === match && one.delivery.state === "set_aside")
        : setting.monitors.includes(monitor),
    )
    const verdict = verdictOf(own, setting)
    if (verdict === null || !isWithin(range, own[0]!.block)) return []
    const payment = { id, block: own[0]!.block, hash: null, transfer: matches[0]?.transfer ?? null, matches: [] }
    return [{ payment, verdict }]
  })
}
