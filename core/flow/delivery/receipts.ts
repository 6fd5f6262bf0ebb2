import { Clock, Effect } from "effect"
import { isFollowUp } from "../../model/acknowledgement.ts"
import { alertIdIn, escalationKey, INCIDENT_LASTS_MS } from "../../model/incident.ts"
import { isCriticalIn, type Match } from "../../model/sink-event.ts"
import type { OwnedNetwork } from "../ownership/owned-network.ts"
import type { Receipt } from "../../storage/storage.ts"
import { alertOf, changedAlertOf, followsFiring, incidentOf, readFirings, type Row } from "./envelope.ts"

/** The receipts of one key, for all its lives. */
export type Lives = ReadonlyArray<Receipt>

/** Keys per read, which keeps it to a few ms. */
const PAGE = 500

export const keyOf = (row: Row): string => changedAlertOf(row)?.id ?? row.matchId

/**
 * The key whose receipt a row gets if it has none itself. An escalation gets the receipt of its warning, and a
 * resolution that of the escalation.
 */
export const relatedKeyOf = (row: Row): string | undefined => {
  if (row.kind !== "match" || row.event !== undefined || !isCriticalIn(row.payload)) return undefined
  const { id, status, escalation } = alertOf(row)!
  return escalation === row.matchId ? id : status === "resolved" ? escalation : undefined
}

/** The key of the alert that a row updates. */
export const updatedKeyOf = (row: Row): string | undefined => {
  const alert = row.kind === "match" && followsFiring(row) ? alertOf(row) : undefined
  return alert?.update === true ? alert.id : undefined
}

/** At a pager, the key of the escalation that a row opens or ends, unless that waits for a person. */
export const escalationKeyOf = (row: Row): string | undefined => {
  if (row.event !== undefined || !isCriticalIn(row.payload)) return undefined
  const { id, status, escalation, incident } = alertOf(row)!
  const isChanged = escalation === row.matchId || (escalation !== undefined && status === "resolved")
  return isChanged && incident === undefined ? escalationKey(id) : undefined
}

export const withReceipt = (lives: Lives, receipt: Receipt | null): Lives =>
  receipt === null ? lives : [...lives.filter(({ life }) => life !== receipt.life), receipt]

export const newestOf = (lives: Lives): Receipt | undefined => lives.toSorted((a, b) => a.life - b.life).at(-1)

/** The receipt that a row corrects. A resolving match does not know the life of its firing match, which is the newest. */
export const correctedBy = (row: Row, lives: Lives): Receipt | undefined => {
  if (changedAlertOf(row)?.status !== "resolved") {
    return row.kind === "retracted" ? lives.find(({ life }) => life === row.life) : undefined
  }
  const newest = newestOf(lives)
  // The alert has fired again since, and the sink did not get that.
  return row.kind === "match" && newest?.status === "retracted" ? undefined : newest
}

/** A row that a sink has accepted, with what is needed to work out its receipt. */
export interface AcceptedRow extends Pick<Receipt, "receivers" | "lastsUntil"> {
  readonly sink: string
  readonly row: Row
  /** What the sink has kept with it, as JSON. */
  readonly kept: string | undefined
  /** Whether it made its alert fire again. */
  readonly reopens: boolean
}

const statusAfter = ({ row, reopens }: AcceptedRow, before: Receipt | undefined): Receipt["status"] => {
  const alert = changedAlertOf(row)
  if (row.kind === "match") return alert?.status ?? "plain"
  if (alert?.status !== "resolved") return before === undefined || before.status === "plain" ? "plain" : "retracted"
  if (before?.status === "retracted") return "retracted"
  return reopens || before?.status === "firing" ? "firing" : "unresolved"
}

/** The receipt to store with the outcome of a delivered row; null if no receipt changes. */
export const receiptAfter = (told: AcceptedRow, lives: Lives): Receipt | null => {
  const { sink, row, kept } = told
  const before = correctedBy(row, lives)
  const status = statusAfter(told, before)
  const where = {
    ...(told.receivers && { receivers: told.receivers }),
    ...(told.lastsUntil !== undefined && status === "plain" && row.kind === "match" && { lastsUntil: told.lastsUntil }),
  }
  if (before !== undefined) {
    // The retraction of a match that lasts must end its repeats.
    if (kept === undefined && status === "plain" && told.lastsUntil === undefined) return null
    const { key, life, alertKey, value } = before
    return { sink, key, life, status, alertKey, value: kept ?? value, ...where }
  }
  const alert = changedAlertOf(row)
  const firesAgain = row.kind === "match" && status === "firing" && row.life > 1
  if (kept === undefined && !firesAgain) return null
  const life = alert?.status === "resolved" ? (newestOf(lives)?.life ?? 0) + 1 : row.life
  return { sink, key: keyOf(row), life, status, alertKey: alert?.key ?? null, value: kept ?? null, ...where }
}

/**
 * The receipt to store for a delivered row with an `incident`. An incident has one receipt, which lasts until it is
 * closed. A retraction stores it too, because the outcome of its match may have been lost.
 */
const incidentReceiptAfter = (
  { sink, row, kept, receivers }: AcceptedRow,
  key: string,
  lives: Lives,
  now: number,
): Receipt | null => {
  if (isFollowUp(alertOf(row))) return null
  const value = kept ?? newestOf(lives)?.value ?? "null"
  const lastsUntil = Math.floor(now + INCIDENT_LASTS_MS)
  return { sink, key, life: 1, status: "plain", alertKey: null, value, lastsUntil, receivers }
}

