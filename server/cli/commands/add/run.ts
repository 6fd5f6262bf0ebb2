import { Console, Effect, Option, References } from "effect"
import { inWords, shellWord } from "../../../../core/base/for-server.ts"
import { builtInSources } from "../../../../core/plugin/for-server.ts"
import { droppedBy, isDue, matchesAlike } from "../../../../core/alarms/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import { chosenSeeds, idOf, type ReadSeeds, requireConsent, resourcesWith } from "../../runtime/offline.ts"
import { offlinePlugins } from "../../runtime/offline-plugins.ts"
import { configuredSeeds, PROGRAM, serveCommand } from "../../terminal/hints.ts"
import { canAsk, readSettings } from "../../terminal/questions.ts"
import { table } from "../../terminal/table.ts"
import { refused } from "../backtest/monitor-file.ts"
import { watchesIn } from "../watch/file.ts"
import { checkLedgers } from "./check-ledgers.ts"
import { type Choice, chooseNamed, chooseSuggested } from "./choose.ts"
import { existingIn } from "./existing.ts"
import { type Chosen, coverage, findings, keptFiles, unrouted } from "./report.ts"
import { write } from "./write.ts"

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
  if (ids.length === 0) return yield* failed(`${seeds.directory} has no network; write one with ${PROGRAM} init`)
  return yield* failed(`${seeds.directory} has several networks; give --network with one of ${ids.join(", ")}`)
})

/** Fails if the user gave values, and every file that they would change must stay. */
const refuseIneffective = Effect.fnUntraced(function* (seeds: ReadSeeds, { offers }: Chosen) {
  const asked = offers.filter(({ isAsked }) => isAsked).flatMap(({ monitors }) => monitors)
  if (asked.some(isDue)) return
  for (const { definition } of asked) {
    const seed = yield* seeds.find("monitor", definition.id)
    if (matchesAlike(seed.input, definition)) continue
    return yield* failed(
      `${seeds.locationOf(seed)} has ${definition.id} with other settings, so nothing was written; edit it, delete it to get a new one, or change its id to keep both`,
    )
  }
})

/** Fails if a ledger would no longer credit a token, or would credit the transfers from a list of own wallets. */
const refuseDropping = Effect.fnUntraced(function* ({ existing }: Choice, { monitors }: Chosen) {
  const dropped = droppedBy(monitors, existing)
  if (dropped.length === 0) return
  return yield* failed(
    `this would drop ${inWords(dropped)} from the monitors of deposits, so nothing was written. To keep them, give every token in assets and every list in own. To drop them, edit the monitors' files`,
  )
})

const nextSteps = Effect.fnUntraced(function* (seeds: ReadSeeds, monitor: string) {
  const backtest = `npx blockwatcher backtest ${monitor} --last 1d --seeds ${shellWord(seeds.directory)}`
  const serve = serveCommand(seeds.directory, yield* configuredSeeds)
  return [
    ...unrouted(seeds),
    "A server that already runs on these seeds loads them by itself.",
    `Next\n${table(["  see past messages", backtest], [["  run the monitors", serve]])}`,
  ]
})

export const runAdd = Effect.fnUntraced(
  function* (options: Options) {
    const addresses = [options.subject, options.address].flatMap(Option.toArray)
    if (addresses.length !== 1) return yield* failed("give one address: as the argument, or with --address")
    const values = yield* readSettings(options.set)
    const seeds = yield* chosenSeeds(options.seeds)
    const { directory } = seeds
    // Such a file may hold one of the ids.
    if (seeds.unread("monitor").length > 0) return yield* refused(seeds.unread("monitor"))
    const watches = yield* watchesIn(seeds)
    const network = Option.getOrNull(options.network) ?? (yield* onlyNetwork(seeds))
    const resources = yield* resourcesWith(seeds, [network])
    yield* Effect.provide(requireConsent(seeds, [network]), offlinePlugins([builtInSources]))

    const inspection = yield* Effect.catchTag(
      resources.inspectAddress(network, addresses[0]!),
      "SourceUnavailable",
      ({ reason }) => failed(`network ${network}: ${reason}; check its node, and try again`),
    )
    yield* Console.log(findings(inspection).join("\n\n"))

    const choice: Choice = { resources, inspection, existing: existingIn(seeds), watches, mayAsk: canAsk(options.yes) }
    const chosen: Chosen = Option.isSome(options.preset)
      ? yield* chooseNamed(choice, options.preset.value, values)
      : yield* chooseSuggested(choice, options.yes, values)
    if (options.set.length > 0) yield* refuseIneffective(seeds, chosen)
    yield* refuseDropping(choice, chosen)
    yield* checkLedgers(directory, chosen.monitors)
    const command = [
      `npx blockwatcher add ${shellWord(inspection.address)}`,
      ...(Option.isSome(options.network) ? [`--network ${network}`] : []),
      ...(Option.isSome(options.seeds) ? [`--seeds ${shellWord(directory)}`] : []),
    ].join(" ")
    const summary = yield* coverage(choice, seeds, chosen, command)
    const due = chosen.monitors.filter(isDue)
    const why = chosen.monitors.length === 0 ? "no new preset was chosen" : `these monitors are already in ${directory}`
    const paragraphs = [
      ...(due.length === 0 ? [`Nothing changed: ${why}.`] : yield* write(choice, seeds, due)),
      ...keptFiles(choice, seeds, chosen, command),
      ...summary,
      ...(due.length === 0 ? [] : yield* nextSteps(seeds, due[0]!.definition.id)),
    ]
    yield* Console.log(`\n${paragraphs.join("\n\n")}`)
  },
  Effect.scoped,
  Effect.provideService(References.MinimumLogLevel, "None"),
)
