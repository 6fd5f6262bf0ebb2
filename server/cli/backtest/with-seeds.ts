import { Context, Effect, FileSystem, Layer, References, Stream } from "effect"
import { readSeedFiles, type Seed } from "../../../core/definitions/seeds/read.ts"
import { type BacktestItem, type BacktestRange, NotFound, Resources, Seeds } from "../../../core/index.ts"
import { readEnvironment } from "../../environment.ts"
import { readDirectory } from "../../seeds/directory.ts"
import { CommandFailed } from "../client/command-failed.ts"
import { engineLayer } from "../engine.ts"
import type { Item, Named, Run } from "./items.ts"
import { refused, refusedSeed } from "./monitor-file.ts"

const idOf = ({ input }: Seed): string => String(input["id"])

/**
 * The backtests of an engine in memory that never starts. It gets only the lists and the monitors' networks, so that
 * no other secret is needed, and a mistake in another file does not matter.
 */
export const withSeeds = Effect.fnUntraced(
  function* (directory: string, named: ReadonlyArray<Named>, range: BacktestRange) {
    const info = yield* Effect.option((yield* FileSystem.FileSystem).stat(directory))
    if (info._tag === "None" || info.value.type !== "Directory") {
      return yield* new CommandFailed({
        reason: `--seeds is ${JSON.stringify(directory)}: expected a directory that exists`,
      })
    }
    const content = yield* readDirectory(directory)
    const read = yield* readSeedFiles(content.files.filter(({ kind }) => kind === "network" || kind === "monitor"))
    const unread = (kind: Seed["kind"]) =>
      [...content.problems, ...read.problems].filter(({ path }) => path.startsWith(`${kind}s`))
    const find = Effect.fnUntraced(function* (kind: "network" | "monitor", id: string) {
      const all = read.seeds.filter((seed) => seed.kind === kind)
      const seed = all.find((one) => idOf(one) === id)
      const problems = unread(kind).filter(({ path }) => seed === undefined || path.startsWith(seed.path))
      if (problems.length > 0) return yield* refused(problems)
      return seed ?? (yield* new NotFound({ resource: `in ${directory}, ${kind} "${id}"`, known: all.map(idOf) }))
    })
    const monitors = yield* Effect.forEach(named, (one) =>
      typeof one === "string" ? find("monitor", one) : Effect.succeed(one),
    )
    if (unread("list").length > 0) return yield* refused(unread("list"))

    const environment = yield* readEnvironment({ database: { kind: "memory" }, seedsDir: null })
    const engine = yield* Layer.build(
      engineLayer({ ...environment, database: { kind: "memory" }, cluster: undefined, pluginsReload: false })(
        Effect.never,
      ),
    )
    const resources = Context.get(engine, Resources)
    yield* Context.get(engine, Seeds).apply(content.files.filter(({ kind }) => kind === "list"))
    for (const id of new Set(monitors.map(({ input }) => input["network"]))) {
      if (typeof id !== "string") continue
      const network = yield* find("network", id)
      yield* Effect.catchTag(resources.putNetwork(network.input), "Refused", ({ problems }) =>
        refusedSeed(network, problems),
      )
    }

    const itemOf = (item: BacktestItem): Item => {
      if (item._tag !== "BacktestMatch") return item
      const { _tag, match, payload, emission } = item
      const text = Effect.map(resources.message(match), (message) => message.text)
      return { _tag, payload, emission, block: match.cursor.primary, time: match.time, text }
    }
    return monitors.map((seed): Run => ({
      id: idOf(seed),
      items: resources.backtest(seed.input, range).pipe(
        Stream.map(itemOf),
        Stream.mapError((cause) =>
          cause._tag === "Refused" && cause.resource !== "the range"
            ? refusedSeed(seed, cause.problems)
            : new CommandFailed({ cause, reason: cause.message }),
        ),
      ),
    }))
  },
  // The log goes to standard output, which belongs to the result.
  Effect.provideService(References.MinimumLogLevel, "None"),
)
