/* Reads the ledger's side of a comparison: exported rows, or the matches that an action has applied. */
import { fstatSync, statSync } from "node:fs"
import { Clock, Effect, Result, Stream } from "effect"
import type { MatchFacts, Transfer } from "../../../../core/model/for-server.ts"
import { follow } from "../../client/ask.ts"
import { type CommandFailed, failed } from "../../client/command-failed.ts"
import { operation } from "../../client/operation.ts"
import type { Evidenced } from "./fates.ts"
import { readLedgerRows } from "./rows.ts"
import type { Setting } from "./setting.ts"

const APPLIED = operation(`subscription ($action: ID!) {
  appliedMatches(action: $action) {
    match: matchId monitor network paymentId chain block hash fingerprint formerName transfer { address asset amount }
  }
}`)

/** One credit in a ledger. */
export interface Entry extends Partial<Transfer>, Pick<MatchFacts, "block" | "hash"> {
  /** The id of a match or of a payment. */
  readonly id: string
  /** The values in a row's further columns of ids. */
  readonly otherIds?: ReadonlyArray<string>
  /** Whether its asset was read from a column `token`, which nobody has declared to be the asset. */
  readonly isAssetInferred?: boolean
  /** Its line in the file, if it is a row. */
  readonly line?: number
  /** Whether it is a row without an amount, in a file that has amounts. */
  readonly lacksAmount?: boolean
  /** The columns that its file has left out, if it is a row. */
  readonly omitted?: ReadonlyArray<string>
  /** The match for which it was made, if that is known. */
  readonly facts?: Evidenced
  /** The name under which it was applied, if no action has that name now. */
  readonly formerName?: string
}

export interface Snapshot {
  readonly entries: ReadonlyArray<Entry>
  /** The time from which deliveries may be missing from it, in ms since 1970. */
  readonly asOf: number
}

/** When a file was written, or null for a pipe. */
const writtenAt = (path: string): number | null => {
  const stats = Result.getOrUndefined(Result.try(() => (path === "-" ? fstatSync(0) : statSync(path))))
  return stats?.isFile() ? stats.mtimeMs : null
}

export const readRows = Effect.fnUntraced(function* ({
  rows: path,
  columns,
  graceMs,
}: Setting): Effect.fn.Return<Snapshot | null, CommandFailed> {
  if (path === null) return null
  const asOf = (writtenAt(path) ?? (yield* Clock.currentTimeMillis)) - graceMs
  const { rows, omitted } = yield* readLedgerRows(path, columns)
  const hasAmounts = rows.some(({ amount }) => amount !== undefined)
  const entries = rows.map(({ amount, hash = null, ...row }) => ({
    ...row,
    hash,
    omitted,
    ...(amount === undefined ? { lacksAmount: hasAmounts } : { amount: `${amount}` }),
  }))
  return { entries, asOf }
})

/** Gives a row with several columns of ids the id that one of these matches has, since its own may have the same shape. */
export const withKnownIds = (rows: Snapshot | null, matches: ReadonlyArray<MatchFacts>): Snapshot | null => {
  if (!rows?.entries.some(({ otherIds }) => otherIds !== undefined)) return rows
  const known = new Set(matches.flatMap(({ match, paymentId }) => [match, paymentId]))
  const entries = rows.entries.map((entry) => ({
    ...entry,
    id: [entry.id, ...(entry.otherIds ?? [])].find((id) => known.has(id)) ?? entry.id,
  }))
  return { ...rows, entries }
}

/** Reads what the action has applied on all networks. Returns null for a ledger of which the runtime keeps no such record. */
export const readApplied = Effect.fnUntraced(function* ({
  server,
  ledger,
  rows,
}: Setting): Effect.fn.Return<Snapshot | null, CommandFailed> {
  if (ledger.kind === "sink") return null
  const asOf = yield* Clock.currentTimeMillis
  const noRecord = `action "${ledger.name}" is no Action.whileStanding, so nothing records what it holds; export its rows, and pass them with --rows`
  return yield* follow(server, APPLIED, { action: ledger.name }).pipe(
    Stream.map(({ appliedMatches: { formerName, ...match } }): Entry => {
      const facts = { ...match, block: match.block === null ? null : Number(match.block) }
      return {
        id: facts.match,
        block: facts.block,
        hash: facts.hash,
        facts,
        ...(formerName !== null && { formerName }),
      }
    }),
    Stream.runCollect,
    Effect.map((entries) => ({ entries, asOf })),
    Effect.catchIf(
      ({ code }) => code === "NOT_FOUND",
      () => (rows === null ? Effect.fail(failed(noRecord)) : Effect.succeed(null)),
    ),
  )
})
