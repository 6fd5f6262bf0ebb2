import type { WatchedEvent } from "../selectors/log-event.ts"
import type { NamedParameter } from "../wire/abi.ts"
import { compileArguments, type DecodeArguments } from "../wire/decode.ts"
import { compileFit } from "../wire/fit.ts"
import type { Log } from "../wire/logs.ts"

/** All placements of three `indexed` among 15 parameters. */
const MAX_TRIED = 455

const MAX_SHOWN = 10

export const decodes = (decode: DecodeArguments, { topics, data }: Log): boolean => {
  try {
    decode(topics, data)
    return true
  } catch {
    return false
  }
}

/** The ways to choose `count` of the numbers from `from` to below `end`, lowest first. */
function* choices(count: number, from: number, end: number): Generator<ReadonlyArray<number>> {
  if (count === 0) yield []
  else for (let i = from; i < end; i++) for (const rest of choices(count - 1, i + 1, end)) yield [i, ...rest]
}

const format = (parameters: ReadonlyArray<NamedParameter>): string => {
  const written = parameters.map(({ name, type, indexed, components }) => {
    const full = type.replace("tuple", () => format(components))
    // An unnamed parameter has its index as its name.
    return `${full}${indexed ? " indexed" : ""}${/^\d/.test(name) ? "" : ` ${name}`}`
  })
  return `(${written.join(", ")})`
}

/** The event with `indexed` placed in the ways that fit a log. Contracts tend to index the first parameters, so those come first. */
export const fittingSignatures = (
  { name, signature, parameters: given }: WatchedEvent,
  log: Log,
): ReadonlyArray<string> =>
  choices(log.topics.length - 1, 0, given.length)
    .take(MAX_TRIED)
    .map((chosen) => given.map((parameter, i) => ({ ...parameter, indexed: chosen.includes(i) })))
    .filter((parameters) => compileFit(parameters)(log.topics.slice(1), log.data))
    .filter((parameters) => decodes(compileArguments({ signature, parameters, firstTopic: 1 }), log))
    .take(MAX_SHOWN)
    .map((parameters) => `event ${name}${format(parameters)}`)
    .toArray()
