/* Calls the functions with which a plugin reads its stream. */
import { Cause, type Context, Effect, Predicate, Result } from "effect"
import { effectOf, rootCause, type SourceError, thrownText } from "../../../core/plugin/index.ts"
import { SourceRefused, SourceUnavailable } from "../../../core/plugin/index.ts"
import { type Corrections, type EventReader, POSITION, type Position, positionsOf, wholeOf } from "./pages.ts"

const TIMEOUT_MS = 30_000

/** The most pages that are asked for at first. Blocks take a request each, so a stream with forks is asked for fewer. */
const LIMIT = { pages: 500, blocks: 20 }

/** A plugin's `after` and `latest`, with checked results. */
export interface Reads {
  /** Returns the next whole positions after one. `wanted` is the most that the caller can use. */
  readonly after: (position: number, wanted?: number) => Effect.Effect<ReadonlyArray<Position>, SourceError>
  readonly latest: Effect.Effect<number, SourceError> | undefined
}

/** What an error says, with its innermost cause: clients say only "fetch failed", and a tagged error may have no message. */
const reasonOf = (error: unknown): string => {
  const own = thrownText(error) || (Predicate.hasProperty(error, "_tag") ? String(error._tag) : "")
  const root = rootCause(error)
  return own.includes(root) ? own : [own, root].filter(Boolean).join(": ")
}

const unavailable = (hook: string, reason: string) =>
  new SourceUnavailable({ reason: `the plugin's ${hook}: ${reason}` })

interface Options {
  readonly corrections: Corrections
  readonly first: number
  /** The services that the kit gives each call. */
  readonly services: Context.Context<never>
}

export const checkedReads = (reader: EventReader, { corrections, first, services }: Options): Reads => {
  const ask = (hook: string, call: () => unknown): Effect.Effect<unknown, SourceError> =>
    effectOf(hook, call).pipe(
      Effect.scoped,
      Effect.provideContext(services),
      Effect.catchCause((cause): Effect.Effect<never, SourceError> => {
        const error = Cause.squash(cause)
        if (Predicate.isTagged(error, "SourceRefused")) return new SourceRefused({ reason: reasonOf(error) })
        return unavailable(hook, reasonOf(error))
      }),
      Effect.timeoutOrElse({
        duration: TIMEOUT_MS,
        orElse: () => unavailable(hook, `no answer within ${TIMEOUT_MS / 1000} s`),
      }),
    )

  const after = Effect.fnUntraced(function* (position: number, wanted = Infinity) {
    const asked = { after: Math.max(position, first - 1), isBeginning: position < first, corrections }
    const usual = corrections === "forks" ? LIMIT.blocks : LIMIT.pages
    for (let limit = corrections === undefined ? usual : Math.min(usual, wanted); ; limit *= 2) {
      const answer = yield* ask("after", () => reader.after(asked.after, limit))
      const checked = positionsOf(answer, asked)
      if (Result.isFailure(checked)) return yield* unavailable("after", checked.failure)
      const positions = checked.success
      if (corrections !== undefined) return positions
      // Any limit, also a server's own, may have cut the pages of the last position, so the next call reads that again.
      if (positions.length > 1) return positions.slice(0, -1)
      if ((answer as ReadonlyArray<unknown>).length < limit) return positions
    }
  })

  const { latest } = reader
  const askLatest = Effect.gen(function* () {
    const answer = yield* ask("latest", () => (Effect.isEffect(latest) ? latest : latest!.call(reader)))
    const position = answer === null ? first - 1 : wholeOf(answer)
    return position ?? (yield* unavailable("latest", `it must return ${POSITION}, or null for an empty stream`))
  })
  return { after, latest: latest === undefined ? undefined : askLatest }
}
