import { Effect, type Scope } from "effect"
import { Permanent, PluginRefused } from "../../../../core/plugin/error.ts"
import { excerpt } from "../../../../core/plugin/secrets-excerpt.ts"
import type { Sink } from "../../../../core/plugin/sink.ts"
import type { ResolvedConfig } from "../resolve.ts"
import { messageOf, problemsOf, warningsOf } from "./check.ts"
import { checkSyntax, Engine, NAME } from "./engine.ts"
import { assemble, type Body } from "./json.ts"
import { hasStandIns, protect, recoverStandIns, withoutMarks } from "./marks.ts"
import { rewrite } from "./rewrite.ts"

const MAX_REASON_LENGTH = 500

export interface Template {
  /** Renders a message's JSON. The engine sees plain data only; functions and prototypes do not exist in it. */
  readonly render: (
    message: string,
    config: Pick<ResolvedConfig, "bodySecrets" | "hidden">,
  ) => Effect.Effect<string, Permanent>
  readonly findings: Pick<Sink, "problems" | "warnings" | "noDigests">
}

const refusing = <A>(run: () => A) =>
  Effect.try({ try: run, catch: (error) => PluginRefused.of([{ path: NAME, message: messageOf(error) }]) })

const makeEngine = (code: string, readsStandIns: boolean) =>
  Effect.acquireRelease(
    Effect.sync(() => new Engine(code, { readsStandIns })),
    (engine) => Effect.sync(() => engine.free()),
  )

/** Compiles a template. Syntax errors and, later, rendering errors are reported with their line. */
export const compileTemplate = Effect.fnUntraced(function* (
  source: string,
  secretNames: ReadonlyArray<string>,
): Effect.fn.Return<Template, PluginRefused, Scope.Scope> {
  const rewritten = yield* refusing(() => {
    checkSyntax(source)
    return rewrite(source)
  })
  const plain = yield* makeEngine(rewritten.code, false)
  const protecting = yield* makeEngine(rewritten.code, true)

  const render = (message: string, secrets: ResolvedConfig["bodySecrets"]): Body => {
    const json = withoutMarks(`{"secrets":${JSON.stringify(secrets)},${message.slice(1)}`)
    // Without a backslash in the JSON, no value needs escaping.
    if (json.includes("\\")) {
      const variables = JSON.parse(json, (_, value) => (typeof value === "string" ? protect(value) : value))
      const output = recoverStandIns(protecting.render(variables))
      // No stand-in is left if the template escapes by itself.
      const body = hasStandIns(output) ? assemble(output) : null
      if (body?.isJson) return body
    }
    return assemble(plain.render(JSON.parse(json)))
  }

  const problems = yield* refusing(() => problemsOf(plain, rewritten, secretNames))
  const sampleSecrets = Object.fromEntries(secretNames.map((name) => [name, "1"]))
  return {
    findings: { problems, ...warningsOf(source, rewritten, (message) => render(message, sampleSecrets)) },
    render: (message, { bodySecrets, hidden }) =>
      Effect.try({
        try: () => render(message, bodySecrets).text,
        catch: (error) => {
          const reason = excerpt(messageOf(error), { secrets: hidden, limit: MAX_REASON_LENGTH, keep: "start" })
          return new Permanent({ reason: `${NAME}: ${reason}` })
        },
      }),
  }
})