const escalationReceiptAfter = (
  { sink, row, kept, receivers }: AcceptedRow,
  key: string,
  before: Receipt | undefined,
  reopens: Match | undefined,
): Receipt | null => {
  const alert = alertOf(row)!
  const isEscalation = alert.status === "firing"
  const value = isEscalation && row.kind === "match" ? kept : before?.value
  const isOpen = row.kind === "match" ? isEscalation : reopens?.alert?.escalation !== undefined
  return value == null
    ? null
    : { sink, key, life: 1, status: isOpen ? "firing" : "resolved", alertKey: alert.key, value, receivers }
}

/**
 * The receipt to store for a row that a pager has accepted. There, an escalation has an incident apart from its
 * warning.
 */
export const pagerReceiptAfter = (
  told: AcceptedRow,
  known: ReadonlyMap<string, Lives>,
  reopens: Match | undefined,
  now: number,
): Receipt | null => {
  const { row } = told
  const [incident, escalated] = [incidentOf(row), escalationKeyOf(row)]
  if (incident !== undefined) return incidentReceiptAfter(told, incident, known.get(incident) ?? [], now)
  const own = receiptAfter(told, known.get(keyOf(row)) ?? [])
  if (escalated === undefined) return own
  const escalation = escalationReceiptAfter(told, escalated, known.get(escalated)?.[0], reopens)
  // A delivery stores one receipt. That of an escalation is no longer refreshed once its alert has ended.
  return own === null || alertOf(row)!.status === "firing" ? escalation : { ...own, ...(escalation && { escalation }) }
}

/** A network's receipts for one sink: those in the database, and those of outcomes that are not stored yet. */
export class SinkReceipts {
  readonly sink: string
  readonly #owned: OwnedNetwork["Service"]
  readonly #unstored = new Map<string, Lives>()
  #isUsed: boolean | null = null
  #version = 0

  constructor(owned: OwnedNetwork["Service"], sink: string) {
    this.#owned = owned
    this.sink = sink
  }

  /**
   * Whether the sink has any receipts; null until `read` has asked the database. Only the network's owner adds
   * receipts, so it asks once.
   */
  get isUsed(): boolean | null {
    return this.#isUsed
  }

  /** A number that grows whenever a receipt is added. */
  get version(): number {
    return this.#version
  }

  /** Whether the database has every receipt that was added. */
  get areStored(): boolean {
    return this.#unstored.size === 0
  }

  /** Adds the receipt of an outcome that is about to be stored. */
  add(receipt: Receipt): void {
    this.#isUsed = true
    this.#version++
    this.#unstored.set(receipt.key, withReceipt(this.#unstored.get(receipt.key) ?? [], receipt))
  }

  /** Reports that a receipt has been stored with its outcome. */
  stored(receipt: Receipt): void {
    const left = this.#unstored.get(receipt.key)?.filter((each) => each !== receipt) ?? []
    if (left.length === 0) this.#unstored.delete(receipt.key)
    else this.#unstored.set(receipt.key, left)
  }

  /** Adds the receipts of these keys to `into`. */
  readonly read = Effect.fnUntraced(
    { self: this },
    function* (this: SinkReceipts, keys: ReadonlyArray<string>, into: Map<string, Lives>) {
      const { network, storage } = this.#owned
      if (this.#isUsed === null && keys.length > 0) {
        const hasAny = yield* storage.hasReceipts(network, this.sink)
        this.#isUsed ??= hasAny
      }
      for (let start = 0; this.#isUsed && start < keys.length; start += PAGE) {
        const page = keys.slice(start, start + PAGE)
        // Before the read: one that is stored during it would be in neither.
        const unstored = page.map((key) => this.#unstored.get(key) ?? [])
        const stored = Map.groupBy(yield* storage.receipts(network, this.sink, page), ({ key }) => key)
        for (const [i, key] of page.entries()) {
          into.set(key, unstored[i]!.reduce(withReceipt, stored.get(key) ?? []))
        }
      }
    },
  )

  /**
   * A page of the receipts' values for the plain matches that the sink must renew, and the `after` of the next page.
   */
  readonly lasting = Effect.fnUntraced({ self: this }, function* (this: SinkReceipts, after: string, limit: number) {
    const { network, storage } = this.#owned
    // An outcome that is not stored yet may be that of the retraction.
    const unstored = new Set(this.#unstored.keys())
    const page = yield* storage.lastingReceipts(network, this.sink, {
      after,
      limit,
      now: yield* Clock.currentTimeMillis,
    })
    const values = page.flatMap(({ key, value }) => (value === null || unstored.has(key) ? [] : [value]))
    return { values, next: page.length < limit ? null : page.at(-1)!.key }
  })

  /** A page of the values for the alerts that fire, and the `after` of the next page. Call it between attempts. */
  readonly firing = Effect.fnUntraced({ self: this }, function* (this: SinkReceipts, after: string, limit: number) {
    const { network, storage } = this.#owned
    const unstored = new Map(this.#unstored)
    const page = yield* storage.firingReceipts(network, this.sink, { after, limit })
    // The sink may never get the end of an alert, as when that is a dead letter.
    const keys = page.map(({ monitor, alertKey }) => ({ monitor, key: alertKey! }))
    const firings = yield* readFirings(this.#owned, keys)
    const values = page.flatMap((stored) => {
      const { status, value } = newestOf((unstored.get(stored.key) ?? []).reduce<Lives>(withReceipt, [stored]))!
      return status === "firing" && value !== null && firings.has(alertIdIn(stored.key)) ? [value] : []
    })
    return { values, next: page.length < limit ? null : page.at(-1)!.key }
  })
}
