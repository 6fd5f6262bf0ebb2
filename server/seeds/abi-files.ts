import { isDeepStrictEqual } from "node:util"
import { Effect, FileSystem, Path, Predicate } from "effect"
import {
  type AbiFile,
  abiPathsOf,
  loadJsonReader,
  positionsIn,
  readSeedFiles,
  type SeedFile,
} from "../../core/definitions/for-server.ts"
import { tooLarge } from "../../core/model/for-server.ts"
import { decodeText, notUtf8 } from "../../core/base/for-server.ts"
import { splitDeclarations } from "../../plugins/sources/evm-rpc/selectors/solidity.ts"

const FORMS =
  "expected an ABI in JSON, an artifact of Foundry or Hardhat, an answer of Etherscan, a Solidity interface, or signatures"

const DECLARATION =
  /^(?:(?:event|function|error|struct|enum|type|interface|pragma)\s+[\w$]|(?:constructor|fallback|receive)\s*\()/

/** Whether a text is one declaration. A further signature without its keyword would pass for its modifier. */
const isDeclaration = (entry: string) => DECLARATION.test(entry) && !/\n(?!returns|override|tuple)[\w$]+\(/.test(entry)

/** The forms that are not read, each with what to do. The first that matches a file counts. */
const OTHER_FORMS: ReadonlyArray<readonly [RegExp, string]> = [
  [/^\s*</, "a web page; download the raw file"],
  [
    /^(?:export|const|let|var|module\.exports)\b|\] as const\b/m,
    "TypeScript or JavaScript, which is not run; save JSON.stringify(abi) to a file, or give the compiler's artifact",
  ],
  [
    /^(?:abstract contract|contract|library|def) \w/m,
    "the source code of a contract; compile it, and give its artifact, such as out/Vault.sol/Vault.json",
  ],
  [/^\| Type +\| Signature/m, "a table of forge inspect; run that with --json"],
  [/^\s*(?:0x)?60[\da-f]{8}/i, `bytecode; ${FORMS}`],
  [
    /^ *- +(?:type:|name:|inputs:|anonymous:|"?event |"?function )/m,
    "YAML; convert it to JSON, or write it under abi in the seed file",
  ],
  [
    /^[ \t]*[\w$]+\(/m,
    'a signature without "event" or "function"; write one on each line, such as: event FeeSet(uint256 fee)',
  ],
]

/** Reads a file that is no valid JSON as Solidity declarations, or else says what it holds. */
const readOtherForm = (text: string, jsonProblem: string): { abi: ReadonlyArray<string> } | { problem: string } => {
  const abi = splitDeclarations(text.replaceAll(/^import\b[^;]{0,1000};/gm, ""))
  if (abi.length > 0 && abi.every(isDeclaration)) return { abi }
  const form = OTHER_FORMS.find(([pattern]) => pattern.test(text))?.[1]
  return { problem: `holds ${form ?? (/^["[{]/.test(abi[0] ?? "[") ? jsonProblem : `no ABI; ${FORMS}`)}` }
}

/**
 * Reads an ABI file. Its problems quote nothing of the file, which may be a secret that was named by mistake.
 *
 * @param base what the path that the user wrote is relative to
 */
export const readAbiFile = Effect.fnUntraced(
  function* (location: string, _base: string) {
    const { entriesOf, ITEM_TYPES, MAX_ABI_BYTES } = yield* Effect.promise(
      () => import("../../plugins/sources/evm-rpc/selectors/json-abi.ts"),
    )
    const fileSystem = yield* FileSystem.FileSystem
    const { type, size } = yield* fileSystem.stat(location)
    if (type !== "File") return { problem: `is not a file; ${FORMS}` }
    if (size > MAX_ABI_BYTES) return { problem: tooLarge(MAX_ABI_BYTES) }
    const text = decodeText(yield* fileSystem.readFile(location))
    if (text === null) return { problem: notUtf8(location) }
    const { parse } = yield* Effect.promise(loadJsonReader)
    const { documents, errors } = parse(text)
    if (errors[0] !== undefined) return readOtherForm(text, positionsIn(text)(errors[0]))
    const abi = documents.length === 0 ? "" : entriesOf(documents[0]!.value)
    if (typeof abi === "string" || !abi.every(isEntry)) return { problem: `holds no ABI; ${FORMS}` }
    // A selector would skip such an item, and so miss its events.
    const unknown = abi.findIndex((item) => Predicate.hasProperty(item, "type") && !ITEM_TYPES.has(item.type))
    if (unknown === -1) return { abi }
    return { problem: `has an unknown type in item ${unknown + 1} of its ABI; expected ${[...ITEM_TYPES].join(", ")}` }
  },
  (read, location, base) =>
    Effect.catchTag(read, "PlatformError", ({ reason, message }) =>
      Effect.succeed({
        problem:
          reason._tag === "NotFound"
            ? `does not exist: looked for ${location}; the path is relative to ${base}`
            : `cannot be read: ${message}`,
      }),
    ),
)

const isEntry = (entry: unknown): boolean =>
  typeof entry === "string" ? /[({]/.test(entry) : Predicate.isObject(entry) && ("type" in entry || "name" in entry)

/** The paths that a seed file names with `abi: { file }`. Most files need not be parsed for that. */
const abiPathsIn = Effect.fnUntraced(function* (file: SeedFile, before: SeedFile | undefined) {
  if (before?.text === file.text) return Object.keys(before.abis ?? {})
  const mayName = ["monitor", "watch"].includes(file.kind) && file.text.includes("abi") && file.text.includes("file")
  return mayName ? (yield* readSeedFiles([file])).seeds.flatMap(({ input }) => abiPathsOf(input)) : []
})

/**
 * Adds the ABIs that monitors and watches name with `abi: { file }` to their seed files. `read` has them by their location.
 *
 * @param last the result of the last call for this directory. An ABI that is the same as there stays the same object,
 * so that thousands of files that name it are quickly compared.
 */
export const withAbiFiles = Effect.fnUntraced(function* (
  directory: string,
  seedFiles: ReadonlyArray<SeedFile>,
  last: ReadonlyArray<SeedFile> = [],
) {
  const { resolve } = yield* Path.Path
  const lastByPath = new Map(last.map((file) => [file.path, file]))
  const read = new Map<string, AbiFile>()
  const files: Array<SeedFile> = []
  for (const file of seedFiles) {
    const before = lastByPath.get(file.path)
    const abis = new Map<string, AbiFile>()
    for (const path of yield* abiPathsIn(file, before)) {
      const location = resolve(directory, path.replaceAll("\\", "/"))
      if (!read.has(location)) {
        const abi: AbiFile = yield* readAbiFile(location, "the seeds directory")
        const known = before?.abis?.[path]
        read.set(location, known !== undefined && isDeepStrictEqual(known, abi) ? known : abi)
      }
      abis.set(path, read.get(location)!)
    }
    files.push(abis.size === 0 ? file : { ...file, abis: Object.fromEntries(abis) })
  }
  return { files, read }
})
