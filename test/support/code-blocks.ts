import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { parse } from "yaml"

const root = join(import.meta.dirname, "../..")

export interface CodeBlock {
  /** The page and line, as in `docs/reference/api.md:6`. */
  readonly place: string
  readonly language: string
  readonly code: string
}

const FENCED = /^( *)```(\w*).*\n([^]*?)^\1```$/gm

const blocksOf = (checkout: string, page: string): Array<CodeBlock> => {
  const text = readFileSync(join(checkout, page), "utf8")
  return [...text.matchAll(FENCED)].map(({ 1: indent, 2: language, 3: code, index }) => ({
    place: `${page}:${text.slice(0, index).split("\n").length}`,
    language: language!,
    code: code!.replaceAll(new RegExp(`^${indent}`, "gm"), ""),
  }))
}

/** The code blocks of the README, the docs and the examples. */
const CODE_BLOCKS = globSync(["README.md", "{docs,examples}/**/*.md"], { cwd: root })
  .toSorted()
  .flatMap((page) => blocksOf(root, page))

export const codeBlocks = (...languages: ReadonlyArray<string>): Array<CodeBlock> =>
  CODE_BLOCKS.filter(({ language }) => languages.includes(language))

const blocksOn = (page: string) => CODE_BLOCKS.filter(({ place }) => place.startsWith(`${page}:`))

/** The only block of a page that has this language and contains a text. */
export const printed = (page: string, language: string, text: string): string => {
  const found = blocksOn(page).filter((block) => block.language === language && block.code.includes(text))
  if (found.length !== 1) throw new Error(`${page} has ${found.length} ${language} blocks that contain ${text}`)
  return found[0]!.code
}

/** A first line that names a file, as in `// main.ts`, `# seeds/sinks/shop.yaml` or `-- schema.sql`. */
const FILE_NAME = /^(?:\/\/|#|--) ([\w./-]*\.\w+)\n/

/** The files that a page tells its reader to save. */
export const filesOf = (page: string, checkout = root): Array<CodeBlock & { readonly file: string }> =>
  blocksOf(checkout, page).flatMap((block) => {
    const file = FILE_NAME.exec(block.code)?.[1]
    return file === undefined ? [] : [{ ...block, file }]
  })

const MAX_EXAMPLE_LINES = 15

/** The only network or monitor with this id in the JSON and YAML blocks. It must be short. */
export const documentedResource = (id: string): Record<string, any> => {
  const found = codeBlocks("json", "yaml").filter(
    ({ code }) => code.startsWith(`{ "id": "${id}",`) || code.startsWith(`id: ${id}\n`),
  )
  if (found.length !== 1) throw new Error(`the docs have ${found.length} resources with the id ${id}`)
  const { code, place } = found[0]!
  if (code.trimEnd().split("\n").length > MAX_EXAMPLE_LINES)
    throw new Error(`${place} has over ${MAX_EXAMPLE_LINES} lines`)
  return parse(code)
}
