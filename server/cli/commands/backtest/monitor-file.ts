import { Effect, FileSystem, Path } from "effect"
import { readSeedFiles, type Seed, seedProblem, sizeProblem } from "../../../../core/definitions/for-server.ts"
import { type Problem, problemText } from "../../../../core/model/for-server.ts"
import { withAbiFiles } from "../../../seeds/abi-files.ts"
import { CommandFailed } from "../../client/command-failed.ts"
import { readInput } from "../../files/read-input.ts"

export const refused = (problems: ReadonlyArray<Problem>) =>
  new CommandFailed({ reason: problems.map(problemText).join("\n  ") })

/** Places the problems of a definition in its file. */
export const refusedSeed = (seed: Seed, problems: ReadonlyArray<Problem>) =>
  refused(seed.locate(problems.map((problem) => seedProblem(seed.kind, problem))))

/** The monitors of the file that an argument names, here or in the seeds directory; null if it is an id. */
export const readMonitorFile = Effect.fnUntraced(function* (argument: string, seedsDir: string | null) {
  if (!/[/\\]|\.(jsonc?|ya?ml)$/i.test(argument)) return null
  const files = yield* FileSystem.FileSystem
  const { join, resolve, basename } = yield* Path.Path
  const places = seedsDir === null ? [argument] : [argument, join(seedsDir, argument)]
  const [path] = yield* Effect.filter(places, (place) => Effect.orElseSucceed(files.exists(place), () => true))
  if (path === undefined) return yield* new CommandFailed({ reason: `there is no file ${argument}` })
  const unreadable = (cause: { readonly message: string }) =>
    new CommandFailed({ cause, reason: `${path} cannot be read: ${cause.message}` })
  const file = { kind: "monitor", path } as const
  const large = sizeProblem(file, Number((yield* Effect.mapError(files.stat(path), unreadable)).size))
  if (large !== null) return yield* refused([large])
  const text = yield* readInput(path)
  const folder = resolve(path, "..")
  const directory = seedsDir ?? (basename(folder) === "monitors" ? resolve(folder, "..") : folder)
  const { seeds, problems } = yield* readSeedFiles((yield* withAbiFiles(directory, [{ ...file, text }])).files)
  if (problems.length > 0) return yield* refused(problems)
  return seeds.length > 0 ? seeds : yield* new CommandFailed({ reason: `${path} defines no monitor` })
})
