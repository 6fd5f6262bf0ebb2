/* Calls the functions with which a plugin reads its stream. */
import { Cause, Clock, type Context, Effect, Exit, Fiber, Predicate, Result } from "effect"
import { effectOf, rootCause, type SourceError, thrownText } from "../../../core/plugin/index.ts"
import { SourceRefused, SourceUnavailable } from "../../../core/plugin/index.ts"
import { RpcFailure } from "../json-rpc/index.ts"
import { type Corrections, type EventReader, POSITION, type Position, positionsOf, wholeOf } from "./pages.ts"

const TIMEOUT_MS = 30_000

/** A call that fails after this long has probably met its client's own timeout. */
const SLOW_MS = 5000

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

/**
 * The error for a server that did not answer. Its cause makes the follower report it at once. Other errors are reported only
 * when they repeat, because reads fail for a moment while a stream is reorganised.
 */
const unanswered = (hook: string, problem: string) => {
  const { reason } = unavailable(hook, problem)
  return new SourceUnavailable({ reason, cause: new RpcFailure({ kind: "unreachable", reason, timedOut: true }) })
}

/** Whether a call has hung or failed slowly. Such a failure says nothing about the pages that were asked for. */
export const isUnanswered = ({ cause }: SourceError): boolean => cause instanceof RpcFailure && cause.timedOut === true

interface Options {
  readonly corrections: Corrections
  readonly first: number
  /** The services that the kit gives each call. */
  readonly services: Context.Context<never>
}

export const checkedReads = (reader: EventReader, { corrections, first, services }: Options): Reads => {
  const ask = Effect.fnUntraced(function* (hook: string, call: () => unknown): Effect.fn.Return<unknown, SourceError> {
    const startedAt = yield* Clock.currentTimeMillis
    const calling = effectOf(hook, call).pipe(Effect.scoped, Effect.provideContext(services))
    // Nothing waits for the interruption, because a finalizer can hang on the same silent connection as the call.
    const exit = yield* Effect.acquireUseRelease(
      Effect.forkDetach(calling, { startImmediately: true }),
      (fiber) =>
        Effect.timeoutOrElse(Fiber.await(fiber), {
          duration: TIMEOUT_MS,
          orElse: () => unanswered(hook, `no answer within ${TIMEOUT_MS / 1000} s`),
        }),
      (fiber) => Effect.sync(() => fiber.interruptUnsafe()),
    )
    if (Exit.isSuccess(exit)) return exit.value
    const error = Cause.squash(exit.cause)
    const reason = reasonOf(error)
    if (Predicate.isTagged(error, "SourceRefused")) return yield* new SourceRefused({ reason })
    const isSlow = (yield* Clock.currentTimeMillis) - startedAt >= SLOW_MS
    return yield* isSlow ? unanswered(hook, reason) : unavailable(hook, reason)
  })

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
