/* Finds the webhooks of a restored database that get payments, and whose definitions put those at risk. */
import { Option, Schema } from "effect"
import { MatchIndex } from "../../model/match-index.ts"
import { levelsOf, SinkDefinition } from "../../model/resource.ts"
import { RouteDefinition, sinksOfRoutes, withRoutedSinks } from "../../model/routing.ts"
import { lacksResets } from "../../model/webhook.ts"
import { readPaymentMonitors } from "../operations/holds.ts"
import type { Native } from "../sqlite/native.ts"
import { makeRunner } from "../sqlite/queries/runner.ts"
import { column } from "./sqlite-file.ts"

/** Reads the definitions that a query selects. A damaged one is left out, and the server reports it. */
const readDefinitions = <A>(native: Native, schema: Schema.Codec<A, unknown>, select: string): ReadonlyArray<A> => {
  const parse = Schema.decodeUnknownOption(Schema.fromJsonString(schema))
  return column(native, select).flatMap((text) => Option.toArray(parse(text)))
}

/** The ids of the signed webhooks that get payments and have no `resets`. */
export const readWebhooksWithoutResets = (native: Native): ReadonlyArray<string> => {
  const monitors = makeRunner(native).runQueries(readPaymentMonitors())
  const routes = readDefinitions(native, RouteDefinition, "SELECT definition FROM main.routes")
  const routed = new MatchIndex(routes, sinksOfRoutes)
  const reached = new Set(monitors.flatMap(levelsOf).flatMap((level) => withRoutedSinks(routed.of(level), level)))
  const allSinks = readDefinitions(native, SinkDefinition, "SELECT definition FROM main.sinks ORDER BY id")
  return allSinks.filter((sink) => reached.has(sink.id) && lacksResets(sink)).map(({ id }) => id)
}
