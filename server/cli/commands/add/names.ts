import { Effect } from "effect"
import { findNodeAtLocation, parseTree } from "jsonc-parser"
import { isMap, isScalar, type YAMLMap } from "yaml"
import { readSeedFiles } from "../../../../core/definitions/for-server.ts"
import { canonicalJson } from "../../../../core/model/for-server.ts"
import type { Names } from "../../../../core/alarms/for-server.ts"
import {
  definitionIn,
  endOf,
  firstKeyOf,
  indented,
  intoBlock,
  intoBraces,
  type Lines,
  spliced,
  withCommas,
} from "../../files/seed-text.ts"

/* Inserts names into the text of a network's seed. */

export const nameLines = (names: Names): Lines =>
  Object.entries(names).map((entry) => entry.map((text) => JSON.stringify(text)).join(": "))

const asMember = (lines: Lines): Lines => ['"names": {', ...indented(withCommas(lines)), "}"]

const intoJson = (text: string, id: string, lines: Lines): string => {
  const root = parseTree(text, [], { allowTrailingComma: true })!
  const all = root.type === "array" ? root.children! : [root]
  const network = all.find((one) => findNodeAtLocation(one, ["id"])?.value === id)
  if (network === undefined) return text
  const names = findNodeAtLocation(network, ["names"])
  if (names === undefined) return intoBraces(text, network.offset, network.children![0]!.offset, asMember(lines))
  if (names.type === "object") return intoBraces(text, names.offset, names.children![0]?.offset, withCommas(lines))
  return spliced(text, names.offset, `{ ${lines.join(", ")} }`, names.offset + names.length)
}

const intoYaml = (text: string, id: string, lines: Lines): string => {
  const network = definitionIn(text, id)
  if (network === undefined) return text
  const into = (map: YAMLMap, block: Lines, flow: Lines) =>
    map.flow ? intoBraces(text, map.range![0], firstKeyOf(map), flow) : intoBlock(text, map, endOf(map), block)
  const names: unknown = network.get("names", true)
  if (isMap(names)) return into(names, lines, withCommas(lines))
  if (!isScalar(names)) return into(network, ["names:", ...indented(lines)], asMember(lines))
  const [from, to] = names.range!
  return from === to
    ? intoBlock(text, network, to, indented(lines))
    : spliced(text, from, `{ ${lines.join(", ")} }`, to)
}

/** The text with more names for one network. Null if anything else would change, as when networks share an anchor. */
export const withNames = Effect.fnUntraced(function* (path: string, text: string, id: string, names: Names) {
  const edited = (/\.ya?ml$/i.test(path) ? intoYaml : intoJson)(text, id, nameLines(names))
  const old = yield* readSeedFiles([{ kind: "network", path, text }])
  const { seeds, problems } = yield* readSeedFiles([{ kind: "network", path, text: edited }])
  const wanted = old.seeds.map(({ input }) =>
    input["id"] === id ? { ...input, names: { ...(input["names"] as Names), ...names } } : input,
  )
  return problems.length === 0 && canonicalJson(seeds.map(({ input }) => input)) === canonicalJson(wanted)
    ? edited
    : null
})
