import { Console, Effect, Option, References } from "effect"
import { Prompt } from "effect/cli"
import { pastedId } from "../../../../core/base/for-server.ts"
import { stringsOf } from "../../../../core/definitions/for-server.ts"
import type { WatchDefinition, WatchedAddress } from "../../../../core/model/for-server.ts"
import { builtInSources } from "../../../../core/plugin/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import { changeFiles } from "../../files/change-files.ts"
import { offlinePlugins } from "../../runtime/offline-plugins.ts"
import { chosenSeeds } from "../../runtime/offline.ts"
import { ask, canAsk } from "../../terminal/questions.ts"
import { oneLine } from "../../terminal/table.ts"
import { section } from "../add/report.ts"
import { replacementOf, watchesIn } from "./file.ts"
import { networksIn } from "./networks.ts"
import { firstLines } from "./report.ts"
import { putAddresses, storedWatches } from "./server.ts"

interface Options {
  readonly address: string
  readonly network: Option.Option<string>
  readonly seeds: Option.Option<string>
  readonly yes: boolean
}

const confirm = Effect.fnUntraced(function* (what: string) {
  if (!canAsk(false)) return yield* failed(`nothing was changed: give --yes to stop watching ${what}`)
  if (yield* ask(Prompt.Confirm({ message: `Stop watching ${what}?`, initial: false }))) return
  return yield* failed("cancelled; nothing was changed")
})

export const runUnwatch = Effect.fnUntraced(
  function* (options: Options) {
    const seeds = yield* chosenSeeds(options.seeds)
    const flag = Option.getOrUndefined(options.network)
    const { keyOf, mayMean } = yield* networksIn(seeds, undefined)
    const bare = pastedId(options.address)
    const isMeant = (entry: WatchedAddress) =>
      keyOf(entry) === keyOf({ ...entry, address: bare }) &&
      entry.network === (flag ?? entry.network) &&
      mayMean(options.address, entry.network)
    const findIn = <W extends WatchDefinition>(watches: ReadonlyArray<W>) =>
      watches.flatMap((watch) =>
        watch.addresses.flatMap((entry, index) => (isMeant(entry) ? [{ watch, entry, index }] : [])),
      )

    const { stored, warning } = yield* storedWatches(seeds)
    const inFiles = findIn(yield* watchesIn(seeds))
    const onServer = findIn(stored ?? [])
    const [found] = [...inFiles, ...onServer]
    const ids = [...new Set([...inFiles, ...onServer].map(({ entry }) => entry.network))]
    const others = seeds
      .all("monitor")
      .filter(({ input }) => ids.length === 0 || input["network"] === ids[0])
      .filter(({ input }) => stringsOf(input["selector"]).some((text) => text.toLowerCase() === bare.toLowerCase()))
      .map(seeds.locationOf)
    const remaining = section("These files have monitors of their own for it", firstLines([...new Set(others)]))
    const warnings = warning === null ? [] : [warning]
    if (found === undefined) {
      const inSeeds = `in ${seeds.directory}${warning === null ? ", and no server was asked" : ""}`
      const where = stored === null ? inSeeds : "in the seeds or on the server"
      const what = oneLine(options.address + (flag === undefined ? "" : ` on ${flag}`))
      return yield* failed([`no watch has ${what} ${where}; nothing was changed`, ...warnings, ...remaining].join("\n"))
    }
    if (ids.length > 1) return yield* failed(`it is watched on ${ids.join(", ")}; give --network with one of them`)

    const { name, address, network } = found.entry
    const what = oneLine(`${name === undefined ? address : `${name} (${address})`} on ${network}`)
    if (!options.yes) yield* confirm(what)
    // The file stays even for its last address: a watch leaves with its file only under a running server.
    const replacements = yield* Effect.forEach(inFiles, ({ watch, index }) =>
      replacementOf(seeds, watch, { removed: index }),
    )
    const unfiled = onServer.filter(({ watch }) => !inFiles.some((one) => one.watch.id === watch.id))
    for (const { watch, index } of unfiled) yield* putAddresses(watch, watch.addresses.toSpliced(index, 1))
    yield* changeFiles(seeds.directory, { replacements })
    const places = [
      ...replacements.map(({ location }) => location),
      ...unfiled.map(({ watch }) => `the server's watch ${watch.id}`),
    ]
    const said = [
      `${what} ${warning === null ? "is no longer watched: it " : ""}was removed from ${places.join(" and ")}.`,
      `Its monitors are deleted${stored === null ? " when a server loads these seeds" : ""}, except those that another watched address shares.`,
    ]
    yield* Console.log([said.join("\n"), ...warnings, ...remaining].join("\n\n"))
  },
  Effect.provide(offlinePlugins([builtInSources])),
  Effect.provideService(References.MinimumLogLevel, "None"),
)
