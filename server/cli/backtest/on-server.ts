import { Effect, type Option, Schema, Stream } from "effect"
import type { BacktestRange } from "../../../core/backtest/range.ts"
import { decodeDefinition } from "../../../core/definitions/decode-definition.ts"
import type { Seed } from "../../../core/definitions/seeds/read.ts"
import { MonitorDefinition } from "../../../core/model/resource.ts"
import { readAddress } from "../client/address.ts"
import { follow } from "../client/ask.ts"
import type { Item, Named, Run } from "./items.ts"
import { refusedSeed } from "./monitor-file.ts"

const QUERY = `subscription (
  $input: MonitorInput, $monitor: ID, $from: BigInt, $to: BigInt, $last: String, $json: Boolean!
) {
  backtest(input: $input, monitor: $monitor, from: $from, to: $to, last: $last) {
    _tag: __typename
    ... on BacktestMatch {
      emission payload @include(if: $json) match { cursor { primary } time message @skip(if: $json) { text } }
    }
    ... on BacktestSkipped { from to count reason }
    ... on BacktestProgress { scanned total from to fromTime toTime events hits matches failures problems waitingFor }
  }
}`

const Block = Schema.FiniteFromString
const Time = Schema.NullOr(Schema.DateFromString)

const Result = Schema.Struct({
  backtest: Schema.Union([
    Schema.TaggedStruct("BacktestMatch", {
      emission: Schema.NullOr(Schema.String),
      payload: Schema.optionalKey(Schema.String),
      match: Schema.Struct({
        cursor: Schema.Struct({ primary: Block }),
        time: Time,
        message: Schema.optionalKey(Schema.Struct({ text: Schema.String })),
      }),
    }),
    Schema.TaggedStruct("BacktestSkipped", { from: Block, to: Block, count: Schema.Int, reason: Schema.String }),
    Schema.TaggedStruct("BacktestProgress", {
      scanned: Block,
      total: Block,
      from: Block,
      to: Block,
      fromTime: Time,
      toTime: Time,
      events: Schema.Int,
      hits: Schema.Int,
      matches: Schema.Int,
      failures: Schema.Int,
      problems: Schema.Array(Schema.String),
      waitingFor: Schema.NullOr(Schema.String),
    }),
  ]),
})

const msOf = (time: Date | null): number | null => time?.getTime() ?? null

const itemOf = ({ backtest: item }: typeof Result.Type): Item => {
  if (item._tag === "BacktestSkipped") return item
  if (item._tag === "BacktestProgress") return { ...item, fromTime: msOf(item.fromTime), toTime: msOf(item.toTime) }
  const { _tag, emission, payload = "", match } = item
  const text = Effect.succeed(match.message?.text ?? "")
  return { _tag, emission, payload, block: match.cursor.primary, time: msOf(match.time), text }
}

/** A seed as GraphQL's `MonitorInput`. It is decoded here, so that a mistake is reported with its line. */
const inputOf = Effect.fnUntraced(function* (seed: Seed) {
  const { definition, problems } = decodeDefinition(MonitorDefinition, seed.input)
  if (definition === null || problems.length > 0) return yield* refusedSeed(seed, problems)
  const { gate, severity } = definition
  return {
    ...definition,
    severity: severity?.toUpperCase(),
    gate: gate && { ...gate, type: gate.type.toUpperCase(), ...(gate.type === "sum" && { above: `${gate.above}` }) },
  }
})

/** The backtests of a running server. With `json`, matches have their payload instead of their message. */
export const onServer = Effect.fnUntraced(function* (
  url: Option.Option<string>,
  monitors: ReadonlyArray<Named>,
  range: BacktestRange,
  json: boolean,
) {
  const address = yield* readAddress(url)
  return yield* Effect.forEach(
    monitors,
    Effect.fnUntraced(function* (monitor) {
      const named = typeof monitor === "string" ? { monitor } : { input: yield* inputOf(monitor) }
      const results = follow(address, { query: QUERY, variables: { ...named, ...range, json } }, Result)
      return { id: "input" in named ? named.input.id : named.monitor, items: Stream.map(results, itemOf) } satisfies Run
    }),
  )
})
