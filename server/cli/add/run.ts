import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { Console, Effect, Option, References } from "effect"
import { shellWord } from "../../../core/base/text.ts"
import type { Seed } from "../../../core/definitions/seeds/read.ts"
import { seedYaml } from "../../../core/definitions/seeds/write.ts"
import type { GeneratedMonitor } from "../../../core/index.ts"
import { refused } from "../backtest/monitor-file.ts"
import { failed } from "../client/command-failed.ts"
import { oneLine, table } from "../client/table.ts"
import { configuredSeeds, serveCommand } from "../hints.ts"
import { writeNewFiles } from "../new-files.ts"
import { idOf, openSeeds, type ReadSeeds, resourcesWith } from "../offline.ts"
import { canAsk, readSettings } from "../questions.ts"
import { type Choice, chooseNamed, chooseSuggested } from "./choose.ts"

interface Options {
  readonly subject: Option.Option<string>
  readonly address: Option.Option<string>
  readonly network: Option.Option<string>
  readonly seeds: Option.Option<string>
  readonly preset: Option.Option<string>
  readonly set: ReadonlyArray<string>
  readonly yes: boolean
}

const onlyNetwork = Effect.fnUntraced(function* (seeds: ReadSeeds) {
  if (seeds.unread("network").length > 0) return yield* refused(seeds.unread("network"))
  const ids = seeds.all("network").map(idOf)
  if (ids.length === 1) return ids[0]!
  if (ids.length === 0) return yield* failed(`${seeds.directory} has no network; write one with blockwatcher init`)
  return yield* failed(`${seeds.directory} has several networks; give --network with one of ${ids.join(", ")}`)
})

const selectsAlike = ({ input }: Seed, { definition }: GeneratedMonitor): boolean =>
  (["selector", "predicate", "gate"] as const).every((key) =>
    isDeepStrictEqual(structuredClone(input[key]), definition[key]),
  )

const write = Effect.fnUntraced(function* (seeds: ReadSeeds, monitors: ReadonlyArray<GeneratedMonitor>) {
  const { directory } = seeds
  const files = monitors.map(({ definition, comments }) => ({
    path: `monitors/${definition.id}.yaml`,
    text: seedYaml(definition, comments),
  }))
  yield* writeNewFiles(directory, files)
  const backtest = `npx blockwatcher backtest ${monitors[0]!.definition.id} --last 1d --seeds ${shellWord(directory)}`
  const serve = serveCommand(directory, yield* configuredSeeds)
  const unrouted = "The seeds have no route, so matches reach no sink yet. Add a route, or sinks to each monitor."
  const lines = [
    ["Wrote", ...files.map(({ path }) => `  ${join(directory, path)}`)].join("\n"),
    ...(seeds.all("route").length === 0 ? [unrouted] : []),
    `Next\n${table(["  see past messages", backtest], [["  run the monitors", serve]])}`,
    "A server that already runs on these seeds loads them by itself.",
  ]
  yield* Console.log(`\n${lines.join("\n\n")}`)
})

export const runAdd = Effect.fnUntraced(
  function* (options: Options) {
    const addresses = [options.subject, options.address].flatMap(Option.toArray)
    if (addresses.length !== 1) return yield* failed("give one address: as the argument, or with --address")
    const values = yield* readSettings(options.set)
    if (Option.isNone(options.preset) && options.set.length > 0) return yield* failed("--set goes with --preset")
    const directory = Option.getOrNull(options.seeds) ?? (yield* configuredSeeds)
    if (directory === null) return yield* failed("no seeds directory is set; give --seeds, or run blockwatcher init")
    const seeds = yield* openSeeds(directory, Option.isSome(options.seeds) ? "--seeds" : "BLOCKWATCHER_SEEDS_DIR")
    // Such a file may hold one of the ids.
    if (seeds.unread("monitor").length > 0) return yield* refused(seeds.unread("monitor"))
    const network = Option.getOrNull(options.network) ?? (yield* onlyNetwork(seeds))
    const resources = yield* resourcesWith(seeds, [network])

    const inspection = yield* Effect.catchTag(
      resources.inspectAddress(network, addresses[0]!),
      "SourceUnavailable",
      ({ reason }) => failed(`network ${network}: ${reason}; check its node, and try again`),
    )
    yield* Console.log([inspection.summary, ...inspection.notes.map((note) => `  Note: ${oneLine(note)}.`)].join("\n"))

    const existing = new Map(seeds.all("monitor").map((seed) => [idOf(seed), seed]))
    const exists = ({ definition }: GeneratedMonitor) => existing.has(definition.id)
    const module = String(seeds.all("network").find((seed) => idOf(seed) === network)?.input["module"])
    const choice: Choice = { resources, inspection, module, exists, mayAsk: canAsk(options.yes) }
    const monitors = Option.isSome(options.preset)
      ? yield* chooseNamed(choice, options.preset.value, values)
      : yield* chooseSuggested(choice, options.yes)
    for (const monitor of monitors.filter(exists)) {
      const seed = existing.get(monitor.definition.id)!
      if (selectsAlike(seed, monitor)) continue
      const fact = `${join(directory, seed.path)} has ${idOf(seed)} with other settings`
      if (Option.isSome(options.preset))
        return yield* failed(`${fact}, so nothing was written; edit it, or change its id to keep both`)
      yield* Console.log(`${fact}, and stays as it is.`)
    }
    const added = monitors.filter((monitor) => !exists(monitor))
    if (added.length > 0) return yield* write(seeds, added)
    const why = monitors.length === 0 ? "no new preset was chosen" : `these monitors are already in ${directory}`
    yield* Console.log(`\nNothing changed: ${why}.`)
  },
  Effect.scoped,
  Effect.provideService(References.MinimumLogLevel, "None"),
)
