/*
 * A database that has gone back in time lacks debits that were paid, and addresses that were handed out. If the runtime
 * carried on, it would pay the same money again and pass over deposits. So it stores a hold, which only an operator ends.
 *
 * | cause | what waits | the release |
 * | --- | --- | --- |
 * | `restored` | payouts, and each network with a ledger | first `--reading`, and after the rescan the full one |
 * | `commits_lost` | payouts | after the rescan |
 * | `tables_replaced`, `event_store_replaced` | payouts, and each network with a ledger | `--nothing-lost` |
 * | `left_open` | payouts | `--nothing-lost` |
 * | `new_database` | each network with a ledger on a real chain | at once |
 *
 * Each cause is a record of its own, so that the release of a long crash does not also end the hold of a restore. A record
 * for which nothing waits is no hold, and nobody sees it.
 *
 * For example, Alice has 100 in the backup, and withdraws them afterwards. After the restore she asks for 100 again. Her
 * request is parked as `held` until the operator has entered the first payout and released the hold, and is then refused.
 */
import { hasGoneBack, type HoldCause, type HoldRecord, isNewDatabase, mayBeCopy, type StoredHolds } from "./record.ts"
import { asNumberedText, stepsAfterRelease, stepsOf, textOf } from "./steps.ts"

/** What would wait under a hold. */
export interface AtStake {
  readonly ledgerNetworks: ReadonlyArray<string>
  readonly paysOut: boolean
}

/** What waits because the database is in doubt, and what an operator must do. */
export interface Hold {
  /** The cause to deal with first. */
  readonly cause: HoldCause
  /** When it began, in ms since 1970. */
  readonly since: number
  /** Since when records may be missing, in ms since 1970. Null if that is unknown. */
  readonly missingSince: number | null
  /** Whether payouts wait: emitted events, and the actions that make changing calls. */
  readonly payouts: boolean
  /** The networks that wait. */
  readonly networks: ReadonlyArray<string>
  /** What waits and why, as the fault `on_hold` says it. */
  readonly text: string
  /** What to do, in order. */
  readonly steps: ReadonlyArray<string>
}

/** The options of `Resources.releaseHold`. */
export interface ReleaseOptions {
  /** After a restore, lets only the networks go on, so that they can rescan while payouts still wait. */
  readonly reading?: boolean
  /** States that this is the database that was last in use, with all its data, as after a crash or a planned move. */
  readonly nothingLost?: boolean
}

/** The result of `Resources.releaseHold`. */
export interface Released {
  /** False if nothing was waiting for this release. */
  readonly released: boolean
  /** What is still on hold. */
  readonly hold: Hold | null
  /** What is left to do. After a restore, the ledgers must be checked even if nothing is on hold any more. */
  readonly steps: ReadonlyArray<string>
}

const waitingFor = (record: HoldRecord, { heldNetworks }: StoredHolds, { ledgerNetworks, paysOut }: AtStake) => {
  // Only a network's owner can tell whether its chain is a real one, so a new database waits for the stored ones alone.
  const networks = isNewDatabase(record) ? heldNetworks : [...heldNetworks, ...ledgerNetworks]
  return {
    record,
    payouts: record.holdsPayouts || (paysOut && !isNewDatabase(record)),
    networks: record.holdsNetworks ? networks : [],
  }
}

/** The hold that the stored records amount to, or null if nothing waits. */
export const holdOf = (stored: StoredHolds, atStake: AtStake): Hold | null => {
  const inForce = stored.records
    .map((record) => waitingFor(record, stored, atStake))
    .filter(({ payouts, networks }) => payouts || networks.length > 0)
  if (inForce.length === 0) return null
  const { record } = inForce[0]!
  const waiting = {
    payouts: inForce.some(({ payouts }) => payouts),
    networks: [...new Set(inForce.flatMap(({ networks }) => networks))].toSorted(),
  }
  return {
    cause: record.cause,
    since: record.beganAt,
    missingSince: record.missingSince,
    ...waiting,
    text: textOf(record, waiting),
    steps: stepsOf(record, waiting, atStake.ledgerNetworks.length > 0),
  }
}

/** What a release changes. */
export interface ReleasePlan {
  /** The records that end. */
  readonly ends: ReadonlyArray<HoldRecord>
  /** The records that stay, but no longer hold networks. */
  readonly letsRead: ReadonlyArray<HoldRecord>
  /** Whether it lets payouts go on after a restore or failover, which must wait for the rescan. */
  readonly needsRescan: boolean
}

/** Decides what a release changes, or gives the reason to refuse it. */
export const planRelease = (
  { records }: StoredHolds,
  hold: Hold | null,
  { reading = false, nothingLost = false }: ReleaseOptions,
): ReleasePlan | { readonly refusal: string } => {
  const nothing = { ends: [], letsRead: [], needsRescan: false }
  if (hold !== null && mayBeCopy(hold)) {
    // A copy has the ids and keys of its time, so it pays twice even with correct books, unless a generation starts.
    if (!nothingLost) return { refusal: `${hold.text}. A plain release cannot end that. ${asNumberedText(hold.steps)}` }
    // A planned move explains all of these causes, but a crash explains no replaced tables.
    const isExplained = (record: HoldRecord) =>
      mayBeCopy(record) && (hold.cause !== "left_open" || record.cause === "left_open")
    return { ...nothing, ends: records.filter(isExplained) }
  }
  if (reading) {
    const holdingNetworks = records.filter(({ holdsNetworks }) => holdsNetworks)
    return {
      ...nothing,
      ends: holdingNetworks.filter(isNewDatabase),
      letsRead: holdingNetworks.filter(hasGoneBack),
    }
  }
  return {
    ...nothing,
    ends: records.filter((record) => nothingLost || !mayBeCopy(record)),
    needsRescan: hold?.payouts === true,
  }
}

/** The result of a release that has turned one hold into another, or into none. */
export const releasedOf = ({ ends }: ReleasePlan, before: Hold | null, after: Hold | null): Released => ({
  released: before !== null && before.text !== after?.text,
  hold: after,
  steps:
    after?.steps ??
    (before?.payouts === false ? ends.filter(({ cause }) => cause === "restored").flatMap(stepsAfterRelease) : []),
})
