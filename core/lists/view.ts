import type { ListUse, ListView } from "../plugin/lists.ts"
import type { List, Timeline } from "./list.ts"

type Encode = NonNullable<ListUse["encode"]>

/** The values whose encoded text differs from them, by that text. It covers the first `size` values of a list. */
interface Aliases {
  size: number
  readonly indexes: Map<string, ReadonlyArray<number>>
}

const cache = new WeakMap<List, WeakMap<Encode, Aliases>>()

const aliasesOf = (list: List, encode: Encode): Aliases["indexes"] => {
  let ofList = cache.get(list)
  if (ofList === undefined) cache.set(list, (ofList = new WeakMap()))
  let aliases = ofList.get(encode)
  if (aliases === undefined) ofList.set(encode, (aliases = { size: 0, indexes: new Map() }))
  for (; aliases.size < list.values.size; aliases.size++) {
    const value = list.values.at(aliases.size)
    const text = encode(value)
    if (text !== value) aliases.indexes.set(text, [...(aliases.indexes.get(text) ?? []), aliases.size])
  }
  return aliases.indexes
}

/** Whether a value with this text passes the test. */
export const someValue = (list: List, text: string, encode: Encode | undefined, test: (index: number) => boolean) =>
  test(list.values.indexOf(text)) || (encode !== undefined && (aliasesOf(list, encode).get(text)?.some(test) ?? false))

/** @param only limits the view to these values */
export const viewOf = (
  list: () => List,
  timeline: Timeline,
  encode: Encode | undefined,
  only: ReadonlySet<number> | null = null,
): ListView => {
  const indexes = () => (only === null ? Array.from({ length: list().values.size }, (_, i) => i) : [...only])
  const isMemberAt = (primary: number) => (index: number) =>
    (only?.has(index) ?? true) && list().isMemberAt(index, primary, timeline)
  return {
    has: (text, primary) => someValue(list(), text, encode, isMemberAt(primary)),
    members: (primary) =>
      indexes()
        .filter(isMemberAt(primary))
        .map((index) => list().values.at(index)),
    candidates: (limit) =>
      (only ?? list().values).size > limit ? null : indexes().map((index) => list().values.at(index)),
  }
}
