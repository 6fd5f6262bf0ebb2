import { basename, dirname, join } from "node:path"
import { Effect, FileSystem, Record } from "effect"
import { counted } from "../../../core/base/format.ts"
import { fileOf } from "../../../core/definitions/seeds/origins.ts"
import type { PlacedMonitor } from "../../../core/services/setup/offers/existing.ts"
import { type Names, newNames } from "../../../core/services/setup/offers/names.ts"
import type { Subject } from "../../../core/services/setup/offers/offers.ts"
import { decodeText } from "../../../core/base/decode-text.ts"
import { failed } from "../client/command-failed.ts"
import { writeNewFiles } from "../new-files.ts"
import type { ReadSeeds } from "../offline.ts"
import { refreshSchemas } from "../schema/write.ts"
import { nameLines, withNames } from "./names.ts"
import { section } from "./report.ts"
import { stampedYaml } from "./stamp.ts"

/** Encodes the new text of a file as its old bytes were. */
const encodeLike = (old: Uint8Array, text: string): Uint8Array => {
  const marked = `\uFEFF${text}`
  if (old[0] === 0xff && old[1] === 0xfe) return Buffer.from(marked, "utf16le")
  if (old[0] === 0xfe && old[1] === 0xff) return Buffer.from(marked, "utf16le").swap16()
  return Buffer.from(old[0] === 0xef && old[1] === 0xbb ? marked : text)
}

interface Replacement {
  readonly location: string
  /** The text that it had when it was read. */
  readonly old: string
  readonly text: string
  readonly why: string
}

/** A server that follows the folder never sees half a file. A link stays a link. */
const swap = Effect.fnUntraced(function* (location: string, bytes: Uint8Array) {
  const fileSystem = yield* FileSystem.FileSystem
  const target = yield* fileSystem.realPath(location)
  const temporary = join(dirname(target), `.${basename(target)}.${process.pid}.tmp`)
  const { mode } = yield* fileSystem.stat(target)
  yield* fileSystem.writeFile(temporary, bytes, { mode: 0o600, flag: "wx" }).pipe(
    Effect.andThen(fileSystem.chmod(temporary, mode)),
    Effect.andThen(fileSystem.rename(temporary, target)),
    Effect.onError(() => Effect.ignore(fileSystem.remove(temporary))),
  )
})

/** Puts the old content back if its scope fails. */
const replace = Effect.fnUntraced(function* ({ location, old, text }: Replacement) {
  const bytes = yield* (yield* FileSystem.FileSystem).readFile(location)
  if (decodeText(bytes) !== old)
    return yield* failed(`${location} has changed meanwhile, so nothing was written; run this again`)
  yield* Effect.acquireRelease(swap(location, encodeLike(bytes, text)), (_, exit) =>
    exit._tag === "Success" ? Effect.void : Effect.ignore(swap(location, bytes)),
  )
})

/** Null if the file cannot take them safely. The monitors matter more than the names. */
const namesReplacement = Effect.fnUntraced(
  function* ({ resources, inspection }: Subject, seeds: ReadSeeds, names: Names) {
    const fileSystem = yield* FileSystem.FileSystem
    const seed = yield* seeds.find("network", inspection.network)
    const [location, old] = [seeds.locationOf(seed), seeds.textOf(seed)]
    for (const path of [location, dirname(location)]) yield* fileSystem.access(path, { writable: true })
    const all = { ...(seed.input["names"] as Names), ...names }
    yield* resources.putNetwork({ ...seed.input, names: all }, { validateOnly: true })
    // Bytes that did not decode would be lost.
    const text = old.includes("\ufffd") ? null : yield* withNames(fileOf(seed.path), old, inspection.network, names)
    const why = `${counted(Record.size(names), "name")} for messages: ${Object.values(names).join(", ")}`
    return text === null ? null : ({ location, old, text, why } satisfies Replacement)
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
  const replacements: Array<Replacement> = []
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

  yield* Effect.forEach(replacements, replace).pipe(
    Effect.catchTag("PlatformError", ({ message }) => failed(`cannot update a seed: ${message}; nothing was written`)),
    Effect.andThen(writeNewFiles(seeds.directory, files)),
    Effect.scoped,
    Effect.uninterruptible,
  )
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
