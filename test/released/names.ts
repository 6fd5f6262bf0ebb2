/* Asks a checkout, which is today's or a release's, for the names that users can write. */
import { globSync, readFileSync } from "node:fs"
import { basename, join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { ConfigProvider, Effect, type Scope } from "effect"
import { buildClientSchema, getIntrospectionQuery, type GraphQLNamedType, isEnumType } from "graphql"
import { Editor } from "../support/editor.ts"
import { graphqlData } from "../support/graphql.ts"
import { temporaryFolder } from "../support/process.ts"
import { distinct } from "./shapes.ts"
import { commands, launch, runCommand } from "./command.ts"

/** Each export with its members, as in `blockwatcher: Feed.stream`. The manual tells users to avoid the tagged ones. */
const exported = (root: string) =>
  Effect.sync(() => {
    const editor = new Editor(root)
    const namesIn = (entry: string) =>
      editor
        .exportsOf(entry)
        .filter((name) => !editor.hover(entry, name).tags.some((tag) => tag === "deprecated" || tag === "internal"))
        .flatMap((name) => [name].concat(editor.membersOf(entry, name).map((member) => `${name}.${member}`)))
    try {
      return distinct(
        [...editor.entryPoints.keys()].flatMap((entry) => namesIn(entry).map((name) => `${entry}: ${name}`)),
      )
    } finally {
      editor.close()
    }
  })

/** The variables that the server asks for when it starts. */
export const variables = Effect.fnUntraced(function* (root: string) {
  const { readEnvironment } = yield* Effect.promise(
    (): Promise<typeof import("../../server/environment.ts")> => import(join(root, "server/environment.ts")),
  )
  const asked: Array<string> = []
  // The other OTEL_ variables are read only if tracing is on.
  const tracing = ConfigProvider.fromEnv({ env: { OTEL_TRACES_EXPORTER: "otlp" } })
  const recording = ConfigProvider.make((path) => {
    asked.push(path.join("_"))
    return tracing.load(path)
  })
  yield* readEnvironment().pipe(
    Effect.provideService(ConfigProvider.ConfigProvider, recording),
    Effect.provide(NodeServices.layer),
  )
  return distinct(asked.filter((name) => /^(BLOCKWATCHER|OTEL)_./.test(name)))
})

/** The keys of a JSON Schema at every depth, and the words that they take. Those of one plugin are under its name. */
const keysIn = (schema: any, path: string): Array<string> => {
  if (typeof schema !== "object") return []
  const plugin = schema.if?.properties?.module?.const
  const branches = [schema.anyOf, schema.oneOf, schema.allOf, schema.else, schema.items, schema.additionalProperties]
  const words = [schema.enum, schema.const].flat().filter((value) => typeof value === "string")
  return [
    ...words.map((word) => `${path} = ${word}`),
    ...Object.entries(schema.properties ?? {}).flatMap(([key, value]) =>
      [`${path}.${key}`].concat(keysIn(value, `${path}.${key}`)),
    ),
    ...branches.flat().flatMap((branch) => keysIn(branch, path)),
    ...keysIn(schema.then, plugin === undefined ? path : `${path}(${plugin})`),
  ]
}

/** The keys of seed files, as in `sink(webhook).config.url`. */
const configKeys = Effect.fnUntraced(function* (root: string) {
  const folder = yield* temporaryFolder
  yield* runCommand(root, ["schema", "--out", folder], {}, 0)
  const keys = globSync("*.schema.json", { cwd: folder }).flatMap((file) => {
    const kind = basename(file, ".schema.json")
    return keysIn(JSON.parse(readFileSync(join(folder, file), "utf8")).definitions[kind], kind)
  })
  return distinct(keys)
})

const membersOf = (type: GraphQLNamedType): Array<string> => {
  if (isEnumType(type)) return type.getValues().map(({ name }) => name)
  if (!("getFields" in type)) return []
  return Object.values(type.getFields()).flatMap(({ name, args = [] }) =>
    [name].concat(args.map((argument: { name: string }) => `${name}(${argument.name})`)),
  )
}

/** The fields, arguments and enum values of a running server, as in `Query.matches(first)`. */
const graphqlFields = Effect.fnUntraced(function* (root: string) {
  const server = yield* launch(root, ["serve"], { BLOCKWATCHER_DATABASE_URL: "memory:", BLOCKWATCHER_PORT: "0" })
  const url = () => /http:\S+\/graphql/.exec(server.output.stdout)?.[0]
  yield* server.waitUntil("the server is up", () => url() !== undefined)
  const schema = buildClientSchema(yield* Effect.promise(() => graphqlData(url()!, getIntrospectionQuery())))
  const types = Object.values(schema.getTypeMap()).filter(({ name }) => !name.startsWith("__"))
  return distinct(types.flatMap((type) => membersOf(type).map((member) => `${type.name}.${member}`)))
})

/**
 * The metrics in the table that `npm run docs` writes. No server lists them all, because many appear only after a rare
 * failure. The tests of a release's database compare those that a running server shows, with their types and labels.
 */
const metrics = (root: string) =>
  Effect.sync(() => {
    const page = readFileSync(join(root, "docs/reference/metrics.md"), "utf8")
    const [table] = /<!-- npm run docs: metrics -->.*?<!-- end -->/s.exec(page)!
    return distinct(table.match(/(?<=^\| `)\w+/gm) ?? [])
  })

/** Each lists the names of one kind. The scripts of package.json are left out, because they are for contributors. */
export const NAMES: Readonly<Record<string, (root: string) => Effect.Effect<Array<string>, unknown, Scope.Scope>>> = {
  exports: exported,
  commands: (root) => Effect.map(commands(root), (all) => all.filter((name) => !name.startsWith("npm run "))),
  variables,
  "config-keys": configKeys,
  graphql: graphqlFields,
  metrics,
}
