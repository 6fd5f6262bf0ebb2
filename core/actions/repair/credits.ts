/* Finds the matches that an operator means by the id of a match or of a payment. */
import { Effect } from "effect"
import { type Match, paymentIdOf } from "../../model/sink-event.ts"
import { paymentKey, type PaymentRecord, readApplied } from "../store/applied.ts"
import type { StoreFailed } from "../store/error.ts"
import type { Store } from "../store/store.ts"
import type { Registry } from "../subscribers/registry.ts"
import { readUndeclaredNames } from "./former-names.ts"
import type { Credit } from "./parts.ts"
import { surveyApplied } from "./survey.ts"

/** How many stored matches one query reads. */
const PAGE = 500

const readRows = (written: Store, names: ReadonlyArray<string>, keys: ReadonlyArray<string>) =>
  written.read("read applied matches", (session) =>
    readApplied(
      session,
      names.flatMap((action) => [...new Set(keys)].map((key) => ({ action, key }))),
    ),
  )

/** Reads the records of those of these payments that an action has applied, by their ids. An earlier name comes first. */
export const readRecords = Effect.fnUntraced(function* (
  written: Store,
  names: ReadonlyArray<string>,
  payments: ReadonlyArray<string>,
) {
  const rows = Map.groupBy(yield* readRows(written, names, payments.map(paymentKey)), ({ key }) => key)
  const records = new Map<string, PaymentRecord>()
  for (const id of payments) {
    const [row] = (rows.get(paymentKey(id)) ?? []).toSorted((a, b) => names.indexOf(a.action) - names.indexOf(b.action))
    if (row !== undefined) records.set(id, JSON.parse(row.payload!) as PaymentRecord)
  }
  return records
})

/** Finds the stored matches of these payments. It reads all that the runtime holds, because their payloads have no index. */
export const findStoredMatches = Effect.fnUntraced(function* (runtime: Store, payments: ReadonlySet<string>) {
  const found = new Map<string, Match>()
  for (let after = 0, isDone = payments.size === 0; !isDone;) {
    const rows = yield* runtime.read("read stored matches", (session) =>
      session.all<{ readonly pk: number | string; readonly payload: string | null }>(
        `select pk, payload from matches where pk > ? order by pk limit ${PAGE}`,
        [after],
      ),
    )
    for (const { payload } of rows) {
      if (!payments.has(paymentIdOf(payload ?? "") ?? "")) continue
      const match = JSON.parse(payload!) as Match
      found.set(match.id, match)
    }
    ;[after, isDone] = [Number(rows.at(-1)?.pk), rows.length < PAGE]
    yield* Effect.yieldNow
  }
  return [...found.values()]
})

/** The credits of an action, by the ids for which they were asked. */
export type Credits = ReadonlyMap<string, Omit<Credit, "equalBefore">>

/** Reads what a repair would ask the chain about these matches or payments, if the action has applied them. */
export const readCredits = Effect.fnUntraced(function* (
  written: Store,
  registry: Registry,
  action: string,
  ids: ReadonlyArray<string>,
): Effect.fn.Return<Credits, StoreFailed> {
  if (!registry.actions.has(action)) return new Map()
  const { former } = yield* readUndeclaredNames(written, registry, action)
  const names = [...registry.namesOf(action), ...former]
  const records = yield* readRecords(written, names, ids)
  const keyOf = (id: string) => records.get(id)?.applied.key ?? id
  const rows = new Map((yield* readRows(written, names, ids.map(keyOf))).map((row) => [row.key, row]))
  const survey = yield* Effect.cached(surveyApplied(written, names, []))
  return new Map(
    ids.flatMap((id) => {
      const row = rows.get(keyOf(id))
      if (row === undefined || row.key.startsWith("payment:")) return []
      const match = JSON.parse(row.payload!) as Match
      const otherMatches = Object.keys(records.get(id)?.standing ?? {}).filter((other) => other !== match.id)
      const neighbours = Effect.map(survey, ({ oldestOf }) => oldestOf(match.network).map((one) => one.match))
      return [[id, { match, otherMatches, neighbours }] as const]
    }),
  )
})
