/*
 * Releases up to 0.4.0 kept no former revision of a monitor, but their audit log may still have its definition.
 *
 * A migration must give the same result in every release, yet this one needs the model to decode a definition and to
 * compute a sum's limit. `ReleasedMonitor` guards the keys, and recover-revisions.test.ts the resulting values.
 */
import { Predicate, Record, Result, Struct } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import { MonitorDefinition } from "../../model/resource.ts"
import { decodeConfig } from "../../plugin/config/decode-config.ts"
import { resolveGate } from "../../rules/gates/resolve-gate.ts"

type Execute = (statement: string, values?: Array<unknown>) => Promise<ReadonlyArray<Readonly<Record<string, any>>>>

type ReleasedGate = { readonly by: string | null } & (
  | { readonly type: "threshold"; readonly count: number }
  | { readonly type: "max_once" }
  | { readonly type: "sum"; readonly of: string; readonly above: string | number; readonly window: string }
  | { readonly type: "edge" }
  | { readonly type: "absence"; readonly window: string }
)

/** The keys that every monitor of 0.4.0 has after decoding, and its severity. Do not update this type. */
interface ReleasedMonitor {
  readonly id: string
  readonly network: string
  readonly selector: Readonly<Record<string, unknown>>
  readonly predicate: string | null
  readonly gate: ReleasedGate | null
  readonly enabled: boolean
  readonly severity?: "info" | "warning" | "critical"
}

const withoutUnits = (read: unknown) => (Predicate.isObject(read) ? Struct.omit(read, ["decimals", "unit"]) : read)

/** The match revisions that a monitor may have had. Only 0.4.0 left the units of reads out of them. */
const matchRevisionsOf = ({ network, selector, predicate, gate }: ReleasedMonitor): ReadonlyArray<string> => {
  const { reads } = selector
  const plain = Predicate.isObject(reads) ? { ...selector, reads: Record.map(reads, withoutUnits) } : selector
  return [selector, plain].map((one) =>
    revisionOf({ network, selector: one, predicate, gate: gate && resolveGate(gate) }),
  )
}

/**
 * The definition that an entry of the audit log replaced. Null if it has none that is valid.
 *
 * This stops compiling when the model loses a key of `ReleasedMonitor`, or gains one that is required or has a default.
 * Either would change the revisions, so give this file a copy of the old schema then.
 */
const replacedIn = (details: string): ReleasedMonitor | null => {
  const decoded = Result.try(() => Result.getOrThrow(decodeConfig(MonitorDefinition, JSON.parse(details).before)))
  const released: ReleasedMonitor | null = Result.getOrNull(decoded)
  return released satisfies MonitorDefinition | null
}

/** Selects the match revisions that have ended but still have stored matches, in the order of their last match. */
const ENDED = `select m.network, m.monitor, m.revision, max(m.pk) as last from matches m
  where not exists (select 1 from monitors o where o.id = m.monitor and o.match_revision = m.revision)
  group by m.network, m.monitor, m.revision order by last`

/** Selects a monitor's last 1,000 edits. One that was edited more often has lost its oldest matches' revisions. */
const REPLACED = `select details from blockwatcher_audit
  where resource = ? and no_effect = 0 and kind = 'monitor' and outcome = 'SUCCEEDED' order by seq desc limit 1000`

const INSERT = `insert into monitor_revisions
  (network, monitor, number, revision, match_revision, severity, until_pk, until_primary, definition)
  values (?, ?, ?, ?, ?, ?, ?, 0, ?)`

/** Keeps the last definition with each match revision that a stored match has. */
export const recoverRevisions = async (execute: Execute): Promise<void> => {
  for (const [monitor, ended] of Map.groupBy(await execute(ENDED), (row) => row["monitor"])) {
    const known = new Map<string, ReleasedMonitor>()
    for (const { details } of (await execute(REPLACED, [monitor])).toReversed()) {
      const definition = replacedIn(details)
      if (definition !== null) for (const revision of matchRevisionsOf(definition)) known.set(revision, definition)
    }
    for (const [i, { network, revision, last }] of ended.entries()) {
      const definition = known.get(revision)
      if (definition === undefined) continue
      const values = [
        revisionOf(definition),
        revision,
        definition.severity ?? "warning",
        Number(last),
        JSON.stringify(definition),
      ]
      await execute(INSERT, [network, monitor, i + 1, ...values])
    }
  }
}
