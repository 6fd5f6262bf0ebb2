import { isDeepStrictEqual } from "node:util"
import { Effect, FileSystem, Result } from "effect"
import { parse } from "yaml"
import type { Seed } from "../../../../core/definitions/for-server.ts"
import { type NewFile, seedFileWithSchema } from "../../files/new-files.ts"
import { idOf, type ReadSeeds } from "../../runtime/offline.ts"
import { PROGRAM } from "../../terminal/hints.ts"
import { DESTINATION_NAMES } from "./destinations.ts"

const FAULTS = "Also sends faults, such as a node that does not answer, so that a quiet channel means that all is well."

export const routeOf = (sink: string): string => `all-to-${sink}`

/** Whether a sink of this module can be told of faults. They go only to destinations, and the log is none. */
export const takesFaults = (module: unknown): boolean => module !== "log" && DESTINATION_NAMES.includes(String(module))

/** Whether a sink of this module wakes somebody. The route of such a sink selects only what is critical. */
export const isPager = (module: unknown): boolean => module === "pagerduty" || module === "alertmanager"

/** The note that tells the user what a new pager gets, and where warnings go if it is the only destination. */
export const pagerNote = (seeds: ReadSeeds, pager: string, init: string): string => {
  const others = seeds
    .all("sink")
    .filter(({ input }) => DESTINATION_NAMES.includes(String(input["module"])) && !isPager(input["module"]))
  const rest =
    others.length > 0
      ? ""
      : ` Warnings appear only in the console and in ${PROGRAM} tail. To get them in a chat, run: ${init} --destination slack`
  return `${pager} receives only critical alarms.${rest}`
}

export const routeFile = (sink: { readonly id: string; readonly module: string }): NewFile =>
  seedFileWithSchema("route", {
    header: ["A route adds sinks to the monitors that it selects, so that they need none of their own."],
    definition: {
      id: routeOf(sink.id),
      match: isPager(sink.module) ? { severity: ["critical"] } : {},
      sinks: [sink.id],
      ...(takesFaults(sink.module) && { faults: true }),
      ...(isPager(sink.module) && { faultSeverity: ["critical"] }),
    },
    comments: {
      match: isPager(sink.module)
        ? "Only critical alarms page. To be paged for warnings too, write { severity: [critical, warning] }."
        : "Selects every monitor. To narrow it, write for example { severity: [critical, warning] }.",
      ...(takesFaults(sink.module) && { faults: FAULTS }),
      ...(isPager(sink.module) && {
        faultSeverity: "Every critical fault pages, even if it affects only monitors that never page.",
      }),
    },
  })

/**
 * Adds `faults: true` to the file of a route that `init` wrote, unless someone has changed that route. Returns whether
 * it did.
 */
const addFaultsKey = Effect.fnUntraced(
  function* (seeds: ReadSeeds, route: Seed, sink: string) {
    const files = yield* FileSystem.FileSystem
    const text = yield* files.readFileString(seeds.locationOf(route))
    const lines = `${text.endsWith("\n") ? "" : "\n"}# ${FAULTS}\nfaults: true\n`
    const added = text.includes("\r\n") ? lines.replaceAll("\n", "\r\n") : lines
    const result = Result.getOrNull(Result.try((): unknown => parse(text + added, { logLevel: "error" })))
    if (!isDeepStrictEqual(result, { id: routeOf(sink), match: {}, sinks: [sink], faults: true })) return false
    yield* files.writeFileString(seeds.locationOf(route), added, { flag: "a" })
    return true
  },
  Effect.orElseSucceed(() => false),
)

/** Lets existing seeds send faults, if none of their routes does. Returns what it did, or what the user has to do. */
export const sendFaultsFrom = Effect.fnUntraced(function* (seeds: ReadSeeds, init: string) {
  if (seeds.all("route").some(({ input }) => input["faults"] === true)) return null
  const destinations = seeds
    .all("sink")
    .filter(({ input }) => takesFaults(input["module"]))
    .map(idOf)
  for (const sink of destinations) {
    const route = seeds.all("route").find((one) => idOf(one) === routeOf(sink))
    if (route !== undefined && (yield* addFaultsKey(seeds, route, sink)))
      return `Added faults: true to ${seeds.locationOf(route)}, so that ${sink} also receives faults.`
  }
  const fix =
    destinations.length === 0
      ? `Add a destination with: ${init} --destination slack`
      : `Add faults: true to a route that sends to ${destinations[0]}.`
  return `No destination receives faults, such as a node that does not answer. ${fix}`
})
