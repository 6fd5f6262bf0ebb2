import { Effect, Result } from "effect"
import { counted, firstFew, formatCount, inWords, shortHex } from "../../../../core/base/for-server.ts"
import type { WatchedAddress } from "../../../../core/model/for-server.ts"
import type { Resources } from "../../../../core/services/for-server.ts"
import {
  about,
  blindSpotsInWatch,
  distinct,
  type InspectionView,
  outlookOf,
  type PlacedMonitor,
} from "../../../../core/alarms/for-server.ts"
import { section } from "../add/report.ts"
import { saidOnce } from "../../client/said-once.ts"
import { oneLine, table } from "../../terminal/table.ts"
import { outputWidth } from "../../terminal/width.ts"
import { type ReadSeeds, sinksIn } from "../../runtime/offline.ts"

/* What `watch` says: a line for each address, and paragraphs that say each other text once. */

export interface Preview {
  readonly inspection: InspectionView
  readonly monitors: ReadonlyArray<PlacedMonitor>
  readonly refusals: ReadonlyArray<string>
}

interface Surveyed {
  readonly entry: WatchedAddress
  readonly result: Result.Result<Preview, string>
}

/** Up to so many addresses, their presets are listed too. */
const FEW = 3
const MAX_LINES = 6

export const labelOf = ({ name, address }: WatchedAddress): string => name ?? shortHex(address)

export const firstLines = (lines: ReadonlyArray<string>): ReadonlyArray<string> =>
  lines.length > MAX_LINES + 1 ? [...lines.slice(0, MAX_LINES), `and ${lines.length - MAX_LINES} more`] : lines

/** Lists each text once, after the addresses that it is about unless those are all. */
const byText = (all: ReadonlyArray<Surveyed>, textsOf: (one: Surveyed) => ReadonlyArray<string>) => {
  const texts = all.map(textsOf)
  const common = new Set(texts[0]!.filter((text) => texts.every((own) => own.includes(text))))
  const others = all.flatMap(({ entry }, i) =>
    texts[i]!.filter((text) => !common.has(text)).map((text) => [labelOf(entry), text] as const),
  )
  return [...common, ...saidOnce(others, 3)]
}

const previewOf = ({ result }: Surveyed): Preview | undefined => Result.getOrUndefined(result)

/** The line that says what an address is, what it holds and who controls it. */
const lineOf = (one: Surveyed): string => {
  const { network, name, address } = one.entry
  const inspection = previewOf(one)?.inspection
  const what = inspection === undefined ? "could not be inspected" : (inspection.outline ?? inspection.summary)
  return oneLine(`${name === undefined ? address : `${name} (${shortHex(address)})`} on ${network}: ${what}`)
}

const presetsOf = (one: Surveyed): ReadonlyArray<string> => {
  const presets = previewOf(one)?.monitors.map(({ origin }) => origin.preset)
  return presets === undefined ? [] : [`  Presets: ${inWords(new Set(presets)) || "none"}.`]
}

/** The most addresses that are named before a blind spot that they share. */
const MAX_NAMED = 10

/** Names some of the addresses, or the others if those are fewer. */
const nameSome = (some: ReadonlyArray<Surveyed>, all: ReadonlyArray<Surveyed>): string => {
  const labelsOf = (addresses: ReadonlyArray<Surveyed>) => addresses.map(({ entry }) => labelOf(entry))
  const others = all.filter((surveyed) => !some.includes(surveyed))
  if (others.length === 0) return "Every address"
  const isMost = some.length > FEW && others.length < some.length && others.length <= MAX_NAMED
  return isMost ? `Every address except ${inWords(labelsOf(others))}` : firstFew(labelsOf(some), MAX_NAMED)
}

