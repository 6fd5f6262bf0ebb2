/* Keeps a start with only some seed files from making one half of a change, where that half alone harms a ledger. */
import { isDeepStrictEqual } from "node:util"
import { Effect, Result } from "effect"
import { confirmationsOn } from "../../model/confirmations.ts"
import { NetworkDefinition } from "../../model/resource.ts"
import { covers } from "../../model/wait-order.ts"
import { decodeConfig } from "../../plugin/config/decode-config.ts"
import { Plugins } from "../../plugin/registry.ts"
import type { Catalog } from "../catalog.ts"
import type { CheckedSet, CurrentDefinitions } from "../check-definitions.ts"
import { Conflict } from "../error.ts"
import { shortensNetworkWait } from "../network-plugin.ts"
import { storedOf } from "../stored-definitions.ts"
import { idOf } from "./check.ts"
import { mayNarrow } from "./narrowing.ts"
import { fileOf } from "./origins.ts"
import { readSeedFiles, type Seed, type SeedFile } from "./read.ts"

/** A seed file that is left out. Its text is null if it cannot be read. */
export type OmittedFile = Omit<SeedFile, "text"> & { readonly text: string | null }

/** Whether a set may shorten the wait of a stored network or sink. */
const shortensWait = (catalog: Catalog, plugins: Plugins["Service"], set: CheckedSet): boolean =>
  set.networks.some(({ definition }) => {
    const before = catalog.networks.get(definition.id)?.definition ?? definition
    return shortensNetworkWait(plugins, before, definition)
  }) ||
  set.sinks.some(({ definition: { id, confirmations } }) =>
    catalog.networks
      .keys()
      .some(
        (network) =>
          !covers(
            confirmationsOn(confirmations, network) ?? 0,
            confirmationsOn(catalog.sinkWaits.get(id), network) ?? 0,
          ),
      ),
  )

/** Whether a seed gives its stored sink another wait, or its stored network a longer one. */
const changesWait = (catalog: Catalog, plugins: Plugins["Service"], seed: Seed): boolean => {
  if (seed.kind === "sink")
    return !isDeepStrictEqual(seed.input["confirmations"] ?? 0, catalog.sinkWaits.get(idOf(seed)))
  if (seed.kind !== "network") return false
  const before = catalog.networks.get(idOf(seed))!.definition
  const after = Result.getOrElse(decodeConfig(NetworkDefinition, seed.input), () => before)
  // Leaving the seed out is a change from its wait to the stored one.
  return shortensNetworkWait(plugins, after, before)
}

/**
 * Fails if a set may depend on a file that is left out. For example, the set lowers a network's confirmations to 0, and
 * the file gives the ledger's sink its 12. Or the set takes a token from a monitor, and the file has that token's new monitor.
 * Any other draft that concerns no stored resource is no reason, unless it cannot be read.
 */
export const requireIndependent = Effect.fnUntraced(function* (
  current: CurrentDefinitions,
  set: CheckedSet,
  omitted: ReadonlyArray<OmittedFile>,
) {
  const { catalog } = current
  const plugins = yield* Plugins
  const isShorter = shortensWait(catalog, plugins, set)
  const mayFeedSink = set.monitors.length + set.routes.length + set.watches.length > 0
  const isNarrower = mayNarrow(catalog, set)
  for (const file of omitted) {
    const { kind, path } = file
    const isUnread = file.text === null
    const text = file.text ?? ""
    if (kind === "silence") continue
    const { seeds, problems } = yield* readSeedFiles([{ ...file, text }])
    const changed = seeds.filter((seed) => catalog.seeds.recordOf(kind, idOf(seed))?.hash !== seed.hash)
    const conflict = new Conflict({ reason: `without ${path}, their changes could send matches early or lose them` })
    const mayTakeOver =
      ["monitor", "watch", "list"].includes(kind) && (isUnread || problems.length + changed.length > 0)
    if (isNarrower && mayTakeOver) return yield* conflict
    if (kind === "list") continue
    const edits = changed.filter((seed) => storedOf(current, kind, idOf(seed)) !== undefined)
    const isBroken = problems.length > 0 || text === ""
    const mayEdit =
      isBroken &&
      (isUnread ||
        catalog.seeds.records.some((record) => fileOf(record.path) === path) ||
        text.split(/[\s"'[\]{},:]+/).some((word) => storedOf(current, kind, word) !== undefined))
    const mayNameWait = isUnread ? kind === "sink" || kind === "network" : text.includes("confirmations")
    const mayAddWait = (mayEdit && mayNameWait) || edits.some((seed) => changesWait(catalog, plugins, seed))
    const mayReplace = isNarrower && kind === "monitor" && mayEdit
    if ((isShorter && (mayEdit || edits.length > 0)) || (mayFeedSink && mayAddWait) || mayReplace)
      return yield* conflict
  }
})
