/*
 * Keeps a ledger that was renamed without `formerly` from crediting twice. If `credit` has applied a payment, becomes `book`,
 * and a reorganisation mines that payment again, then its retraction waits for `credit` while its new match goes to `book`.
 * The delivery to `book` fails and is retried until `credit` has reverted the payment, is in `formerly`, or is retired.
 */
import { Effect } from "effect"
import { type AppliedRow, paymentKey, type PaymentRecord, readApplied } from "../store/applied.ts"
import type { Claimed } from "../store/claim.ts"
import type { Running } from "./running.ts"

type Sources = Pick<Running, "written" | "registry" | "matches">

/** Whether the chain has taken back every match for which a row stands. */
const isOrphaned = Effect.fnUntraced(function* (row: AppliedRow, { matchId, life }: Claimed, { matches }: Sources) {
  if (row.key === matchId) return row.life < life!
  for (const [id, recorded] of Object.entries((JSON.parse(row.payload!) as PaymentRecord).standing)) {
    const state = yield* matches.state(id)
    if (state === null || (state.canonical && state.life <= recorded.life)) return false
  }
  return true
})

/** Fails while a name that may be the action's own has not reverted an earlier credit of this match or payment. */
export const awaitRevertByOthers = Effect.fnUntraced(function* (
  claimed: Claimed,
  payment: string | undefined,
  sources: Sources,
): Effect.fn.Return<void, Error> {
  const key = payment === undefined ? claimed.matchId! : paymentKey(payment)
  const ids = sources.registry.suspectedNamesOf(claimed.action).map((action) => ({ action, key }))
  if (ids.length === 0 || (payment === undefined && claimed.life === 1)) return
  for (const row of yield* sources.written.read("read applied matches", (session) => readApplied(session, ids))) {
    if (!(yield* isOrphaned(row, claimed, sources))) continue
    return yield* Effect.fail(
      new Error(
        `the action "${row.action}" has credited this before a reorganisation, and has not reverted that yet; ` +
          "if that is this action's old name, list it in formerly, and otherwise start or retire it",
      ),
    )
  }
})
