import { Console, Effect, Option, Record, References, Result } from "effect"
import { Prompt } from "effect/cli"
import { counted } from "../../../../core/base/for-server.ts"
import type { WatchedAddress } from "../../../../core/model/for-server.ts"
import { builtInSources } from "../../../../core/plugin/for-server.ts"
import { namedBeside, previewMonitors } from "../../../../core/alarms/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import { saidOnce } from "../../client/said-once.ts"
import { offlinePlugins } from "../../runtime/offline-plugins.ts"
import { chosenSeeds, requireConsent, resourcesWith } from "../../runtime/offline.ts"
import { configuredSeeds, serveCommand } from "../../terminal/hints.ts"
import { ask, canAsk } from "../../terminal/questions.ts"
import { oneLine } from "../../terminal/table.ts"
import { outputWidth, wrap } from "../../terminal/width.ts"
import { existingIn } from "../add/existing.ts"
import { section, unrouted } from "../add/report.ts"
import { refused } from "../backtest/monitor-file.ts"
import { readAbiFlag } from "./abi.ts"
import { watchesIn } from "./file.ts"
import { networksIn } from "./networks.ts"
import { firstLines, labelOf, report } from "./report.ts"
import { storedWatches } from "./server.ts"
import { survey } from "./survey.ts"
import { planTakeOver, type TakeOver, wordsInTests } from "./take-over.ts"
import { wantedAddresses } from "./wanted.ts"
import { DEFAULT_ID, putBack, type AddressPlacement, write } from "./write.ts"

interface Options {
  readonly addresses: ReadonlyArray<string>
  readonly from: Option.Option<string>
  readonly abi: Option.Option<string>
  readonly network: Option.Option<string>
  readonly seeds: Option.Option<string>
  readonly yes: boolean
}

const fitted = (line: string) => wrap(line, outputWidth(), line.startsWith(" ") ? 4 : 2)

const takeOverText = (plans: ReadonlyArray<TakeOver>, isTaken: boolean): ReadonlyArray<string> => {
  const count = counted(plans.flatMap(({ taken }) => taken).length, "file")
  const leftOut = new Set(plans.flatMap(({ presets }) => Object.keys(presets).filter((name) => !presets[name])))
  const done = [
    `The watch has taken over ${count} of add, with their ids, limits and trusted addresses. They were deleted.`,
    ...(leftOut.size === 0 ? [] : [`It leaves out ${[...leftOut].join(", ")} where no file had that.`]),
  ]
  const offer = `The watch leaves ${count} of add alone, and does not keep them current. To let it take them over, repeat this with --yes.`
  return [
    ...(plans.some(({ taken }) => taken.length > 0) ? [isTaken ? done.join("\n") : offer] : []),
    ...section("These monitors keep their files", saidOnce(new Map(plans.flatMap(({ kept }) => [...kept])))),
  ]
}

