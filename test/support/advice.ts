import { exec } from "node:child_process"
import { tmpdir } from "node:os"
import { Context, Effect, Layer } from "effect"
import { shellWord } from "../../core/base/text.ts"
import { faults } from "../../core/index.ts"
import { GraphqlServer } from "../../server/http.ts"
import { fromBundle } from "./bundle/bundled.ts"
import { graphqlData } from "./graphql.ts"
import { BIN, launchProgram } from "./process.ts"
import { programPath } from "./programs.ts"
import type { Runtime } from "./runtime.ts"

export const faultsIn = (runtime: Runtime) => Effect.provideContext(faults, runtime)

/** Runs a command of a remedy against a server, as an operator would paste it into a shell or an API client. */
export const runPrinted = (url: string, command: string, env: Record<string, string> = {}) => {
  if (command.startsWith("mutation ")) {
    return Effect.promise(async () => ({ code: 0, output: JSON.stringify(await graphqlData(url, command)) }))
  }
  const { hostname, port } = new URL(url)
  const options = {
    cwd: tmpdir(),
    env: { ...process.env, BLOCKWATCHER_HOST: hostname, BLOCKWATCHER_PORT: port, ...env },
  }
  return Effect.callback<{ readonly code: number | string; readonly output: string }>((resume, signal) => {
    exec(
      command.replace(/^blockwatcher/, `"${process.execPath}" "${BIN}"`),
      { ...options, signal },
      (error, stdout, stderr) => resume(Effect.succeed({ code: error?.code ?? 0, output: stdout + stderr })),
    )
  })
}

/** Starts a command of a remedy in a terminal, against a server. */
export const launchPrinted = (url: string, command: string) => {
  const { hostname, port } = new URL(url)
  const line = command.replace(/^blockwatcher/, [process.execPath, ...fromBundle(), BIN].map(shellWord).join(" "))
  return launchProgram([programPath("script"), "-qec", `stty cols 200 rows 40; exec ${line}`, "/dev/null"], {
    cwd: tmpdir(),
    env: { TERM: "xterm", BLOCKWATCHER_HOST: hostname, BLOCKWATCHER_PORT: port },
    hasInput: true,
  })
}

export const commandsIn = (advice: string): ReadonlyArray<string> =>
  Array.from(advice.matchAll(/`((?:blockwatcher|mutation) [^`]+)`/g), ([, command]) => command!)

/** Returns the URL of the API. */
export const serveRuntime = Effect.fnUntraced(function* (runtime: Runtime) {
  const server = GraphqlServer.layer({ host: "127.0.0.1", port: 0, open: true, closeTimeoutMs: 100 })
  return Context.get(yield* Layer.build(Layer.provide(server, Layer.succeedContext(runtime))), GraphqlServer).url
})

/** Serves a runtime, and runs the first command of a text against it. */
export const runAdvice = (runtime: Runtime, advice: string) =>
  Effect.scoped(Effect.flatMap(serveRuntime(runtime), (url) => runPrinted(url, commandsIn(advice)[0]!)))
