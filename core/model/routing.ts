import { Schema, SchemaTransformation } from "effect"
import { Severity } from "./message.ts"
import { ResourceId } from "./resource.ts"

/** A list that is not empty. One value stands for a list of it. */
const oneOrMore = <A extends string>(item: Schema.Codec<A, string>, ifEmpty: string) =>
  Schema.Union([
    Schema.Array(item).check(Schema.isMinLength(1, { message: `is an empty list, ${ifEmpty}` })),
    item.pipe(
      Schema.decodeTo(
        Schema.Array(Schema.toType(item)),
        SchemaTransformation.transform<ReadonlyArray<A>, A>({ decode: (one) => [one], encode: ([one]) => one! }),
      ),
    ),
  ])

const anyOf = <A extends string>(item: Schema.Codec<A, string>) =>
  Schema.optionalKey(oneOrMore(item, "which would select no monitor; name a value, or remove the key to allow any"))

const SeverityInAnyCase = Schema.String.annotate({ expected: '"info", "warning" or "critical"' }).pipe(
  Schema.decode(SchemaTransformation.toLowerCase()),
  Schema.decodeTo(Severity),
)

/** Selects the monitors for which all of its keys hold, so `{}` selects all. */
export const MonitorMatch = Schema.Struct({
  severity: anyOf(SeverityInAnyCase),
  labels: Schema.optionalKey(Schema.Record(Schema.String, Schema.String)),
  networks: anyOf(ResourceId),
  monitors: anyOf(ResourceId),
})
export type MonitorMatch = typeof MonitorMatch.Type

export const RouteDefinition = Schema.Struct({
  id: ResourceId,
  match: MonitorMatch,
  sinks: oneOrMore(ResourceId, "so the route would do nothing; name a sink"),
})
export type RouteDefinition = typeof RouteDefinition.Type

const RFC_3339 = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d:?\d\d)$/

/** In ms since 1970, or NaN. A time without a zone would depend on the server that reads it. */
const parseTime = (text: string): number => {
  const [, day = "", time, zone] = RFC_3339.exec(text.trim().toUpperCase()) ?? []
  // `Date.parse` takes 30 February for a day in March.
  const isDay = new Date(day).getUTCDate() === Number(day.slice(8))
  const ms = Date.parse(`${day}T${time}${zone}`)
  return isDay && ms >= 0 && new Date(ms).getUTCFullYear() <= 9999 ? ms : NaN
}

/** Kept in UTC, so that one time has one revision. */
const Time = Schema.String.check(
  Schema.makeFilter((text) => !Number.isNaN(parseTime(text)), {
    expected: 'a time with its zone, such as "2030-01-31T18:00:00Z" or "2030-01-31T19:00:00+01:00"',
  }),
).pipe(
  Schema.decode(
    SchemaTransformation.transform({
      decode: (text) => new Date(parseTime(text)).toISOString(),
      encode: (text) => text,
    }),
  ),
)

const MAX_COMMENT_LENGTH = 1000

export const SilenceDefinition = Schema.Struct({
  id: ResourceId,
  match: MonitorMatch,
  until: Time,
  comment: Schema.optionalKey(Schema.String.check(Schema.isMaxLength(MAX_COMMENT_LENGTH))),
  /** Without it, the silence holds for every destination. */
  sinks: Schema.optionalKey(
    oneOrMore(ResourceId, "so the silence would do nothing; name a destination, or remove the key to silence all"),
  ),
})
export type SilenceDefinition = typeof SilenceDefinition.Type

/** The first ms since 1970 at which a silence no longer holds. */
export const endOf = ({ until }: SilenceDefinition): number => Date.parse(until)