/** Says each blind spot once, under the addresses that have it. Those that the most addresses share come last. */
const blindSpotsOf = (all: ReadonlyArray<Surveyed>): ReadonlyArray<string> => {
  const inspected = all.filter(({ result }) => Result.isSuccess(result))
  const pairs = inspected.flatMap((surveyed) =>
    blindSpotsInWatch(previewOf(surveyed)!.inspection).map((text) => ({ surveyed, text })),
  )
  const spots = Array.from(
    Map.groupBy(pairs, ({ text }) => text),
    ([text, own]) => ({ text, some: own.map(({ surveyed }) => surveyed) }),
  )
  const groups = Map.groupBy(
    spots.toSorted((a, b) => a.some.length - b.some.length),
    ({ some }) => some.map((surveyed) => all.indexOf(surveyed)).join(),
  )
  const lines = [...groups.values()].flatMap((group) => [
    ...(all.length === 1 ? [] : [`${nameSome(group[0]!.some, inspected)}:`]),
    ...group.map(({ text }) => `- ${text}`),
  ])
  return section("Not watched (the list is not complete; see the Contracts page of the console)", lines)
}

const HOW_TO_LIST =
  "To let one page, add its address to the watch, or list it there: presets: { funds-leaving: { tokens: [ADDRESS] } }. To leave one out, list it under exclude instead."

/** Names every token whose loss only warns. None is left out, because the one that matters may be the last. */
const warningTokens = (all: ReadonlyArray<Surveyed>): ReadonlyArray<string> => {
  const tokens = all.flatMap((one) =>
    (previewOf(one)?.monitors ?? []).flatMap(({ upkeep }) =>
      upkeep?.warnsOnly ? (upkeep.covers ?? []).map((text) => [labelOf(one.entry), text] as const) : [],
    ),
  )
  const lines = tokens.length === 0 ? [] : [...saidOnce(tokens, 3), HOW_TO_LIST]
  return section("The loss of these tokens only warns, because anyone may have sent them", lines)
}

export const report = Effect.fnUntraced(function* (
  resources: Resources["Service"],
  seeds: ReadSeeds,
  all: ReadonlyArray<Surveyed>,
) {
  if (all.length === 0) return []
  const networks = yield* Effect.forEach(
    Map.groupBy(all, ({ entry }) => entry.network),
    Effect.fnUntraced(function* ([network, own]) {
      const monitors = distinct(own.flatMap((one) => previewOf(one)?.monitors ?? []))
      const presets = monitors.map(({ origin }) => origin.preset)
      const selectors = monitors.map(({ definition }) => definition.selector)
      const { calls, warnings } =
        monitors.length === 0
          ? { calls: null, warnings: [] }
          : yield* outlookOf(resources, network, presets, selectors, sinksIn(seeds))
      return { network, addresses: own.length, monitors: monitors.length, calls, warnings }
    }),
    { concurrency: "unbounded" },
  )
  const sum = (key: "addresses" | "monitors" | "calls") => networks.reduce((total, one) => total + (one[key] ?? 0), 0)
  const total = {
    network: "total",
    addresses: sum("addresses"),
    monitors: sum("monitors"),
    calls: sum("calls") || null,
  }
  const rows = [...networks, ...(networks.length > 1 ? [total] : [])].map(({ network, addresses, monitors, calls }) => [
    network,
    formatCount(addresses),
    formatCount(monitors),
    calls === null ? "unknown" : `about ${about(calls)}`,
  ])
  const failed = all.filter(({ result }) => Result.isFailure(result))
  const doubts = byText(all, (one) => {
    const { inspection, refusals = [], monitors = [] } = previewOf(one) ?? {}
    const cautions = new Set(monitors.flatMap(({ caution }) => caution ?? []))
    return [...(inspection?.doubt === undefined ? [] : [inspection.doubt]), ...refusals, ...cautions]
  })
  return [
    all.flatMap((one) => [lineOf(one), ...(all.length <= FEW ? presetsOf(one) : [])]).join("\n"),
    table(["network", "addresses", "monitors", "RPC calls a day"], rows, outputWidth()),
    ...section(
      `${counted(failed.length, "address", "addresses")} could not be inspected. The server tries again, and reports a fault until it can`,
      firstLines(byText(all, ({ result }) => (Result.isFailure(result) ? [result.failure] : []))),
    ),
    ...warningTokens(all),
    ...section("Check", firstLines(doubts)),
    ...new Set(networks.flatMap(({ warnings }) => warnings.map((warning) => `Warning: ${oneLine(warning)}`))),
    ...blindSpotsOf(all),
  ]
})
