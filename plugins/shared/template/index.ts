import { Effect, Result, type Scope } from "effect"
import type { Problem, Sink, Transient } from "../../../core/plugin/index.ts"
import { excerpt, Permanent, PluginRefused } from "../../../core/plugin/index.ts"
import { type Failure, MAX_SOURCE_BYTES, NAME } from "./limits.ts"
import { makeJobRunner } from "./process.ts"

const MAX_REASON_LENGTH = 500

interface TemplateSecrets {
  /** What the template reads as `secrets.NAME`. */
  readonly bodySecrets: Readonly<Record<string, string>>
  /** What its errors must not show. */
  readonly hidden: ReadonlyArray<string>
}

export interface Template {
  /** Renders a message's JSON. The engine sees plain data only; functions and prototypes do not exist in it. */
  readonly render: (message: string, secrets: TemplateSecrets) => Effect.Effect<string, Permanent | Transient>
  readonly findings: Pick<Sink, "problems" | "warnings" | "noDigests">
}

const withAdvice = ({ reason, limit }: Failure): string =>
  limit === undefined ? reason : `${reason}; docs/reference/templates.md lists the limits`

const refusal = (failure: Failure) => PluginRefused.of([{ path: NAME, message: withAdvice(failure) }])

const variablesOf = (message: string, secrets: TemplateSecrets["bodySecrets"]): string =>
  `{"secrets":${JSON.stringify(secrets)},${message.slice(1)}`

const sizeProblems = (source: string): ReadonlyArray<Problem> => {
  const bytes = Buffer.byteLength(source)
  const message = `it has ${bytes} bytes; at most ${MAX_SOURCE_BYTES} are accepted`
  return bytes > MAX_SOURCE_BYTES ? [{ path: NAME, message, tolerated: true }] : []
}

/** An example exceeded a limit. What the engine stops at once did no harm in earlier releases. */
const limitProblem = (failure: Failure): Problem => {
  const problem = { path: NAME, message: `it cannot render an example message: ${withAdvice(failure)}` }
  const isHarmless = failure.limit === "depth" || failure.limit === "range" || failure.limit === "engine"
  return isHarmless ? { ...problem, tolerated: true } : problem
}

/** Compiles a template. Syntax errors and, later, rendering errors are reported with their line. */
export const compileTemplate = Effect.fnUntraced(function* (
  source: string,
  secretNames: ReadonlyArray<string>,
): Effect.fn.Return<Template, PluginRefused, Scope.Scope> {
  const run = yield* makeJobRunner(source)
  const examine = <Job extends "check" | "trySamples">(job: Job) =>
    run(job, secretNames).pipe(
      Effect.retry({ times: 2 }),
      Effect.mapError(({ reason }) => new PluginRefused({ reason })),
    )
  const checked = yield* examine("check")
  if (Result.isFailure(checked)) return yield* refusal(checked.failure)
  const tried = yield* examine("trySamples")
  const problems = [...sizeProblems(source), ...checked.success]
  return {
    findings: Result.isSuccess(tried)
      ? { problems, ...tried.success }
      : { problems: [...problems, limitProblem(tried.failure)] },
    render: Effect.fnUntraced(function* (message, { bodySecrets, hidden }) {
      const body = yield* run("render", variablesOf(message, bodySecrets))
      if (Result.isSuccess(body)) return body.success
      const reason = excerpt(withAdvice(body.failure), { secrets: hidden, limit: MAX_REASON_LENGTH, keep: "start" })
      return yield* new Permanent({ reason: `${NAME}: ${reason}` })
    }),
  }
})
