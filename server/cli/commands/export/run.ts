import { join } from "node:path"
import { Effect, FileSystem, Option, Schema } from "effect"
import { counted } from "../../../../core/base/for-server.ts"
import type { ExportedSeed } from "../../../../core/definitions/for-server.ts"
import { pluralOf, RESOURCE_KINDS, ResourceId } from "../../../../core/model/for-server.ts"
import { readDirectory } from "../../../seeds/directory.ts"
import { readAddress } from "../../client/address.ts"
import { CommandFailed, unexpectedData } from "../../client/command-failed.ts"
import { print, send } from "../../client/command.ts"
import { operation, type ResultOf } from "../../client/operation.ts"
import { writeNewFiles } from "../../files/new-files.ts"
import { colour } from "../../terminal/colours.ts"
import { table } from "../../terminal/table.ts"
import { filesOf } from "./files.ts"

type Url = Option.Option<string>

/** Whether a seed's kind and id are valid. They come from the server, and become a path. */
const hasSafePath = Schema.is(Schema.Struct({ kind: Schema.Literals(RESOURCE_KINDS), id: ResourceId }))

const SEEDS = operation(
  `query ($after: String) { exportSeeds(after: $after) { seeds { kind id: resource definition variables { name path } } next } }`,
)

const LISTS = operation(`{ lists { id } }`)

const PAGE = 10_000

const VALUES = operation(`query ($id: ID!, $after: String) { list(id: $id) { values(first: ${PAGE}, after: $after) } }`)

const readDefinitions = Effect.fnUntraced(function* (url: Url) {
  const pages: Array<ResultOf<typeof SEEDS>["exportSeeds"]["seeds"]> = []
  let after = Option.none<string>()
  do {
    const page: ResultOf<typeof SEEDS> = yield* send(url, SEEDS, { after })
    pages.push(page.exportSeeds.seeds)
    after = Option.fromNullOr(page.exportSeeds.next)
  } while (Option.isSome(after))
  return pages.flat().map((seed) => ({ ...seed, kind: seed.kind.toLowerCase() }) as ExportedSeed)
})

/**
 * Reads all values of a list, page by page. Values keep their order, so a list that changes meanwhile loses none of
 * those that stay.
 */
const readList = Effect.fnUntraced(function* (url: Url, id: string) {
  const values: Array<string> = []
  while (true) {
    const { list } = yield* send(url, VALUES, { id: Option.some(id), after: Option.fromUndefinedOr(values.at(-1)) })
    if (list === null) return yield* new CommandFailed({ reason: `list ${id} was deleted meanwhile; export again` })
    values.push(...list.values)
    if (list.values.length < PAGE)
      return { kind: "list", id, definition: { id, values }, variables: [] } as ExportedSeed
  }
})

export const runExport = Effect.fnUntraced(function* (options: {
  readonly url: Url
  readonly json: boolean
  readonly directory: string
}) {
  const { url, json, directory } = options
  // Old files would bring back deleted resources, or define one twice.
  const [present] = (yield* readDirectory(directory)).files
  if (present !== undefined) {
    const reason = `${join(directory, present.path)} exists already, so nothing was written; export to a directory without seeds`
    return yield* new CommandFailed({ reason })
  }
  const definitions = yield* readDefinitions(url)
  const { lists } = yield* send(url, LISTS, {})
  const seeds = [...definitions, ...(yield* Effect.forEach(lists, ({ id }) => readList(url, id)))]
  if (seeds.some((seed) => !hasSafePath(seed))) return yield* unexpectedData((yield* readAddress(url)).url)
  const files = yield* filesOf(seeds)
  yield* (yield* FileSystem.FileSystem)
    .makeDirectory(directory, { recursive: true })
    .pipe(
      Effect.mapError(
        (cause) => new CommandFailed({ cause, reason: `cannot write to ${directory}: ${cause.message}` }),
      ),
    )
  yield* writeNewFiles(directory, files)

  const variables = seeds.flatMap(({ kind, id, variables: own }) => own.map((variable) => ({ ...variable, kind, id })))
  const counts = [...Map.groupBy(seeds, ({ kind }) => kind)].map(([kind, { length }]) =>
    counted(length, kind, pluralOf(kind)),
  )
  const secrets = [
    "",
    colour.warning(
      "Secrets were not exported. This server keeps them if you apply the seeds to it with the same configs. Otherwise, set these variables:",
    ),
    table(
      ["VARIABLE", "SECRET"].map((text) => [text, colour.heading] as const),
      variables.map(({ name, kind, id, path }) => [name, `${path} of ${kind} ${id}`]),
    ),
  ]
  const written = seeds.map(({ kind, id }, i) => ({ kind, id, path: files[i]!.path }))
  const lines = [`wrote ${counts.join(", ") || "no seeds"} to ${directory}`, ...(variables.length > 0 ? secrets : [])]
  yield* print(json, { directory, files: written, variables }, lines.join("\n"))
})
