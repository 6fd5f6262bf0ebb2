import { Predicate, Result, Schema } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import type { Problem } from "../../model/problem.ts"
import { ResourceId } from "../../model/resource.ts"
import { silenceEnd, RouteDefinition, SilenceDefinition, silenceStart } from "../../model/routing.ts"
import type { Stored } from "../../storage/stored.ts"
import { whichExist } from "../error.ts"
import { decodeDefinition } from "../input/decode-definition.ts"

/** The sinks as they will be once a set of definitions is stored. */
export interface FutureSinks {
  readonly has: (id: string) => boolean
  readonly ids: () => ReadonlyArray<string>
  /** Whether a sink is a destination. It is also true for a sink that is refused for a problem of its own. */
  readonly isDestination: (id: string) => boolean
}

const isId = Schema.is(ResourceId)

/** The problems with the `sinks` of a monitor, route or silence. Invalid ids are left to its schema. */
export const namedSinkProblems = (
  input: unknown,
  sinks: FutureSinks,
  refusal: (id: string) => string | null = () => null,
): ReadonlyArray<Problem> => {
  const written = Predicate.hasProperty(input, "sinks") ? input.sinks : []
  const named = new Set<string>()
  return (Array.isArray(written) ? written : [written]).flatMap((id: unknown, i) => {
    if (!isId(id)) return []
    const messages = [
      sinks.has(id) ? refusal(id) : `there is no sink "${id}"; ${whichExist(sinks.ids())}`,
      named.has(id) ? `"${id}" is named twice` : null,
    ]
    named.add(id)
    return messages.filter((message) => message !== null).map((message) => ({ path: `sinks.${i}`, message }))
  })
}

type Checked<D> = Result.Result<Stored<D>, ReadonlyArray<Problem>>

const checked = <D>(definition: D | null, problems: ReadonlyArray<Problem>): Checked<D> =>
  definition === null || problems.length > 0
    ? Result.fail(problems)
    : Result.succeed({ definition, revision: revisionOf(definition) })

export const checkRoute = (input: unknown, sinks: FutureSinks): Checked<RouteDefinition> => {
  const { definition, problems } = decodeDefinition(RouteDefinition, input)
  return checked(definition, [...problems, ...namedSinkProblems(input, sinks)])
}

/**
 * Checks a silence. An expired seed passes, even if its sinks are gone, so that time alone cannot stop a start.
 */
export const checkSilence = (
  input: unknown,
  sinks: FutureSinks,
  { now, isSeed }: { readonly now: number; readonly isSeed: boolean },
): Checked<SilenceDefinition> => {
  const { definition, problems } = decodeDefinition(SilenceDefinition, input)
  const isExpired = definition !== null && silenceEnd(definition) <= now
  if (isExpired && isSeed) return checked(definition, [])
  const past = {
    path: "until",
    message: `is in the past: it is ${new Date(now).toISOString()} now; to end a silence, delete it`,
  }
  const refusal = (id: string) =>
    sinks.isDestination(id)
      ? null
      : `sink "${id}" is not a destination, so it cannot be silenced: a silence holds only for messages to people`
  const ofFaults =
    definition?.faults === true && definition.match.keys !== undefined
      ? [
          {
            path: "faults",
            message: "cannot be combined with match.keys, because a fault has no key; remove one of them",
          },
        ]
      : []
  const isEmpty = definition !== null && silenceStart(definition) >= silenceEnd(definition)
  return checked(definition, [
    ...problems,
    ...(isEmpty ? [{ path: "from", message: `is not before until, which is ${definition.until}` }] : []),
    ...ofFaults,
    ...(isExpired ? [past] : []),
    ...namedSinkProblems(input, sinks, refusal),
  ])
}
