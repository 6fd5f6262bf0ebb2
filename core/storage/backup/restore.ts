import { basename } from "node:path"
import { Clock, Effect } from "effect"
import { type Cursor, minCursor } from "../../model/cursor.ts"
import type { Hold } from "../../model/hold/hold.ts"
import { firstNumber, GENERATION, generationAt, RECORDS_LOST, restoredAt } from "../generation.ts"
import { unknownMigration } from "../migrations/index.ts"
import { readExpectedHold } from "../operations/holds.ts"
import { type Native, rows } from "../sqlite/native.ts"
import { makeRunner } from "../sqlite/queries/runner.ts"
import { auditRestore, type Consequences, readConsequences, rereadingIn } from "./consequences.ts"
import { haveActionsWrittenSince, wereRecordsLostSince, WOULD_WRITE_AGAIN } from "./credit-records.ts"
import type { Database } from "./database.ts"
import { attempt, isDamage, MaintenanceFailed } from "./error.ts"
import { readUsedFeatures, type UsedFeatures } from "./features.ts"
import { checksumHolds, isStandardInput, openablePath, workFile } from "./file.ts"
import { continuesBackup, forgottenAfter, rolledBackAfter, wasRestoredSince } from "./lineage.ts"
import {
  cancelAutoReplays,
  holdAfterRestore,
  markRestored,
  resumeCursor,
  setCounter,
  startGeneration,
} from "./new-generation.ts"
import { readWebhooksWithoutResets } from "./payment-webhooks.ts"
import { column, counterOf, isIntact, migrationsOf, raiseLastKey, snapshot, tablesOf, useFile } from "./sqlite-file.ts"
import { COUNTERS, GENERATED_KEYS, isForeign } from "./tables.ts"
import { type FixedFields, type TakenOver, takeOver } from "./take-over.ts"
import { timeOfBackup } from "./time.ts"

/**
 * - `auto`: take over the progress of the replaced database if possible, and otherwise start a new generation.
 * - `move`: nothing has run since the backup, so no new generation is needed.
 * - `new-generation`: take over nothing.
 */
export type RestoreMode = "auto" | "move" | "new-generation"

export interface RestoredNetwork {
  readonly id: string
  /** The network's cursor in the backup. Null if it had not started. */
  readonly cursor: Cursor | null
  /** Whether nothing tells what the network delivered after the backup. */
  readonly isLost: boolean
}

export interface Restored extends Consequences {
  /** The time up to which the backup has every change, in ISO 8601. Null if it is unknown. */
  readonly time: string | null
  readonly networks: ReadonlyArray<RestoredNetwork>
  readonly isNewGeneration: boolean
  readonly takenOver: TakenOver | null
  /** Whether a backup was moved although its server had not stopped cleanly, and so may have run on. */
  readonly isUnsafeMove: boolean
  /** Where a reset, rewind or reorg has taken receivers back to since the backup, if that is before its end. */
  readonly forgotten: ReadonlyArray<{ readonly network: string; readonly after: Cursor; readonly start: Cursor | null }>
  /** The signed webhooks that get payments and have no `resets`. */
  readonly webhooksWithoutResets: ReadonlyArray<string>
  /** How many dead letters of payments are no longer replayed automatically. */
  readonly cancelledReplays: number
  /** Whether the program's tables may have writes whose records are lost, so that deliveries to its actions are parked. */
  readonly losesRecords: boolean
  readonly uses: UsedFeatures
  /** The hold that the next start is expected to find. */
  readonly hold: Hold | null
  /** The file that holds the replaced database. */
  readonly keptAs: string | null
  /** An embedding program's tables that are in the backup and were not restored. */
  readonly leftOut: ReadonlyArray<string>
}

export const nameOfBackup = (file: string): string => (isStandardInput(file) ? "standard input" : file)

/** Checks a backup, reads its time, and copies it to a work file with the current migrations. */
const unpack = Effect.fnUntraced(function* (given: string, place: string) {
  const file = nameOfBackup(given)
  const damaged = new MaintenanceFailed({ reason: `${file} is damaged or is not a backup. Restore another backup` })
  const work = yield* workFile(place)
  return yield* Effect.gen(function* () {
    const path = yield* openablePath(given, place)
    if (!(yield* checksumHolds(path))) return yield* damaged
    const { native } = yield* useFile(path)
    const executed = yield* attempt(`read ${file}`, () => (isIntact(native) ? migrationsOf(native) : []))
    if (executed.length === 0) return yield* damaged
    const newer = unknownMigration(executed)
    if (newer !== undefined) {
      const reason = `${file} holds migration '${newer}' of a newer version. Restore it with that version`
      return yield* new MaintenanceFailed({ reason })
    }
    yield* snapshot(native, file, work)
    const { orm } = yield* useFile(work)
    yield* attempt(`migrate the copy of ${file}`, () => orm.migrator.up())
    return { work, time: yield* timeOfBackup(path) }
  }).pipe(
    Effect.mapError((error) => (isDamage(error) ? damaged : error)),
    Effect.scoped,
  )
})

interface Request {
  readonly file: string
  readonly mode: RestoreMode
  readonly fixed: FixedFields
  readonly now: number
  /** The time of the backup, in ISO 8601. */
  readonly time: string | null
  readonly bringsOwnTables: boolean
}

/** The cursor after which a network started. A rewind to before it must move the start. */
const startIn = (native: Native, network: string): Cursor | null => {
  const select = "SELECT start_primary, start_secondary FROM pipelines WHERE network = ? AND start_primary IS NOT NULL"
  const start = rows<readonly [number, number]>(native, select).get(network)
  return start === undefined ? null : { primary: start[0], secondary: start[1] }
}

