/* What a rollback does to the payments that are or were set aside. */
import type { Cursor } from "../../../model/cursor.ts"
import { FEED_LEDGER } from "../../../model/set-aside.ts"
import { bulk } from "../../bulk.ts"
import type { NewDelivery } from "../../committed-rows.ts"
import { letterReason } from "../../letter-reason.ts"
import { all, run, type Writes } from "../../queries.ts"
import { anyOf, JOIN, sql } from "../../sql.ts"
import type { Recipient } from "../recipients.ts"
import { readSetAsidePayments, type SetAsidePayment, setAsideSql } from "./payments.ts"

const UNSELECTED = "No monitor may select it any more, so look whether it is still on the chain"

const WHY_NAMED = {
  sent: `it was sent, and a reorg or rewind has reverted it. ${UNSELECTED}`,
  waiting: `it was set aside, and a rewind has removed it. ${UNSELECTED}`,
}

/** Why matches are retracted. With `discard`, an operator has refused a payment while the workers run. */
export type EndCause = "reorg" | "rewind" | "discard"

export const setAsideRollbackSql = {
  hasCurrentRevision: sql`SELECT 1 FROM matches m ${JOIN} monitors o ON o.id = m.monitor
    WHERE m.pk = $1 AND o.network = m.network AND o.match_revision = m.revision`,
  markReverted: sql`UPDATE deliveries SET dead_kind = 'ended' WHERE seq ${anyOf("$1")}`,
}

interface EndedMatch {
  readonly pk: number
  readonly id: string
  readonly cursor: Cursor
}

/**
 * Removes the dead letters of retracted payments that are still set aside. One whose monitor has changed may never be found
 * again. So if it was sent, or if only a rewind removes it, it gets a dead letter that only names it.
 */
export function* endSetAside(
  network: string,
  matches: ReadonlyArray<EndedMatch>,
  recipients: (pk: number) => ReadonlyArray<Recipient>,
  cause: EndCause,
  now: number,
): Writes<void> {
  if (matches.length === 0) return
  const letters = matches.flatMap(({ pk }) => recipients(pk)).filter((one) => one.isSetAside && one.state === "dead")
  const seqs = letters.map(({ seq }) => seq)
  yield* run(setAsideSql.endSetAsideLetters, "cancelled", now, seqs)

  const primaries = matches.map(({ cursor }) => cursor.primary)
  const blocks = { from: Math.min(...primaries), to: Math.max(...primaries) }
  const byId = new Map(matches.map((match) => [match.id, match]))
  const reverted: Array<SetAsidePayment> = []
  for (const payment of yield* readSetAsidePayments({ network, blocks })) {
    const { state, code, matchId } = payment
    const match = byId.get(matchId)
    if (match === undefined || state === "discarded" || (state === "waiting" && cause !== "rewind")) continue
    const isEdited = (yield* all(setAsideRollbackSql.hasCurrentRevision, match.pk)).length === 0
    if (isEdited || (state === "sent" && code === "no_longer_selected")) reverted.push(payment)
  }
  if (reverted.length === 0) return
  const nextSeq = yield* bulk("takeNumbers", "delivery", reverted.length)
  const nextDied = yield* bulk("takeNumbers", "died", reverted.length)
  const deliveries = reverted.map(({ code, state, paymentId, monitor, matchId, cursor }): NewDelivery => ({
    seq: nextSeq(),
    sink: FEED_LEDGER,
    pk: byId.get(matchId)!.pk,
    cursor,
    state: "dead",
    slot: false,
    digest: null,
    dead: { died: nextDied(), monitor },
    reason: letterReason.set_aside(code, paymentId, WHY_NAMED[state === "sent" ? state : "waiting"]),
  }))
  yield* bulk("addMatches", { matches: [], deliveries }, 0, now)
  yield* run(
    setAsideRollbackSql.markReverted,
    deliveries.map(({ seq }) => seq),
  )
}
