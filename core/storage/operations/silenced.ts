import type { PendingNotice } from "../../model/notice.ts"
import { type Emission, emissionOf, type NewMatch } from "../../rules/gates/emission.ts"
import type { NetworkRow } from "../network-row.ts"
import { type Queries, run } from "../queries.ts"
import { faultAlertSql, noticeRow } from "./fault-alerts.ts"
import { type HeldNote, type HeldPlace, insertNotes } from "./held-matches.ts"
import { matchRemovalSql } from "./match-removal.ts"
import { newestLives } from "./newest-lives.ts"
import { receiptSql } from "./receipts.ts"
import { isServed, recipientsOf } from "./recipients.ts"

/** What the end of a silence stores, besides the deliveries of the matches that it sends. */
export interface Release {
  /** The held matches that are dealt with. */
  readonly done: ReadonlyArray<HeldPlace>
  /** The held matches among `done` whose notes stay, each with its successor. */
  readonly superseded: ReadonlyArray<HeldNote>
  /** The notices that list the critical matches which were held back. */
  readonly notices: ReadonlyArray<PendingNotice>
}

function* forgetHeld(network: string, held: ReadonlyArray<HeldPlace>): Queries<void> {
  if (held.length === 0) return
  const columns = (["keptAt", "pk", "seq"] as const).map((name) => held.map((place) => place[name]))
  yield* run(receiptSql.deleteReceipts, network, ...columns)
}

export function* storeRelease(network: string, { done, superseded, notices }: Release): Queries<void> {
  yield* forgetHeld(network, done)
  yield* insertNotes(network, superseded)
  for (const { slot, holder, state } of notices.map(noticeRow))
    yield* run(faultAlertSql.putFaultRow, slot, holder, state)
}

/**
 * Prepares the deliveries of matches whose silence has ended. They take the place of the silenced ones and belong to the
 * same row, so a reorg retracts them. A match that was pruned gets a new row outside the feed. A sink that has
 * got the match meanwhile, as from a backfill, is left out.
 */
export function* unsilence(
  network: NetworkRow,
  alerts: ReadonlyArray<NewMatch>,
): Queries<{ readonly unsilenced: ReadonlyArray<Emission>; readonly others: ReadonlyArray<NewMatch> }> {
  const matches = alerts.filter(({ isUnsilenced }) => isUnsilenced === true)
  const newest = yield* newestLives(network.id, matches)
  const canonical = matches.flatMap((match) => {
    const stored = newest.get(match.id)
    return stored?.isEnded === false ? [{ match, pk: stored.pk, life: stored.life, keptAt: match.cursor.primary }] : []
  })
  const recipients = yield* recipientsOf(network.id, canonical)
  const replaced = canonical.flatMap(({ match, pk, keptAt }) =>
    recipients(pk).flatMap(({ seq, sink, state }) =>
      state === "silenced" && match.sinks.includes(sink) ? [{ seq, pk, keptAt }] : [],
    ),
  )
  yield* run(
    matchRemovalSql.deleteDeliveries,
    replaced.map(({ seq }) => seq),
  )
  yield* forgetHeld(network.id, replaced)
  const rows = new Map(canonical.map(({ match, pk, life }) => [match, { pk, life }]))
  const unsilenced = matches.map((match) => {
    const row = rows.get(match)
    if (row === undefined) return emissionOf([{ match, life: network.highestLife }], false)
    const served = recipients(row.pk).filter(isServed)
    const sinks = match.sinks.filter((sink) => !served.some((delivery) => delivery.sink === sink))
    return emissionOf([{ match: { ...match, sinks }, ...row }], false)
  })
  return { unsilenced, others: alerts.filter(({ isUnsilenced }) => isUnsilenced !== true) }
}
