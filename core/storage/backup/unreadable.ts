/*
 * The definitions that keep an earlier release from starting, because it decodes them all before it runs anything.
 * A downgrade refuses them. Dropping a key instead would hide events without a word, and change the revision that the
 * stored alerts belong to. unsupported.ts lists what an earlier release can store, but not run. That keeps it
 * from starting only if a seed has it.
 */
import { Effect } from "effect"
import type { MonitorDefinition, NetworkDefinition, SinkDefinition } from "../../model/resource.ts"
import type { Derivation, WatchDefinition } from "../../model/watch.ts"
import { attempt, MaintenanceFailed } from "./error.ts"
import { refuseOwedWork } from "./owed-work.ts"
import { jsonIn, useFile } from "./sqlite-file.ts"
import { findUnsupported, monitorsKeptAt, unsupportedFeaturesOf } from "./unsupported.ts"
import { refuseWaits } from "./waits.ts"

interface Edits {
  readonly monitor?: (monitor: MonitorDefinition) => ReadonlyArray<string>
  readonly sink?: (sink: SinkDefinition) => ReadonlyArray<string>
  readonly watch?: (watch: WatchDefinition) => ReadonlyArray<string>
}

/**
 * The instructions to remove those of these keys that a monitor's gate has.
 * @param keys the names in seed files, by the names in stored definitions
 */
const removeGateKeys = ({ id, gate }: MonitorDefinition, keys: Readonly<Record<string, string>>) =>
  Object.entries(keys).flatMap(([key, name]) => (gate != null && key in gate ? `remove gate.${name} from "${id}"` : []))

/** The edits that a definition needs for a release, by its last migration. Each covers one step of a downgrade. */
const EDITS: Readonly<Record<string, Edits>> = {
  "0026-seed-bases": {
    watch: ({ id, addresses }) =>
      addresses.some((address) => "abi" in address) ? [`remove each abi from the addresses of the watch "${id}"`] : [],
  },
  "0023-acknowledged": {
    monitor: (monitor) => removeGateKeys(monitor, { criticalWhen: "critical_when", incident: "incident" }),
  },
  "0018-resource-changes": { monitor: (monitor) => removeGateKeys(monitor, { repeatWhen: "repeat_when" }) },
  "0007-rules": {
    monitor: (monitor) =>
      monitor.gate?.type === "sum" && !/^\d+$/.test(`${monitor.gate.above}`)
        ? [`write gate.above of "${monitor.id}" in digits`]
        : removeGateKeys(monitor, { distinct: "distinct" }),
  },
  "0006-events": {
    monitor: ({ id, gate }) =>
      gate == null || gate.type === "threshold" || gate.type === "max_once"
        ? []
        : [`remove the ${gate.type} gate from "${id}"`],
    sink: (sink) => ("resets" in sink ? [`remove resets from the sink "${sink.id}"`] : []),
  },
}

/**
 * Fails if the release with this last migration would not start with the definitions in a copy of the database, or could
 * not run a derived monitor. Nobody can edit such a monitor, and it would stop its whole network.
 */
export const refuseUnreadable = Effect.fnUntraced(function* (database: string, migration: string, copy: string) {
  if (migration === "0028-unconfirmed") yield* refuseOwedWork(database, copy)
  if (migration === "0026-seed-bases") yield* refuseWaits(database, copy)
  const { native } = yield* useFile(copy)
  const read = <Row>(table: string, field?: string) =>
    attempt(`read the copy of ${database}`, () => jsonIn<Row>(native, table, field))
  const edits = EDITS[migration]
  const derivations = yield* read<Derivation>("derivations", "derivation")
  const monitors = monitorsKeptAt(migration, yield* read<MonitorDefinition>("monitors"), derivations)
  const sinks = yield* read<SinkDefinition>("sinks")
  const declaredWatches = yield* read<WatchDefinition>("watches")
  const modules = new Map((yield* read<NetworkDefinition>("networks")).map(({ id, module }) => [id, module]))

  const cannotRun = new Set(
    monitors
      .filter((one) => unsupportedFeaturesOf(migration, one, modules.get(one.network)).length > 0)
      .map(({ id }) => id),
  )
  const watches = new Set(
    derivations.filter((one) => one.monitors.some((id) => cannotRun.has(id))).map(({ watch }) => watch),
  )
  const derived = new Set(derivations.flatMap((one) => one.monitors))
  // Going back further only warns of these, as the command of 0.5.0 does.
  const unsupported = migration >= "0026-seed-bases" ? yield* findUnsupported(migration, copy) : []
  const ownEdits = [
    ...unsupported.map(({ kind, id, features }) => `remove ${features} from the ${kind} "${id}"`),
    ...monitors.filter(({ id }) => !derived.has(id)).flatMap((monitor) => edits?.monitor?.(monitor) ?? []),
    ...sinks.flatMap((sink) => edits?.sink?.(sink) ?? []),
    ...declaredWatches.flatMap((watch) => edits?.watch?.(watch) ?? []),
  ]
  if (watches.size === 0 && ownEdits.length === 0) return

  const deletions = Array.from(watches, (id) => `send \`mutation { deleteWatch(id: "${id}") }\` to the API`)
  const sentences = [
    `cannot downgrade ${database}: the previous release would not start with all that is stored. Nothing was changed`,
    `Start this version again, and do this first: ${[...deletions, ...ownEdits].join("; ")}`,
    ...(ownEdits.length > 0 ? ["Make each edit in the seed file, if there is one"] : []),
    "Then stop it, and run `downgrade` again",
    ...(watches.size > 0
      ? ["A deleted watch guards nothing, so write monitors for its addresses with the `add` of the previous release"]
      : []),
  ]
  return yield* new MaintenanceFailed({ reason: sentences.join(". ") })
}, Effect.scoped)
