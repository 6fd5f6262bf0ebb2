/* What a rollback does to the payments that are or were set aside. */
import type { Cursor } from "../../../model/cursor.ts"
import { FEED_LEDGER } from "../../../model/set-aside.ts"
import { bulk } from "../../bulk.ts"
import type { NewDelivery } from "../../committed-rows.ts"
import { letterReason } from "../../letter-reason.ts"
import { run, type Writes } from "../../queries.ts"
import { anyOf, sql } from "../../sql.ts"
import type { Recipient } from "../recipients.ts"
import { readSetAsidePayments, setAsideSql } from "./payments.ts"

const REVERTED =
  "it was sent, and a reorg or rewind has reverted it. No monitor selects it any more, so look whether it is still on the chain"

export const setAsideRollbackSql = {
  markReverted: sql`UPDATE deliveries SET dead_kind = 'ended' WHERE seq ${anyOf("$1")}`,
}

interface EndedMatch {
  readonly pk: number
  readonly id: string
  readonly cursor: Cursor
}

/**
 * Removes the dead letters of retracted payments that are still set aside. A payment that was sent although its monitor no
 * longer selects it may never be found again, so it gets a dead letter that only names it.
 */
export function* endSetAside(
  network: string,
  matches: ReadonlyArray<EndedMatch>,
  recipients: (pk: number) => ReadonlyArray<Recipient>,
  now: number,
): Writes<void> {
  if (matches.length === 0) return
  const letters = matches.flatMap(({ pk }) => recipients(pk)).filter((one) => one.isSetAside && one.state === "dead")
  const seqs = letters.map(({ seq }) => seq)
  yield* run(setAsideSql.endSetAsideLetters, "cancelled", now, seqs)

  const primaries = matches.map(({ cursor }) => cursor.primary)
  const blocks = { from: Math.min(...primaries), to: Math.max(...primaries) }
  const byId = new Map(matches.map((match) => [match.id, match]))
  const reverted = (yield* readSetAsidePayments({ network, blocks })).filter(
    ({ state, code, matchId }) => state === "sent" && code === "no_longer_selected" && byId.has(matchId),
  )
  if (reverted.length === 0) return
  const nextSeq = yield* bulk("takeNumbers", "delivery", reverted.length)
  const nextDied = yield* bulk("takeNumbers", "died", reverted.length)
  const deliveries = reverted.map(({ code, paymentId, monitor, matchId, cursor }): NewDelivery => ({
    seq: nextSeq(),
    sink: FEED_LEDGER,
    pk: byId.get(matchId)!.pk,
    cursor,
    state: "dead",
    slot: false,
    digest: null,
    dead: { died: nextDied(), monitor },
    reason: letterReason.set_aside(code, paymentId, REVERTED),
  }))
  yield* bulk("addMatches", { matches: [], deliveries }, 0, now)
  yield* run(
    setAsideRollbackSql.markReverted,
    deliveries.map(({ seq }) => seq),
  )
}
