/* Adds and removes single addresses of a watch, as an update of its whole list. */
import { Effect, Predicate, Record, Result, Schema } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import type { PlainObject } from "../../model/input.ts"
import type { Problem } from "../../model/problem.ts"
import { addressKey, WatchDefinition } from "../../model/watch.ts"
import { Refused } from "../error.ts"
import { decodeDefinition } from "../input/decode-definition.ts"
import { canonicalAddress, type KnownNetworks, sourcesOf } from "./check.ts"

const WatchEdit = Schema.Struct({
  /** The addresses to add. For one that the watch has, a given key is replaced, and an omitted key stays. */
  add: Schema.optional(WatchDefinition.fields.addresses),
  /** The addresses to remove. Only `network` and `address` count. */
  remove: Schema.optional(WatchDefinition.fields.addresses),
})
/** The addresses that `Resources.changeWatch` adds to a watch and removes from it. */
export type WatchEdit = typeof WatchEdit.Encoded

/**
 * Applies an edit to the stored addresses of a watch. It returns the new `addresses`, and `locate`, which moves a
 * problem of that list to the place that the caller wrote, such as from `addresses.41.abi` to `add.0.abi`.
 */
export const editAddresses = Effect.fnUntraced(function* (
  { catalog, plugins }: Omit<KnownNetworks, "networks">,
  id: string,
  edit: WatchEdit,
) {
  const decoded = decodeDefinition(WatchEdit, edit)
  const problems = [...decoded.problems]
  const networks = new Map(catalog.networks.values().map(({ definition }) => [definition.id, definition] as const))
  const known = { catalog, plugins, networks }
  const stored = catalog.watches.all.get(id)
  const entries = new Map<string, { readonly entry: PlainObject; readonly addedAt?: string }>(
    stored?.definition.addresses.map((entry, i) => [
      addressKey({ ...entry, address: stored.canonical[i]! }),
      { entry },
    ]),
  )
  for (const verb of ["add", "remove"] as const) {
    const given = decoded.definition?.[verb] ?? []
    const sources = yield* sourcesOf(known, given)
    yield* forEachYielding(given, ({ network, address }, index) => {
      const place = `${verb}.${index}`
      const report = (key: string, message: string): void => void problems.push({ path: `${place}.${key}`, message })
      const source = sources.get(network)!
      if (typeof source === "string") return report("network", source)
      const canonical = canonicalAddress(known, source, { network, address })
      if (Result.isFailure(canonical)) return report("address", canonical.failure)
      const key = addressKey({ network, address: canonical.success })
      const { entry, addedAt } = entries.get(key) ?? {}
      if (verb === "add") {
        // Decoding has dropped the nulls that reset keys. The stored spelling stays, so that a repeat changes nothing.
        const keys = Record.filter(edit.add![index] as PlainObject, Predicate.isNotUndefined)
        entries.set(key, { entry: { ...entry, ...keys, address: entry?.["address"] ?? address }, addedAt: place })
      } else if (addedAt === undefined) entries.delete(key)
      else report("address", `is also ${addedAt}; an address cannot be both added and removed`)
    })
  }
  if (problems.length > 0) return yield* new Refused({ resource: `watch "${id}"`, problems })
  const edited = [...entries.values()]
  const locate = ({ path, message }: Problem): Problem => ({
    path: path.replace(/^addresses\.(\d+)/, (place, index) => edited[Number(index)]?.addedAt ?? place),
    message,
  })
  return { addresses: edited.map(({ entry }) => entry), locate }
})
