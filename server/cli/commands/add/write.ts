import { dirname, join } from "node:path"
import { Effect, FileSystem, Record } from "effect"
import { counted } from "../../../../core/base/for-server.ts"
import { fileOf } from "../../../../core/definitions/for-server.ts"
import { type Names, newNames, type PlacedMonitor, type Subject } from "../../../../core/alarms/for-server.ts"
import { changeFiles, type Replacement } from "../../files/change-files.ts"
import type { ReadSeeds } from "../../runtime/offline.ts"
import { refreshSchemas } from "../schema/write.ts"
import { nameLines, withNames } from "./names.ts"
import { section } from "./report.ts"
import { stampedYaml } from "./stamped-yaml.ts"

interface Update extends Replacement {
  readonly why: string
}

/**
 * The change that adds names to the network's file. Null if the file cannot take them safely, because the monitors
 * matter more than the names.
 */
const namesReplacement = Effect.fnUntraced(
  function* ({ resources, inspection }: Subject, seeds: ReadSeeds, names: Names) {
    const fileSystem = yield* FileSystem.FileSystem
    const seed = yield* seeds.find("network", inspection.network)
    const location = seeds.locationOf(seed)
    const old = seeds.textOf(seed)
    for (const path of [location, dirname(location)]) yield* fileSystem.access(path, { writable: true })
    const all = { ...(seed.input["names"] as Names), ...names }
    yield* resources.putNetwork({ ...seed.input, names: all }, { validateOnly: true })
    // Bytes that did not decode would be lost.
    const text = old.includes("\ufffd") ? null : yield* withNames(fileOf(seed.path), old, inspection.network, names)
    const why = `${counted(Record.size(names), "name")} for messages: ${Object.values(names).join(", ")}`
    return text === null ? null : ({ location, old, text, why } satisfies Update)
  },
  Effect.orElseSucceed(() => null),
)

/** Writes the monitors and the network's new names, all or nothing. Returns paragraphs that say so. */
export const write = Effect.fnUntraced(function* (
  subject: Subject,
  seeds: ReadSeeds,
  monitors: ReadonlyArray<PlacedMonitor>,
) {
  const { resources, inspection } = subject
  const files = monitors
    .filter(({ state }) => state === "new")
    .map((monitor) => ({ path: `monitors/${monitor.definition.id}.yaml`, text: stampedYaml(monitor) }))
  const replacements: Array<Update> = []
  for (const monitor of monitors.filter(({ state }) => state === "improved")) {
    const seed = yield* seeds.find("monitor", monitor.definition.id)
    const old = seeds.textOf(seed)
    const text = stampedYaml(monitor, old).replaceAll("\n", old.includes("\r\n") ? "\r\n" : "\n")
    replacements.push({ location: seeds.locationOf(seed), old, text, why: monitor.change ?? "records the values" })
  }
  const network = (yield* resources.networks).find(({ id }) => id === inspection.network)!
  const names = newNames(network.names, inspection.names)
  const named = Record.size(names) === 0 ? null : yield* namesReplacement(subject, seeds, names)
  if (named !== null) replacements.push(named)

  yield* changeFiles(seeds.directory, { replacements, files })
  const written = files.map(({ path }) => join(seeds.directory, path))
  const updated = replacements.map(({ location, why }) => `${location} (${why})`)
  const byHand = `The file of the network ${network.id} cannot be edited safely. For clearer messages, add these to its names:`
  return [
    ...section("Wrote", written),
    ...section("Updated", updated),
    ...section(byHand, named ? [] : nameLines(names)),
    ...(yield* refreshSchemas(seeds.directory)),
  ]
})
