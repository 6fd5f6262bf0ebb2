import { Effect, type Scope } from "effect"
import { Permanent, PluginRefused, type Transient } from "../../../../core/plugin/error.ts"
import { excerpt } from "../../../../core/plugin/secrets-excerpt.ts"
import type { Sink } from "../../../../core/plugin/sink.ts"
import type { ResolvedConfig } from "../resolve.ts"
import { messageOf, problemsOf, warningsOf } from "./check.ts"
import { checkSyntax, NAME } from "./engine.ts"
import { Renderer } from "./renderer.ts"
import { rewrite } from "./rewrite.ts"
import { makeRenderThread } from "./thread.ts"

const MAX_REASON_LENGTH = 500

/** About 25 matches. Longer messages would hold the event loop, so a thread renders them. */
const MAX_INLINE_LENGTH = 16 * 1024

export interface Template {
  /** Renders a message's JSON. The engine sees plain data only; functions and prototypes do not exist in it. */
  readonly render: (
    message: string,
    config: Pick<ResolvedConfig, "bodySecrets" | "hidden">,
  ) => Effect.Effect<string, Permanent | Transient>
  readonly findings: Pick<Sink, "problems" | "warnings" | "noDigests">
}

const refusing = <A>(run: () => A) =>
  Effect.try({ try: run, catch: (error) => PluginRefused.of([{ path: NAME, message: messageOf(error) }]) })

const variablesOf = (message: string, secrets: ResolvedConfig["bodySecrets"]): string =>
  `{"secrets":${JSON.stringify(secrets)},${message.slice(1)}`

/** Compiles a template. Syntax errors and, later, rendering errors are reported with their line. */
export const compileTemplate = Effect.fnUntraced(function* (
  source: string,
  secretNames: ReadonlyArray<string>,
): Effect.fn.Return<Template, PluginRefused, Scope.Scope> {
  const rewritten = yield* refusing(() => {
    checkSyntax(source)
    return rewrite(source)
  })
  const renderer = yield* Effect.acquireRelease(
    Effect.sync(() => new Renderer(rewritten.code)),
    (made) => Effect.sync(() => made.free()),
  )
  const renderInThread = yield* makeRenderThread(rewritten.code)

  const problems = yield* refusing(() => problemsOf(renderer.plain, rewritten, secretNames))
  const sampleSecrets = Object.fromEntries(secretNames.map((name) => [name, "1"]))
  const renderSample = (message: string) => renderer.render(variablesOf(message, sampleSecrets))
  return {
    findings: { problems, ...warningsOf(source, rewritten, renderSample) },
    render: (message, { bodySecrets, hidden }) => {
      const variables = variablesOf(message, bodySecrets)
      const failure = (error: unknown) => {
        const reason = excerpt(messageOf(error), { secrets: hidden, limit: MAX_REASON_LENGTH, keep: "start" })
        return new Permanent({ reason: `${NAME}: ${reason}` })
      }
      return message.length > MAX_INLINE_LENGTH
        ? Effect.filterOrFail(renderInThread(variables), (answer) => typeof answer === "string", failure)
        : Effect.try({ try: () => renderer.render(variables).text, catch: failure })
    },
  }
})
