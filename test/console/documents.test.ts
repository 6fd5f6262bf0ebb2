import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { buildSchema, type DefinitionNode, type FragmentDefinitionNode, Kind, parse, validate, visit } from "graphql"
import { assert, describe, it } from "vitest"

const schema = buildSchema(readFileSync(new URL("../../schema.graphql", import.meta.url), "utf8"))

const root = join(import.meta.dirname, "../..")

/** The text of each TypeScript file in a folder of the repository, by its path. */
const sourcesIn = (folder: string): ReadonlyMap<string, string> =>
  new Map(
    globSync(`${folder}/**/*.{ts,tsx}`, { cwd: root }).map((file) => [file, readFileSync(join(root, file), "utf8")]),
  )

/** What is wrong with the operations in these sources. A fragment is checked with the operations that use it. */
const problemsIn = (sources: ReadonlyMap<string, string>): ReadonlyArray<string> => {
  const problems: Array<string> = []
  const found = [...sources].flatMap(([file, source]) =>
    [...source.matchAll(/\bgraphql\(\s*(?:`([^`]*)`)?/g)].flatMap(([, text]) => {
      if (text !== undefined && !text.includes("${")) return parse(text).definitions.map((node) => ({ file, node }))
      problems.push(`${file}: a document is not a plain template literal`)
      return []
    }),
  )
  const fragments = new Map<string, FragmentDefinitionNode>()
  for (const { file, node } of found) {
    if (node.kind !== Kind.FRAGMENT_DEFINITION) continue
    if (fragments.has(node.name.value)) problems.push(`${file}: another fragment is named ${node.name.value}`)
    fragments.set(node.name.value, node)
  }
  for (const { file, node } of found) {
    if (node.kind !== Kind.OPERATION_DEFINITION) continue
    if (node.name === undefined) problems.push(`${file}: an operation has no name`)
    const definitions = new Set<DefinitionNode>([node])
    for (const definition of definitions) {
      visit(definition, { FragmentSpread: ({ name }) => void definitions.add(fragments.get(name.value) ?? node) })
    }
    const errors = validate(schema, { kind: Kind.DOCUMENT, definitions: [...definitions] })
    problems.push(...errors.map(({ message }) => `${file}: ${message}`))
  }
  return problems
}

describe("the console's GraphQL documents", () => {
  it("are valid, which the type checker does not ensure", () => {
    const misspelt = new Map([
      ["a.ts", "graphql(`query A { me { ...B } }`, [B])"],
      ["b.ts", "graphql(`fragment B on Caller { nmae }`)"],
    ])
    assert.match(problemsIn(misspelt).join(), /^a\.ts: Cannot query field "nmae"/)
    assert.deepEqual(problemsIn(sourcesIn("server/console/app")), [])
  })
})
