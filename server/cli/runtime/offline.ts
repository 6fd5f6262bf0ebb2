import { join } from "node:path"
import { ConfigProvider, Console, Context, Effect, FileSystem, Layer, Option } from "effect"
import {
  consentProblem,
  decodeDefinition,
  fileOf,
  readSeedFiles,
  type Seed,
} from "../../../core/definitions/for-server.ts"
import { NetworkDefinition, pluralOf, SinkDefinition } from "../../../core/model/for-server.ts"
import { Plugins } from "../../../core/services/for-server.ts"
import { NotFound, Resources, Seeds } from "../../../core/index.ts"
import { readEnvironment } from "../../environment.ts"
import { readDirectory } from "../../seeds/directory.ts"
import { adviceFor, overlookedIn } from "../../seeds/overlooked.ts"
import { refused, refusedSeed } from "../commands/backtest/monitor-file.ts"
import { CommandFailed } from "../client/command-failed.ts"
import { secretsOfSeeds } from "../process/dot-env.ts"
import { engineLayer } from "./engine.ts"
import { configuredSeeds, PROGRAM } from "../terminal/hints.ts"

/* For commands that need no server, and leave the database alone. */

/** Sets variables for an effect, as if they were in the environment. */
export const withVariables = (variables: Readonly<Record<string, string>>) =>
  Effect.provide(
    ConfigProvider.layerAdd(ConfigProvider.fromEnvRecord(variables, { preserveEmptyStrings: true }), {
      asPrimary: true,
    }),
  )

/**
 * The environment without the server's seeds directory, which need not exist, because these commands choose their own.
 */
export const offlineEnvironment = readEnvironment({ database: { kind: "memory" }, seedsDir: null }).pipe(
  withVariables({ BLOCKWATCHER_SEEDS_DIR: "" }),
)

/** An empty engine in memory, whose networks never start. */
export const offlineEngine = Effect.flatMap(offlineEnvironment, (environment) =>
  Layer.build(
    engineLayer({ ...environment, database: { kind: "memory" }, cluster: undefined, pluginsReload: false })(
      Effect.never,
    ),
  ),
)

export const idOf = ({ input }: Seed): string => String(input["id"])

/** The definitions of a seeds directory. A mistake matters only in a file that is asked for. */
export const readSeeds = Effect.fnUntraced(function* (directory: string) {
  const content = yield* readDirectory(directory)
  const read = yield* readSeedFiles(content.files.filter(({ kind }) => kind !== "list"))
  const all = (kind: Seed["kind"]) => read.seeds.filter((seed) => seed.kind === kind)
  const unread = (kind: Seed["kind"]) =>
    [...content.problems, ...read.problems].filter(({ path }) => path.startsWith(pluralOf(kind)))
  const find = Effect.fnUntraced(function* (kind: Seed["kind"], id: string) {
    const seed = all(kind).find((one) => idOf(one) === id)
    const problems = unread(kind).filter(({ path }) => seed === undefined || path.startsWith(seed.path))
    if (problems.length > 0) return yield* refused(problems)
    return seed ?? (yield* new NotFound({ resource: `in ${directory}, ${kind} "${id}"`, known: all(kind).map(idOf) }))
  })
  const overlooked = yield* overlookedIn(directory, content)
  const texts = new Map(content.files.map(({ path, text }) => [path, text]))
  const textOf = ({ path }: Seed) => texts.get(fileOf(path))!
  const locationOf = ({ path }: Seed) => join(directory, fileOf(path))
  return {
    directory,
    overlooked,
    abiFiles: content.abiFiles,
    all,
    unread,
    find,
    textOf,
    locationOf,
    lists: content.files.filter(({ kind }) => kind === "list"),
  }
})

export type ReadSeeds = Effect.Success<ReturnType<typeof readSeeds>>

const wrongDirectory = (directory: string, source: string, why: string) =>
  new CommandFailed({ reason: `${source} is ${JSON.stringify(directory)}: ${why}` })

/** Fails unless a seeds directory exists. `source` is the flag or variable that named it. */
export const requireDirectory = Effect.fnUntraced(function* (directory: string, source: string) {
  const info = yield* Effect.option((yield* FileSystem.FileSystem).stat(directory))
  if (info._tag === "Some" && info.value.type === "Directory") return
  const found = info._tag === "None" ? "" : `, not a file; ${adviceFor(directory)}`
  return yield* wrongDirectory(directory, source, `expected a directory that exists${found}`)
})

/** Reads the definitions of a seeds directory, and fails unless the directory exists. */
export const openSeeds = Effect.fnUntraced(function* (directory: string, source = "--seeds") {
  yield* requireDirectory(directory, source)
  const seeds = yield* readSeeds(directory)
  const [overlooked] = seeds.overlooked
  return overlooked === undefined ? seeds : yield* wrongDirectory(directory, source, overlooked.message)
})

/** The seeds that `--seeds` names, or else the environment. */
export const chosenSeeds = Effect.fnUntraced(function* (flag: Option.Option<string>) {
  if (Option.isSome(flag)) return yield* openSeeds(flag.value)
  const directory = yield* configuredSeeds
  if (directory !== null) return yield* openSeeds(directory, "BLOCKWATCHER_SEEDS_DIR")
  return yield* new CommandFailed({ reason: `no seeds directory is set; give --seeds, or run ${PROGRAM} init` })
})

/** An engine with only the lists, these networks and those that the monitors read, so that no other secret is needed. */
export const resourcesWith = Effect.fnUntraced(function* (
  seeds: ReadSeeds,
  networks: Iterable<string>,
  monitors: ReadonlyArray<Seed> = [],
) {
  if (seeds.unread("list").length > 0) return yield* refused(seeds.unread("list"))
  const { secrets, warnings, problem } = secretsOfSeeds(seeds.directory)
  if (problem !== undefined) return yield* new CommandFailed({ reason: problem })
  for (const warning of warnings) yield* Console.error(`blockwatcher: ${warning}`)
  const engine = yield* Effect.provide(offlineEngine, ConfigProvider.layerAdd(ConfigProvider.fromEnvRecord(secrets)))
  const resources = Context.get(engine, Resources)
  yield* Context.get(engine, Seeds).apply(seeds.lists)
  const needed = new Set(networks)
  for (const id of needed) {
    const network = yield* seeds.find("network", id)
    yield* Effect.catchTag(resources.putNetwork(network.input), "Refused", ({ problems }) =>
      refusedSeed(network, problems),
    )
    for (const { input } of monitors.filter((monitor) => monitor.input["network"] === id)) {
      // A wrong selector is reported when its monitor is used.
      const described = yield* Effect.orElseSucceed(resources.describeSelector(id, input["selector"]), () => null)
      for (const peer of described?.peers ?? []) needed.add(peer)
    }
  }
  return resources
})

/** Fails if one of these networks does not say whether its inspections may reveal addresses to a third party. */
export const requireConsent = Effect.fnUntraced(function* (seeds: ReadSeeds, networks: Iterable<string>) {
  const plugins = yield* Plugins
  for (const id of networks) {
    const seed = yield* seeds.find("network", id)
    const { definition } = decodeDefinition(NetworkDefinition, seed.input)
    const problem = definition && consentProblem(plugins, definition)
    if (problem) return yield* refusedSeed(seed, [problem])
  }
})

/** The valid sinks among the seeds. */
export const sinksIn = (seeds: ReadSeeds): ReadonlyArray<SinkDefinition> =>
  seeds.all("sink").flatMap(({ input }) => decodeDefinition(SinkDefinition, input).definition ?? [])
