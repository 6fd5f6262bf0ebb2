import { Effect } from "effect"
import { type ExportedSeed, mistakesOf, readSeedFiles, toSeed } from "../../../../core/definitions/for-server.ts"
import { canonicalJson, pluralOf, type ResourceKind, revisionOf } from "../../../../core/model/for-server.ts"
import { type NewFile, seedFile } from "../../files/new-files.ts"

/** Matches the names of Windows' devices, which no file may have, with any extension. */
const DEVICE = /^(con|prn|aux|nul|com\d|lpt\d)(\.|$)/i

/**
 * Returns a function that gives a seed's path without its extension. The paths stay apart on file systems that ignore
 * case, by a suffix with `~`, which no id has.
 */
const stemsOf = (seeds: ReadonlyArray<ExportedSeed>) => {
  const alike = Map.groupBy(seeds, ({ kind, id }) => `${kind}/${id.toLowerCase()}`)
  return ({ kind, id }: ExportedSeed): string => {
    const isTaken = id !== id.toLowerCase() && alike.get(`${kind}/${id.toLowerCase()}`)!.length > 1
    const name = isTaken || DEVICE.test(id) ? `${id.replaceAll(".", "_")}~${revisionOf(id).slice(0, 8)}` : id
    return `${pluralOf(kind)}/${name}`
  }
}

/** A seed's file in the form that people edit best: lines for a list, and otherwise YAML. */
const preferredFile = (stem: string, { kind, definition, variables }: ExportedSeed): NewFile => {
  if (kind === "list") {
    const values = definition["values"] as ReadonlyArray<string>
    return { path: `${stem}.txt`, text: `${["# One value per line.", ...values].join("\n")}\n` }
  }
  const header = variables.map(({ name, path }) => `Set ${name} on the server to the secret of ${path}.`)
  return seedFile(`${stem}.yaml`, [{ definition, header }])
}

const readsBack = Effect.fnUntraced(function* (kind: ResourceKind, file: NewFile, definition: object) {
  const { seeds, problems, warnings } = yield* readSeedFiles([{ kind, ...file }])
  const read = canonicalJson(seeds.map(({ input }) => input))
  return problems.length + warnings.length + mistakesOf(seeds).length === 0 && read === canonicalJson([definition])
})

/** A file for each seed. It is JSON where YAML or lines would be read differently, as a value with a comma would. */
export const filesOf = (seeds: ReadonlyArray<ExportedSeed>): Effect.Effect<ReadonlyArray<NewFile>> => {
  const stemOf = stemsOf(seeds)
  return Effect.forEach(
    seeds,
    Effect.fnUntraced(function* (seed) {
      const preferred = preferredFile(stemOf(seed), seed)
      if (yield* readsBack(seed.kind, preferred, seed.definition)) return preferred
      return { path: `${stemOf(seed)}.json`, text: `${JSON.stringify(toSeed(seed.definition), null, 2)}\n` }
    }),
  )
}
