/* Turns a stored value that does not decode into a fault, so that it cannot stop its network for good. */
import { Effect, FiberHandle, Result } from "effect"
import { type Answers, makeTrouble, type Source, type StoredAnswer } from "../../core/plugin/index.ts"
import { formatFinder, type Formats } from "./stored.ts"

/** Decodes the value that is stored under a key at a primary. If that throws, it reports a fault and returns null. */
export type TryDecode = <Value>(key: string, primary: number, decode: () => Value) => Value | null

/** Makes a `TryDecode`. Its fault ends by itself after a day, because nobody can repair the value. */
export const makeTryDecode = Effect.gen(function* () {
  const setTrouble = yield* makeTrouble()
  const runLatest = yield* FiberHandle.makeRuntime<never>()
  const end = Effect.delay(
    Effect.sync(() => setTrouble(null)),
    "1 day",
  )
  const tryDecode: TryDecode = (key, primary, decode) =>
    Result.getOrElse(Result.try(decode), (error) => {
      setTrouble("stored_unreadable", `"${key}" at ${primary}`)
      runLatest(Effect.andThen(Effect.logError(`"${key}" at ${primary} is left out: ${error}`), end))
      return null
    })
  return tryDecode
})

/**
 * Hides the stored answers that do not decode from a source, which then goes on as if it had never stored them. A damaged
 * record of a deferral or a coin is not hidden, and stops its network, because a payment may depend on it.
 */
export const withReadableAnswers = <Selector>(source: Source<Selector>, formats: Formats) =>
  Effect.map(makeTryDecode, (tryDecode): Source<Selector> => {
    const formatOf = formatFinder(formats)
    const keepReadable = Effect.map((rows: ReadonlyArray<StoredAnswer>) =>
      rows.filter(({ key, primary, value }) => tryDecode(key, primary, () => formatOf(key)?.decode(value)) !== null),
    )
    const guard = <Request extends { readonly answers?: Answers }>(request: Request): Request => {
      const { answers } = request
      if (answers === undefined) return request
      const get: Answers["get"] = (...range) => keepReadable(answers.get(...range))
      const before: Answers["before"] = (...position) => keepReadable(answers.before(...position))
      return { ...request, answers: { ...answers, get, before } }
    }
    const { run, scan, recheck } = source
    return {
      ...source,
      run: (request) => run(guard(request)),
      ...(scan && { scan: (request) => scan(guard(request)) }),
      ...(recheck && { recheck: (request) => recheck(guard(request)) }),
    }
  })
