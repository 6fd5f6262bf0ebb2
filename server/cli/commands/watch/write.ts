import { join } from "node:path"
import { Effect, Record } from "effect"
import { counted, firstFew } from "../../../../core/base/for-server.ts"
import type { WatchedAddress } from "../../../../core/model/for-server.ts"
import { changeFiles, type Replacement } from "../../files/change-files.ts"
import type { NewFile } from "../../files/new-files.ts"
import { idOf, type ReadSeeds } from "../../runtime/offline.ts"
import { oneLine } from "../../terminal/table.ts"
import { refreshSchemas } from "../schema/write.ts"
import type { GivenAbi } from "./abi.ts"
import { type Completion, newWatchFile, replacementOf, type WatchSeed } from "./file.ts"
import type { Networks } from "./networks.ts"
import { labelOf } from "./report.ts"
import { putAddresses, type StoredWatch } from "./server.ts"

export const DEFAULT_ID = "protocol"

/** An address, and the watch that has it or will get it. */
export interface AddressPlacement {
  readonly entry: WatchedAddress
  /** The seed of the watch; undefined for a new file. */
  readonly watch: WatchSeed | undefined
  /** Its place in that watch, if it is there already. */
  readonly index?: number
}

/**
 * Changes the files. Returns the lines that say so.
 *
 * @param abi the file that all these addresses get as their ABI
 */
export const write = Effect.fnUntraced(function* (
  seeds: ReadSeeds,
  targets: ReadonlyArray<AddressPlacement>,
  taken: ReadonlySet<string>,
  abi?: GivenAbi["reference"],
) {
  const files: Array<NewFile> = []
  const lines: Array<string> = []
  const replacements = new Map<string, Replacement>()
  for (const [watch, own] of Map.groupBy(targets, (target) => target.watch)) {
    const added = own.flatMap(({ entry, index }) => (index === undefined ? [{ ...entry, ...(abi && { abi }) }] : []))
    const count = counted(added.length, "address", "addresses")
    if (watch === undefined) {
      files.push(newWatchFile(DEFAULT_ID, added))
      lines.push(`Wrote ${count} to ${join(seeds.directory, files[0]!.path)}.`)
      continue
    }
    const completed = new Map<number, Completion>()
    for (const { entry, index } of own.filter((target) => target.index !== undefined)) {
      const old = watch.addresses[index!]!
      const presets = Record.filter(entry.presets ?? {}, (_, name) => old.presets?.[name] === undefined)
      const name = Object.hasOwn(old, "name") ? undefined : entry.name
      const more = { ...(name && { name }), ...(abi && { abi }), ...(Record.size(presets) > 0 && { presets }) }
      if (Object.keys(more).length > 0) completed.set(index!, more)
    }
    const location = seeds.locationOf(watch.seed)
    const known = own.length - added.length
    if (added.length > 0) lines.push(`Added ${count} to ${location}.`)
    if (known > 0) lines.push(`${location} already has ${counted(known, "address", "addresses")} of these.`)
    if (known > 0 && abi) lines.push(oneLine(`${known === 1 ? "Its" : "Their"} ABI is now ${abi.file}.`))
    if (added.length + completed.size === 0) continue
    // One file may have several watches.
    const textOf = () => replacements.get(location)?.text ?? seeds.textOf(watch.seed)
    const replacement = yield* replacementOf({ ...seeds, textOf }, watch, { added, completed })
    replacements.set(location, { ...replacement, old: seeds.textOf(watch.seed) })
  }
  const removals = seeds
    .all("monitor")
    .filter((seed) => taken.has(idOf(seed)))
    .map((seed) => ({ location: seeds.locationOf(seed), old: seeds.textOf(seed) }))
  yield* changeFiles(seeds.directory, { replacements: [...replacements.values()], removals, files })
  return [...lines, ...(files.length > 0 ? yield* refreshSchemas(seeds.directory) : [])]
})

/** Puts back the addresses that a file has, and that were removed in the console or through the API. */
export const putBack = Effect.fnUntraced(function* (
  targets: ReadonlyArray<AddressPlacement>,
  stored: ReadonlyArray<StoredWatch>,
  { keyOf }: Networks,
) {
  const present = new Set(stored.flatMap(({ addresses }) => addresses.map(keyOf)))
  const lost = targets.filter(({ entry, index }) => index !== undefined && !present.has(keyOf(entry)))
  const lines: Array<string> = []
  for (const [watch, own] of Map.groupBy(lost, (target) => target.watch!)) {
    const current = stored.find(({ id }) => id === watch.id) ?? { ...watch, addresses: [], revision: "" }
    const entries = own.map(({ entry }) => entry)
    yield* putAddresses(current, [...current.addresses, ...entries])
    lines.push(oneLine(`The server lacked ${firstFew(entries.map(labelOf), 5)}, and watches that now.`))
  }
  return lines
})
