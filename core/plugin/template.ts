import { Effect, Result, type Scope } from "effect"
import type { Problem } from "../model/problem.ts"
import { OPTIONAL_VARIABLE } from "../rules/template/holes.ts"
import { BASE_CPU_MS, type Failure, MAX_SOURCE_BYTES, withAdvice } from "../rules/template/limits.ts"
import { Permanent, PluginRefused, Transient } from "./contract/error.ts"
import { excerpt } from "./secrets/excerpt.ts"
import type { Sink } from "./contract/sink.ts"

const NAME = "body_template"

const MAX_REASON_LENGTH = 500

interface TemplateSecrets {
  /** What the template reads as `secrets.NAME`. */
  readonly bodySecrets: Readonly<Record<string, string>>
  /** What its errors must not show. */
  readonly hidden: ReadonlyArray<string>
}

/** A sink's `body_template`. */
export interface Template {
  /**
   * Renders the template with its variables, given as a JSON object. The engine sees plain data only: no functions or
   * prototypes. Given the names of the fields that may be absent, it fails if it would print another that does not exist.
   */
  readonly render: (
    variables: string,
    secrets: TemplateSecrets,
    optionalFields?: ReadonlyArray<string>,
  ) => Effect.Effect<string, Permanent | Transient>
  readonly findings: Pick<Sink, "problems" | "warnings" | "noDigests" | "noAggregate">
  /** Whether it reads the variable `message`, and the `message` of a digest's matches or of `reopens`. */
  readonly messageUse: { readonly own: boolean; readonly ofMatches: boolean }
  /**
   * The time to allow for a rendering, which is twice its usual limit of processor time. Add it to the sink's timeout,
   * so that a slow template fails for good before the attempt times out.
   */
  readonly timeoutMs: number
}

const refusal = (failure: Failure) => PluginRefused.of([{ path: NAME, message: withAdvice(failure) }])

/** Adds variables to those of a JSON object. */
const withVariables = (variables: string, more: object): string =>
  `${JSON.stringify(more).slice(0, -1)},${variables.slice(1)}`

const sizeProblems = (source: string): ReadonlyArray<Problem> => {
  const bytes = Buffer.byteLength(source)
  const message = `it has ${bytes} bytes; at most ${MAX_SOURCE_BYTES} are accepted`
  return bytes > MAX_SOURCE_BYTES ? [{ path: NAME, message }] : []
}

/** The problem of a template that exceeds a limit on an example. */
const limitProblem = (failure: Failure): Problem => ({
  path: NAME,
  message: `it cannot render an example event: ${withAdvice(failure)}`,
})

/** Compiles a template. Syntax errors and, later, rendering errors are reported with their line. */
export const compileTemplate = Effect.fnUntraced(function* (
  source: string,
  secretNames: ReadonlyArray<string>,
): Effect.fn.Return<Template, PluginRefused, Scope.Scope> {
  const { keepProcess, makeJobRunner } = yield* Effect.promise(() => import("../rules/template/process.ts"))
  yield* keepProcess
  const run = makeJobRunner(source)
  const examine = <Job extends "check" | "trySamples">(job: Job) =>
    run(job, secretNames).pipe(
      Effect.retry({ times: 2 }),
      Effect.map(({ result }) => result),
      Effect.mapError(({ reason }) => new PluginRefused({ reason: `${NAME}: ${reason}` })),
    )
  const checked = yield* examine("check")
  if (Result.isFailure(checked)) return yield* refusal(checked.failure)
  const tried = yield* examine("trySamples")
  const problems = [...sizeProblems(source), ...checked.success.problems.map((message) => ({ path: NAME, message }))]
  return {
    findings: Result.isSuccess(tried)
      ? { problems, ...tried.success }
      : { problems: [...problems, limitProblem(tried.failure)] },
    messageUse: checked.success.messageUse,
    timeoutMs: 2 * BASE_CPU_MS,
    render: Effect.fnUntraced(function* (variables, { bodySecrets, hidden }, optionalFields) {
      const optional = optionalFields?.filter((name) => source.includes(name))
      const all = withVariables(variables, { secrets: bodySecrets, [OPTIONAL_VARIABLE]: optional })
      const { result } = yield* run("render", all).pipe(
        Effect.mapError(({ reason }) => new Transient({ reason: `${NAME}: ${reason}` })),
      )
      if (Result.isSuccess(result)) return result.success
      const reason = excerpt(withAdvice(result.failure), { secrets: hidden, limit: MAX_REASON_LENGTH, keep: "start" })
      return yield* new Permanent({ reason: `${NAME}: ${reason}` })
    }),
  }
})
