import { Effect, Struct } from "effect"
import { visit } from "jsonc-parser"
import { isMap, isNode, isSeq, stringify, type YAMLMap, type YAMLSeq } from "yaml"
import { decodeDefinition, fileOf, readSeedFiles, type Seed } from "../../../../core/definitions/for-server.ts"
import { canonicalJson, WatchDefinition, type WatchedAddress } from "../../../../core/model/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import type { Replacement } from "../../files/change-files.ts"
import { type NewFile, seedFileWithSchema } from "../../files/new-files.ts"
import {
  before,
  definitionIn,
  endOf,
  firstKeyOf,
  indented,
  intoBlock,
  intoBraces,
  lineEndOf,
  type Lines,
  spliced,
  withCommas,
} from "../../files/seed-text.ts"
import type { ReadSeeds } from "../../runtime/offline.ts"
import { refused, refusedSeed } from "../backtest/monitor-file.ts"

/* Reads and edits the file of a watch. Its comments and layout stay. */

export interface WatchSeed extends WatchDefinition {
  readonly seed: Seed
}

export const watchesIn = Effect.fnUntraced(function* (seeds: ReadSeeds) {
  if (seeds.unread("watch").length > 0) return yield* refused(seeds.unread("watch"))
  return yield* Effect.forEach(seeds.all("watch"), (seed) => {
    const { definition, problems } = decodeDefinition(WatchDefinition, seed.input)
    return definition === null ? refusedSeed(seed, problems) : Effect.succeed<WatchSeed>({ ...definition, seed })
  })
})

/** The keys that an entry lacks, the presets that its `presets` lack, and an ABI that replaces the one that it has. */
export type Completion = Pick<WatchedAddress, "name" | "abi" | "presets">

export interface Edit {
  readonly added?: ReadonlyArray<WatchedAddress>
  /** What is added to existing entries, by their index. */
  readonly completed?: ReadonlyMap<number, Completion>
  readonly removed?: number
}

const isYaml = (path: string): boolean => /\.ya?ml$/i.test(path)

type Format = (value: unknown) => string

const asYaml: Format = (value) =>
  stringify(value, { collectionStyle: "flow", lineWidth: 0, aliasDuplicateObjects: false }).trimEnd()
const asJson: Format = (value) => JSON.stringify(value, null, 1).replaceAll(/\n */g, " ")

const startOf = (node: unknown): number => (isNode(node) ? node.range![0] : 0)

/** The offset of the end of the line in which the text before `offset` ends. */
const lineEnd = (text: string, offset: number): number => {
  const last = text.slice(0, offset).trimEnd().length
  return last + text.slice(last).search(/[\r\n]|$/)
}

