import { Schema, SchemaTransformation } from "effect"
import { pastedId } from "../base/explorer-link.ts"
import { type MonitorDefinition, OwnId, ResourceId } from "./resource.ts"
import { parseTime, TIME_PATTERN } from "./time.ts"
import { Comment, SEVERITIES, WrittenLabels, WrittenSeverity } from "./wording.ts"

/** The schema of a list that is not empty. A single value is read as a list of that value. */
const oneOrMore = <A extends string, E>(item: Schema.Codec<A, E>, name: string, ifEmpty: string) =>
  Schema.Union([
    Schema.Array(item).check(Schema.isMinLength(1, { message: `is an empty list, ${ifEmpty}` })),
    item.pipe(
      Schema.decodeTo(
        Schema.Array(Schema.toType(item)),
        SchemaTransformation.transform<ReadonlyArray<A>, A>({ decode: (one) => [one], encode: ([one]) => one! }),
      ),
    ),
  ]).annotate({ expected: `${name}, or a list of them` })

const anyOf = <A extends string>(item: Schema.Codec<A, string>, name: string) =>
  Schema.optionalKey(
    oneOrMore(item, name, "which would select no monitor; name a value, or remove the key to allow any"),
  )

/** Selects the monitors for which all of its keys hold, so `{}` selects all. */
export const MonitorMatch = Schema.Struct({
  severity: anyOf(WrittenSeverity, SEVERITIES).annotateKey({ description: "The match has one of these severities." }),
  labels: Schema.optionalKey(WrittenLabels).annotateKey({
    description: "The monitor has all of these labels, with exactly these values.",
  }),
  networks: anyOf(ResourceId, "the id of a network").annotateKey({
    description: "The monitor watches one of these networks.",
  }),
  monitors: anyOf(ResourceId, "the id of a monitor").annotateKey({ description: "The monitor has one of these ids." }),
})
export type MonitorMatch = typeof MonitorMatch.Type

export const RouteDefinition = Schema.Struct({
  id: OwnId,
  match: MonitorMatch.annotateKey({ description: "The monitors whose matches are sent. `{}` selects all." }),
  sinks: oneOrMore(ResourceId, "the id of a sink", "so the route would do nothing; name a sink").annotateKey({
    description: "The ids of the sinks that get those matches.",
  }),
  faults: Schema.optionalKey(Schema.Boolean).annotateKey({
    description: "Whether the destinations among those sinks also receive faults, such as a node that does not answer.",
    default: false,
  }),
  faultSeverity: anyOf(WrittenSeverity, SEVERITIES).annotateKey({
    description:
      "With `faults`: only the faults of these severities are sent, whatever `match.severity` and the severities of the monitors are.",
  }),
})
export type RouteDefinition = typeof RouteDefinition.Type

/** The distinct sinks of some routes. They are sorted, so that every process has the same order. */
export const sinksOfRoutes = (routes: ReadonlyArray<RouteDefinition>): ReadonlyArray<string> =>
  [...new Set(routes.flatMap(({ sinks }) => sinks))].toSorted()

/** A monitor's own sinks, then the others of its routes. */
export const withRoutedSinks = (
  routed: ReadonlyArray<string>,
  { sinks = [] }: MonitorDefinition,
): ReadonlyArray<string> => (sinks.length === 0 ? routed : [...new Set([...sinks, ...routed])])

/** An RFC 3339 time. It is kept in UTC, so that one time has one revision. */
const Time = Schema.String.annotate({ jsonSchema: { pattern: TIME_PATTERN } })
  .check(
    Schema.makeFilter((text) => parseTime(text) !== null, {
      expected: 'a time with its zone, such as "2030-01-31T18:00:00Z" or "2030-01-31T19:00:00+01:00"',
    }),
  )
  .pipe(
    Schema.decode(
      SchemaTransformation.transform({
        decode: (text) => parseTime(text)!.toISOString(),
        encode: (text) => text,
      }),
    ),
  )

const MAX_KEYS = 1000

/** A key of a gate, as text. Numbers and booleans are accepted, because YAML reads `7` and `true` as such. */
const Key = Schema.Union([Schema.String, Schema.Int, Schema.Boolean]).pipe(
  Schema.decodeTo(
    Schema.String.check(Schema.isPattern(/\S/, { message: "is blank; name a key" }), Schema.isMaxLength(1000)),
    SchemaTransformation.transform<string, string | number | boolean>({ decode: String, encode: (key) => key }),
  ),
)

/**
 * An address in a silence. The chain that a link or a prefix names is dropped, because `networks` says where it holds.
 */
const Address = Schema.String.check(Schema.isMaxLength(1000)).pipe(
  Schema.decodeTo(
    Schema.String.check(Schema.isPattern(/\S/, { message: "is blank; name an address" })),
    SchemaTransformation.transform({ decode: pastedId, encode: (address) => address }),
  ),
)

/** Selects monitors, and with `keys` only a part of their matches. */
export const SilenceMatch = Schema.Struct({
  ...MonitorMatch.fields,
  watches: anyOf(ResourceId, "the id of a watch").annotateKey({ description: "The monitor is of these watches." }),
  addresses: anyOf(Address, "an address in quotes").annotateKey({ description: "The monitor is of these addresses." }),
  keys: Schema.optionalKey(
    oneOrMore(Key, "a key", "so the silence would do nothing; name a key, or remove this to silence all").check(
      Schema.makeFilter(({ length }) =>
        length <= MAX_KEYS ? undefined : `has ${length} keys; at most ${MAX_KEYS} are accepted`,
      ),
    ),
  ).annotateKey({ description: "Only the matches for which the `by` of the monitor's gate has one of these values." }),
})
export type SilenceMatch = typeof SilenceMatch.Type

export const SilenceDefinition = Schema.Struct({
  id: OwnId,
  match: SilenceMatch.annotateKey({ description: "The monitors that are silenced. `{}` selects all." }),
  from: Schema.optionalKey(Time).annotateKey({
    description: "When the silence starts, as an RFC 3339 time with its zone; at once by default.",
  }),
  until: Time.annotateKey({
    description:
      "When the silence ends, as an RFC 3339 time with its zone. The API refuses a past time, and an expired seed has no effect.",
  }),
  comment: Comment.annotateKey({ description: "Why the silence exists." }),
  sinks: Schema.optionalKey(
    oneOrMore(
      ResourceId,
      "the id of a destination",
      "so the silence would do nothing; name a destination, or remove the key to silence all",
    ),
  ).annotateKey({
    description: "The ids of the destinations to silence; all by default. Other kinds of sink are refused.",
  }),
  faults: Schema.optionalKey(Schema.Boolean).annotateKey({
    description: "Whether the silence also holds back messages about faults.",
    default: false,
  }),
})
export type SilenceDefinition = typeof SilenceDefinition.Type

/** The first ms since 1970 at which a silence holds. */
export const silenceStart = ({ from }: SilenceDefinition): number => (from === undefined ? -Infinity : Date.parse(from))

/** The first ms since 1970 at which a silence no longer holds. */
export const silenceEnd = ({ until }: SilenceDefinition): number => Date.parse(until)