export const runWatch = Effect.fnUntraced(
  function* (options: Options) {
    const seeds = yield* chosenSeeds(options.seeds)
    // Such a file may hold one of the ids.
    if (seeds.unread("monitor").length > 0) return yield* refused(seeds.unread("monitor"))
    const networks = yield* networksIn(seeds, Option.getOrUndefined(options.network))
    const { keyOf } = networks
    const watches = yield* watchesIn(seeds)
    const existing = existingIn(seeds)
    if (Option.isSome(options.abi) && options.addresses.length === 0 && Option.isNone(options.from))
      return yield* failed("nothing was written: give the addresses that have the ABI of --abi")
    const abi = Option.isSome(options.abi) ? yield* readAbiFlag(options.abi.value, seeds.directory) : undefined
    const { entries, stray } = yield* wantedAddresses(options, networks, existing)

    const usual = watches.length === 1 ? watches[0] : watches.find(({ id }) => id === DEFAULT_ID)
    const inFiles = new Map(
      watches.flatMap((watch) =>
        watch.addresses.map((entry, index) => [keyOf(entry), { watch, entry, index }] as const),
      ),
    )
    const { stored, warning } = yield* storedWatches(seeds)
    const onServer = new Map(stored?.flatMap(({ id, addresses }) => addresses.map((one) => [keyOf(one), id] as const)))
    // An address is in at most one watch.
    const isElsewhere = (entry: WatchedAddress) =>
      !inFiles.has(keyOf(entry)) && ![undefined, usual?.id ?? DEFAULT_ID].includes(onServer.get(keyOf(entry)))
    const targets = entries
      .filter((entry) => !isElsewhere(entry))
      .map((entry): AddressPlacement => {
        const found = inFiles.get(keyOf(entry))
        return { watch: usual, ...found, entry: { ...entry, ...found?.entry, ...(abi && { abi: abi.content }) } }
      })

    const used = new Set(targets.map(({ entry }) => entry.network))
    const resources = yield* resourcesWith(seeds, used)
    yield* requireConsent(seeds, used)
    yield* resources.putWatch({ id: DEFAULT_ID, addresses: targets.map(({ entry }) => entry) }, { validateOnly: true })
    const tested = yield* wordsInTests(seeds)
    const surveyed = yield* survey(
      targets,
      Effect.fnUntraced(function* ({ entry, watch }) {
        const { network, address } = entry
        const parse = (text: string) => networks.canonical(network, text)
        const added = targets.filter((one) => one.watch === watch).map((one) => one.entry)
        const inWatch = [...(watch?.addresses ?? []), ...added].filter((one) => one.network === network)
        const monitors = [...existing.values()].filter(({ definition }) => definition["network"] === network)
        const selectors = monitors.map(({ definition }) => definition["selector"])
        const vouched = [
          ...inWatch.flatMap((one) => parse(one.address) ?? []),
          ...namedBeside(parse(address)!, selectors, parse),
        ]
        const abis = Object.fromEntries(inWatch.flatMap((one) => (one.abi ? [[parse(one.address), one.abi]] : [])))
        const cohort = targets.flatMap((one) => (one.entry.network === network ? parse(one.entry.address)! : []))
        const inspection = yield* resources.inspectAddress(network, address, { vouched, abis, cohort })
        const subject = { resources, inspection, existing }
        const plan = yield* planTakeOver(subject, watch ?? {}, entry, tested)
        const presets = { ...entry.presets, ...plan.presets }
        return { inspection, plan, presets, ...(yield* previewMonitors(subject, watch ?? {}, { presets })) }
      }),
    )
    const findings = yield* report(resources, seeds, surveyed)

    const plans = surveyed.flatMap(({ result }) => (Result.isSuccess(result) ? [result.success.plan] : []))
    const ids = new Set(plans.flatMap(({ taken }) => taken))
    const message = `Let the watch take over ${counted(ids.size, "file")} of add that nobody edited, and delete them?`
    const isTaken =
      ids.size > 0 && (options.yes || (canAsk(false) && (yield* ask(Prompt.Confirm({ message, initial: true })))))
    const final = surveyed.map(({ result, ...target }): AddressPlacement => {
      const presets = isTaken && Result.isSuccess(result) ? result.success.presets : {}
      return Record.size(presets) === 0 ? target : { ...target, entry: { ...target.entry, presets } }
    })
    const restored = stored === null ? [] : yield* putBack(final, stored, networks)
    const written = yield* write(seeds, final, isTaken ? ids : new Set(), abi?.reference)

    const elsewhere = entries.filter(isElsewhere)
    const isDown = stored === null && warning === null
    const unasked = isDown && final.some(({ index }) => index !== undefined)
    const lines = [
      ...written,
      ...restored,
      ...firstLines(
        elsewhere.map((one) => oneLine(`The server's watch ${onServer.get(keyOf(one))} already has ${labelOf(one)}.`)),
      ),
      ...(abi && elsewhere.length > 0 ? ["Those did not get the ABI. Give it to them as abi with putWatch."] : []),
      ...(unasked ? ["If you removed one of them in the console, repeat this while the server runs."] : []),
      ...(warning === null ? [] : [warning]),
    ]
    const next = isDown
      ? `Unless a server already runs on these seeds, start one: ${serveCommand(seeds.directory, yield* configuredSeeds)}`
      : "A server that runs on these seeds loads them by itself."
    const paragraphs = [lines.join("\n"), ...findings, ...takeOverText(plans, isTaken), ...unrouted(seeds)]
    // The last line stays whole, so that its command can be copied.
    yield* Console.log(`${paragraphs.join("\n\n").replaceAll(/.+/g, fitted)}\n\n${next}`)
    if (stray !== null) return yield* stray
  },
  Effect.scoped,
  Effect.provide(offlinePlugins([builtInSources])),
  Effect.provideService(References.MinimumLogLevel, "None"),
)
