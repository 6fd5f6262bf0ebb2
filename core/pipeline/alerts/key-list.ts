import { LONGEST_KEY } from "../../predicate/key.ts"
import type { CompiledMonitor } from "../matcher.ts"

/** The list whose members are the keys of a gate. */
export interface KeyList {
  readonly has: (key: string) => boolean
  /** The keys that may have joined or left after a version, and the current version. */
  readonly changedSince: (version: number) => { readonly keys: ReadonlyArray<string>; readonly version: number }
}

/** Gates use the current members in every primary, so that a reorganisation does not fire a removed key again. */
const NOW = Number.MAX_SAFE_INTEGER

/** The list in the gate's `keys`, or else the one to which the selector limits the field in `by`. */
export const keyListOf = ({ gate, lists }: CompiledMonitor): KeyList | null => {
  const by = gate?.gate.by?.trim()
  if (lists === undefined || by === undefined) return null
  const use =
    lists.uses.find(({ path }) => path === "gate.keys") ?? lists.uses.find(({ field }) => by === field?.join("."))
  if (use === undefined) return null
  const view = lists.views(use)
  return {
    // A selector's list does not know hashed keys, but has filtered their events already.
    has: (key) => view.has(key, NOW) || (key.length > LONGEST_KEY && use.path !== "gate.keys"),
    changedSince: (known) => {
      const { values, version } = lists.changedSince(use.list, known)
      return { keys: use.encode === undefined ? values : values.map(use.encode), version }
    },
  }
}
