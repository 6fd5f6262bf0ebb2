import { hash } from "node:crypto"
import { Option, Schema } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { withoutDefaults } from "../../definitions/seeds/export.ts"
import { isFile, REPLACED } from "../../definitions/seeds/origins.ts"
import type { Seed } from "../../definitions/seeds/read.ts"
import { keyOfWritten } from "../../definitions/watches/leftovers.ts"
import { canonicalJson, revisionOf } from "../../model/canonical.ts"
import { type Derivation, WatchDefinition } from "../../model/watch.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { choicesOf } from "./choices.ts"
import { stateOf } from "./state.ts"

/**
 * Whether an applied folder has given a monitor up to a watch. Edits of that monitor do not count, because a folder
 * undoes them.
 */
export const isHandedOver = ({ seeds }: Catalog, id: string): boolean =>
  seeds.recordOf("monitor", id)?.path === REPLACED

/**
 * Whether a watch may take over a stored monitor: it was handed over, or its seed file is gone and nobody has edited it
 * through the API since that file was applied. A disabled monitor is never adopted, because nobody could enable it
 * again.
 */
export const isAdoptable = (catalog: Catalog, id: string): boolean => {
  const { seeds, monitors } = catalog
  const record = seeds.recordOf("monitor", id)
  const definition = monitors.get(id)?.stored.definition
  if (record === undefined || !definition?.enabled) return false
  if (isHandedOver(catalog, id)) return true
  if (!isFile(record.path) || !seeds.isLeft("monitor", id)) return false
  // The hash is of what the file said, without defaults. That of a JSON file is of its text, so it counts as edited.
  const gate =
    definition.gate && Object.fromEntries(Object.entries(definition.gate).filter(([, value]) => value !== null))
  return hash("sha256", canonicalJson({ ...withoutDefaults(definition), ...(gate && { gate }) }), "hex") === record.hash
}

/** The monitors that an address would derive, if they were not those of a seed file or of the API. */
export const leftAlone = (derivation: Derivation): ReadonlyArray<string> =>
  Object.keys(stateOf(derivation).monitors).filter((id) => !derivation.monitors.includes(id))

const decodeWatch = Schema.decodeUnknownOption(WatchDefinition)

/**
 * Tells whether the watches among some seeds may derive a stored monitor. Until an address is derived with its choices,
 * that is any monitor of its network whose id starts as generated ones do.
 */
export const mayBeDerivedBy = (catalog: Catalog, plugins: Plugins["Service"], seeds: ReadonlyArray<Seed>) => {
  const known = new Set<string>()
  const undecided = new Set<string>()
  for (const watch of seeds.flatMap(({ kind, input }) =>
    kind === "watch" ? Option.toArray(decodeWatch(input)) : [],
  )) {
    for (const entry of watch.addresses) {
      const derivation = catalog.watches.derivations.get(
        keyOfWritten(catalog, plugins, entry.network, entry.address) ?? "",
      )
      if (derivation === undefined || stateOf(derivation).choices !== revisionOf(choicesOf(watch, entry)))
        undecided.add(entry.network)
      else for (const id of leftAlone(derivation)) known.add(id)
    }
  }
  return (id: string): boolean => {
    const { enabled, network } = catalog.monitors.get(id)!.stored.definition
    return enabled && (known.has(id) || (undecided.has(network) && id.startsWith(`${network}-`)))
  }
}

/** The note that says why a watch leaves a monitor alone, and how to hand it over. */
export const leftAloneText = ({ seeds }: Catalog, id: string): string => {
  const file = seeds.isLeft("monitor", id) ? null : seeds.fileOf("monitor", id)
  return file === null
    ? `The monitor ${id} may have been made or edited by hand, so the watch leaves it alone. Delete it to have it derived.`
    : `The monitor ${id} is defined by ${file}, so the watch leaves it alone. Delete that file to hand it over.`
}