/** Turns the copy of a backup into the restored database. */
const prepare = (
  native: Native,
  replaced: string | null,
  { file, mode, fixed, now, time, bringsOwnTables }: Request,
) => {
  const generation = generationAt(now)
  const { runQueries } = makeRunner(native)
  const inBackup = column(native, "SELECT id FROM networks ORDER BY id").map((id) => ({
    id,
    cursor: runQueries(resumeCursor(id)),
  }))
  if (replaced !== null) native.prepare("ATTACH ? AS replaced").run(replaced)
  native.exec("BEGIN")
  const isSuperseded = replaced !== null && wasRestoredSince(native)
  const isContinued = replaced !== null && continuesBackup(native)
  const takenOver = isContinued && mode !== "new-generation" ? takeOver(native, fixed) : null
  const isAllLost = takenOver === null && (mode !== "move" || isSuperseded)
  const networks = inBackup.map((network) => ({
    ...network,
    isLost: takenOver === null ? isAllLost : !takenOver.networks.includes(network.id),
  }))
  const lost = networks.filter(({ isLost }) => isLost)
  const forgotten = lost.flatMap(({ id, cursor }) => {
    const cursors = [
      isSuperseded ? forgottenAfter(native, id) : null,
      isContinued && isAllLost && cursor !== null ? rolledBackAfter(native, id, cursor) : null,
    ].filter((after) => after !== null)
    return cursors.length === 0 ? [] : [{ network: id, after: cursors.reduce(minCursor), start: startIn(native, id) }]
  })
  const isRelated = isContinued || isSuperseded
  if (isAllLost && isRelated && haveActionsWrittenSince(native)) throw new RangeError(WOULD_WRITE_AGAIN)
  const areTablesBack = bringsOwnTables && tablesOf(native).some(isForeign)
  const losesRecords = isAllLost && (isRelated ? wereRecordsLostSince(native) : !areTablesBack)
  const isNewGeneration = isAllLost || lost.length > 0
  if (isNewGeneration) {
    const last = counterOf(native, GENERATION) ?? 0
    if (generation <= last) {
      throw new RangeError(`the clock is not after ${new Date(restoredAt(last)).toISOString()}, so ids could repeat`)
    }
    const ids = lost.map(({ id }) => id)
    runQueries(startGeneration(generation, ids))
    runQueries(holdAfterRestore(now, time === null ? null : Date.parse(time)))
    if (losesRecords) runQueries(setCounter(RECORDS_LOST, generation))
    for (const name of COUNTERS) runQueries(setCounter(name, firstNumber(generation)))
    for (const { table } of GENERATED_KEYS) raiseLastKey(native, table, firstNumber(generation))
  }
  const rereading = rereadingIn(native, "main")
  for (const { id } of lost) runQueries(markRestored(id))
  const broughtBack = takenOver === null ? networks : lost
  const cancelledReplays = broughtBack.reduce((sum, { id }) => sum + runQueries(cancelAutoReplays(id)), 0)
  const hasOwners = column(native, "SELECT network FROM pipelines WHERE lease_owner IS NOT NULL").length > 0
  const consequences = readConsequences(native, replaced !== null, rereading, now)
  const uses = readUsedFeatures(native, isContinued)
  auditRestore(native, { time: now, file: basename(file), mode, isNewGeneration }, consequences)
  // The owners in the backup are gone, and the next server need not wait for their leases.
  native.exec(`UPDATE pipelines SET epoch = epoch + 1, lease_owner = NULL, lease_until = 0;
    UPDATE blockwatcher_action_deliveries SET lease_until = 0 WHERE state = 'running';
    COMMIT`)
  return {
    networks,
    isNewGeneration,
    takenOver,
    forgotten,
    ...consequences,
    webhooksWithoutResets: readWebhooksWithoutResets(native),
    cancelledReplays,
    losesRecords: losesRecords && column(native, "SELECT 1 FROM blockwatcher_known_actions LIMIT 1").length > 0,
    uses,
    hold: runQueries(readExpectedHold()),
    isUnsafeMove: hasOwners && takenOver === null && !isAllLost,
  }
}

/**
 * Restores a backup of this or any earlier release. All work is done on a copy, and the database changes in one atomic step
 * at the end. The work files and the copy of the replaced database are at the database's `workPlace`.
 */
export const restore = Effect.fnUntraced(function* (
  database: Database,
  file: string,
  mode: RestoreMode,
  fixed: FixedFields = {},
) {
  const place = yield* database.workPlace(file)
  const { work, time } = yield* unpack(file, place)
  const now = yield* Clock.currentTimeMillis
  const keepAs = `${place}.replaced-${new Date(now).toISOString().replaceAll(/[-:.]/g, "")}`
  const target = yield* database.lockForRestore(keepAs)
  const generation = generationAt(now)
  const prepared = yield* Effect.gen(function* () {
    const replaced = target.state === "readable" ? (yield* unpack(keepAs, place)).work : null
    const { native } = yield* useFile(work)
    const request = { file, mode, fixed, now, time, bringsOwnTables: target.bringsOwnTables === true }
    return yield* attempt(`restore ${file}`, () => prepare(native, replaced, request))
  }).pipe(Effect.scoped)
  // Another restore in the same second would start the same generation.
  if (prepared.isNewGeneration) yield* Effect.sleep(restoredAt(generation) + 1 - (yield* Clock.currentTimeMillis))
  const leftOut = yield* target.replace(work)
  return { ...prepared, time, keptAs: target.state === "empty" ? null : keepAs, leftOut } satisfies Restored
}, Effect.scoped)
