/* What a restore revives, drops and holds back. The restored database is `main`, and the one before it `replaced`. */
import { Option, Record, Schema } from "effect"
import { silenceEnd, SilenceDefinition } from "../../model/routing.ts"
import { type AuditRow, auditStatement } from "../operations/audit.ts"
import { type Native, rows } from "../sqlite/native.ts"
import { column } from "./sqlite-file.ts"
import { RESOURCE_TABLES } from "./tables.ts"

/** What a restore changes that its operator should know about. Resources are named like `monitors/whales`. */
export interface Consequences {
  /** The silences that have not expired. */
  readonly silences: ReadonlyArray<SilenceDefinition>
  /** The ids of the disabled monitors. */
  readonly disabled: ReadonlyArray<string>
  /** The paused networks and sinks. */
  readonly paused: ReadonlyArray<string>
  /** The monitors and networks whose running backfill or recheck the restore has ended. */
  readonly interrupted: ReadonlyArray<string>
  /**
   * The resources that only the backup has. This list and the next four compare with the replaced database, and are
   * empty without a readable one.
   */
  readonly revived: ReadonlyArray<string>
  /** The resources that get their older definition back. */
  readonly reverted: ReadonlyArray<string>
  /** The networks and sinks among those whose confirmations change. */
  readonly revertedWaits: ReadonlyArray<string>
  /** The resources that only the replaced database has. */
  readonly dropped: ReadonlyArray<string>
  /** The networks and sinks that were paused only in the replaced database. */
  readonly unpaused: ReadonlyArray<string>
}

type DatabaseName = "main" | "replaced"

const parseSilence = Schema.decodeUnknownOption(Schema.fromJsonString(SilenceDefinition))

/**
 * The revision of each resource in a database, by its name. A list has no revision, so its newest entry stands for one.
 */
const revisionsIn = (native: Native, database: DatabaseName): ReadonlyMap<string, string> => {
  const selects = [
    ...RESOURCE_TABLES.map((table) => `SELECT '${table}/' || id, revision FROM ${database}.${table}`),
    `SELECT 'lists/' || list, max(seq) || kind || lines FROM ${database}.list_entries WHERE kind <> 'delete' GROUP BY list`,
  ]
  return new Map(rows<readonly [string, string]>(native, `${selects.join(" UNION ALL ")} ORDER BY 1`).all())
}

const pausedIn = (native: Native, database: DatabaseName): ReadonlyArray<string> =>
  column(
    native,
    `SELECT 'networks/' || network FROM ${database}.pipelines WHERE paused = 1
    UNION SELECT 'sinks/' || id FROM ${database}.sinks WHERE paused IS NOT NULL`,
  )

/** The networks and sinks whose confirmations differ between the restored database and the one before it. */
const changedWaits = (native: Native, earlier: DatabaseName): ReadonlyArray<string> =>
  Object.entries({ networks: "$.config.confirmations", sinks: "$.confirmations" }).flatMap(([table, path]) =>
    column(
      native,
      `SELECT '${table}/' || id FROM main.${table} b JOIN ${earlier}.${table} r USING (id)
      WHERE json_valid(b.definition) AND json_valid(r.definition)
      AND b.definition ->> '${path}' IS NOT r.definition ->> '${path}' ORDER BY id`,
    ),
  )

/** The monitors with a running backfill, and the networks with a running recheck. */
export const rereadingIn = (native: Native, database: DatabaseName): ReadonlyArray<string> =>
  column(
    native,
    `SELECT iif(recheck IS NULL, 'monitors/' || monitor, 'networks/' || network) FROM ${database}.rereads
    WHERE state = 'running'`,
  )

const without = (all: Iterable<string>, others: Iterable<string>) => [...new Set(all).difference(new Set(others))]

/**
 * Compares the restored database with the one that it replaces.
 * @param rereading what ran in `main` before a new generation ended it
 */
export const readConsequences = (
  native: Native,
  hasReplaced: boolean,
  rereading: ReadonlyArray<string>,
  now: number,
): Consequences => {
  const earlier = hasReplaced ? "replaced" : "main"
  const before = revisionsIn(native, earlier)
  const after = revisionsIn(native, "main")
  const silences = column(native, "SELECT definition FROM main.silences ORDER BY id").flatMap((text) =>
    Option.toArray(parseSilence(text)),
  )
  const expired = silences.filter((silence) => silenceEnd(silence) <= now).map(({ id }) => `silences/${id}`)
  const paused = pausedIn(native, "main")
  return {
    silences: silences.filter((silence) => silenceEnd(silence) > now),
    disabled: column(
      native,
      "SELECT id FROM main.monitors WHERE json_valid(definition) AND NOT definition ->> 'enabled' ORDER BY id",
    ),
    paused,
    interrupted: without([...rereading, ...rereadingIn(native, earlier)], rereadingIn(native, "main")),
    revived: without(after.keys(), [...before.keys(), ...expired]),
    reverted: [...after.keys()].filter((name) => before.has(name) && before.get(name) !== after.get(name)),
    revertedWaits: changedWaits(native, earlier),
    dropped: without(before.keys(), after.keys()),
    unpaused: without(pausedIn(native, earlier), paused).filter((name) => after.has(name)),
  }
}

/** How many names of each kind the audit log keeps. */
const MAX_NAMES = 100

const firstNames = (names: ReadonlyArray<string>): ReadonlyArray<string> =>
  names.length <= MAX_NAMES ? names : [...names.slice(0, MAX_NAMES), `and ${names.length - MAX_NAMES} more`]

/** Adds the restore to the audit log of the restored database. */
export const auditRestore = (
  native: Native,
  { time, isNewGeneration, ...given }: { time: number; isNewGeneration: boolean; file: string; mode: string },
  consequences: Consequences,
): void => {
  const names = Record.map({ ...consequences, silences: consequences.silences.map(({ id }) => id) }, firstNames)
  const row: AuditRow = {
    id: crypto.randomUUID(),
    time,
    actor: "the command line",
    operation: "restore",
    kind: null,
    resource: null,
    details: JSON.stringify({ arguments: given, before: null, after: { newGeneration: isNewGeneration, ...names } }),
    outcome: "SUCCEEDED",
    code: null,
    noEffect: false,
  }
  const [statement, ...values] = auditStatement([row])
  native.prepare(statement).run(...values)
}