/** Inserts entries after an item of a list or map in brackets. They get lines of their own if the item has them. */
const afterItem = (text: string, item: unknown, entries: Lines): string => {
  const indent = before(text, startOf(item))
  const end = endOf(item)
  const rest = /^ *(,?) *(?:(?:#|\/\/).*)?(?=[\r\n])/.exec(text.slice(end))
  if (indent.trim() !== "" || rest === null) return spliced(text, end, `, ${entries.join(", ")}`)
  const lines = indented(rest[1] ? entries.map((entry) => `${entry},`) : withCommas(entries), lineEndOf(text) + indent)
  return spliced(spliced(text, end + rest[0].length, lines.join("")), end, rest[1] ? "" : ",")
}

const append = (text: string, watch: YAMLMap, list: YAMLSeq, entries: Lines): string => {
  const items = entries.map((entry) => `- ${entry}`)
  if (!list.flow) {
    const indent = before(text, startOf(list))
    return spliced(text, lineEnd(text, endOf(list)), indented(items, lineEndOf(text) + indent).join(""))
  }
  const last = list.items.at(-1)
  if (last !== undefined) return afterItem(text, last, entries)
  if (watch.flow) return intoBraces(text, startOf(list), undefined, withCommas(entries))
  const filled = intoBlock(text, watch, endOf(list), indented(items))
  return spliced(filled, text.slice(0, startOf(list)).replace(/ +$/, "").length, "", endOf(list))
}

/** The offset at which further keys are added to a map. */
const placeOf = (map: unknown) => (isMap(map) && map.flow ? startOf(map) : endOf(map))

/** Replaces the ABIs that entries have. It begins at the end, so that the offsets stay true. */
const replaceAbis = (text: string, list: YAMLSeq, completed: ReadonlyMap<number, Completion>, format: Format): string =>
  [...completed]
    .toSorted(([a], [b]) => b - a)
    .reduce((edited, [index, { abi }]) => {
      const entry = list.items[index]
      const old = isMap(entry) ? entry.get("abi", true) : undefined
      if (abi === undefined || old === undefined) return edited
      return spliced(edited, startOf(old), format(abi), edited.slice(0, endOf(old)).trimEnd().length)
    }, text)

const complete = (text: string, list: YAMLSeq, completed: ReadonlyMap<number, Completion>, format: Format): string => {
  const additions = [...completed].flatMap(([index, { presets, ...keys }]): Array<[unknown, object]> => {
    const entry = list.items[index]
    const rest = isMap(entry) && entry.has("abi") ? Struct.omit(keys, ["abi"]) : keys
    const own = isMap(entry) ? entry.get("presets") : undefined
    return own === undefined
      ? [[entry, { ...rest, ...(presets && { presets }) }]]
      : [
          [entry, rest],
          [own, presets ?? {}],
        ]
  })
  // From the end, so that the offsets stay true.
  return additions
    .toSorted(([a], [b]) => placeOf(b) - placeOf(a))
    .reduce((edited, [map, members]) => {
      const lines = Object.entries(members).map(([key, value]) => `${format(key)}: ${format(value)}`)
      if (!isMap(map) || lines.length === 0) return edited
      return map.flow
        ? intoBraces(edited, startOf(map), firstKeyOf(map), withCommas(lines))
        : intoBlock(edited, map, endOf(map), lines)
    }, text)
}

/** Cuts a span out of the text, with its lines if it has them to itself. */
const without = (text: string, from: number, to: number): string => {
  const head = before(text, from)
  const tail = /^ *(?:(?:#|\/\/).*)?(?:\r\n?|\n|$)/.exec(text.slice(to))?.[0]
  return head.trim() === "" && tail !== undefined
    ? spliced(text, from - head.length, "", to + tail.length)
    : spliced(text, from, "", to)
}

const remove = (text: string, list: YAMLSeq, index: number): string => {
  const item = list.items[index]
  const previous = list.items[index - 1]
  const end = text.slice(0, endOf(item)).trimEnd().length
  if (list.flow) {
    const comma = /^\s*,/.exec(text.slice(end))?.[0]
    const cut = without(text, startOf(item), end + (comma?.length ?? 0))
    const at = comma === undefined && previous !== undefined ? cut.indexOf(",", endOf(previous)) : -1
    return at === -1 ? cut : spliced(cut, at, "", at + 1)
  }
  const dash = text.lastIndexOf("-", startOf(item) - 1)
  if (list.items.length > 1) return without(text, dash, end)
  const key = [...text.slice(0, dash).matchAll(/^[ -]*["']?addresses["']? *:/gm)].at(-1)
  const cut = without(text, dash, end)
  return key === undefined ? cut : spliced(cut, key.index + key[0].length, " []")
}

/** Blanks the comments and tabs of JSON, which makes it YAML with the same offsets. */
const yamlOfJson = (json: string): string => {
  const characters = json.replaceAll("\t", " ").split("")
  visit(json, { onComment: (offset, length) => void characters.fill(" ", offset, offset + length) })
  return characters.join("")
}

const applyEdit = (path: string, written: string, id: string, { added = [], completed, removed }: Edit): string => {
  const format = isYaml(path) ? asYaml : asJson
  const step = (text: string, change: (watch: YAMLMap, list: YAMLSeq) => string) => {
    const watch = definitionIn(isYaml(path) ? text : yamlOfJson(text), id)
    const list = watch?.get("addresses")
    return isSeq(list) ? change(watch!, list) : text
  }
  let text = written
  if (completed !== undefined) {
    text = step(text, (_, list) => replaceAbis(text, list, completed, format))
    text = step(text, (_, list) => complete(text, list, completed, format))
  }
  if (removed !== undefined) text = step(text, (_, list) => remove(text, list, removed))
  return added.length === 0 ? text : step(text, (watch, list) => append(text, watch, list, added.map(format)))
}

const expectedAfter = (input: Seed["input"], { added = [], completed, removed }: Edit): Seed["input"] => {
  const addresses = (input["addresses"] as ReadonlyArray<WatchedAddress>).flatMap((entry, i) => {
    const more = completed?.get(i)
    const presets = more?.presets && { presets: { ...entry.presets, ...more.presets } }
    return i === removed ? [] : [{ ...entry, ...more, ...presets }]
  })
  return { ...input, addresses: [...addresses, ...added] }
}

/** The edited text of a watch's file. Null if anything else would change, as when entries share an anchor. */
export const editedText = Effect.fnUntraced(function* (path: string, text: string, id: string, edit: Edit) {
  const edited = applyEdit(path, text, id, edit)
  const old = yield* readSeedFiles([{ kind: "watch", path, text }])
  const { seeds, problems } = yield* readSeedFiles([{ kind: "watch", path, text: edited }])
  const wanted = old.seeds.map(({ input }) => (input["id"] === id ? expectedAfter(input, edit) : input))
  // Bytes that did not decode would be lost.
  const isSafe = problems.length === 0 && !text.includes("\ufffd")
  return isSafe && canonicalJson(seeds.map(({ input }) => input)) === canonicalJson(wanted) ? edited : null
})

export const replacementOf = Effect.fnUntraced(function* (seeds: ReadSeeds, { id, seed }: WatchSeed, edit: Edit) {
  const location = seeds.locationOf(seed)
  const old = seeds.textOf(seed)
  const text = yield* editedText(fileOf(seed.path), old, id, edit)
  if (text !== null) return { location, old, text } satisfies Replacement
  return yield* failed(
    `${location} cannot be edited safely, so nothing was written; save it as UTF-8 with its addresses free of anchors, or edit it by hand`,
  )
})

export const newWatchFile = (id: string, added: ReadonlyArray<WatchedAddress>): NewFile => {
  const { path, text } = seedFileWithSchema("watch", {
    header: [
      "A watch lists your addresses. The server derives monitors for them, and keeps those up to date.",
      "To change a limit, add presets to an address, or to the watch for all of them:",
      "presets: { funds-leaving: { percent: 70 }, safe-executed: false }",
      "By default a fall of 20 % warns and 50 % pages. With percent: 70, a fall of 70 % pages and a smaller one is not reported.",
    ],
    definition: { id, addresses: [] },
  })
  return { path, text: applyEdit(path, text, id, { added }) }
}
