import { Effect } from "effect"
import { freePort } from "../free-port.ts"
import { launchProgram, temporaryFolder, writeFiles } from "../process.ts"
import { programPath } from "../programs.ts"

/** An alert as Alertmanager lists it. */
export interface ListedAlert {
  readonly labels: Readonly<Record<string, string>>
  readonly annotations: Readonly<Record<string, string>>
  readonly startsAt: string
  readonly endsAt: string
  readonly generatorURL?: string
}

/** Starts a real Alertmanager without a cluster, which notifies nobody. `config` is that of a sink that sends to it. */
export const startAlertmanager = Effect.fnUntraced(function* (options: { readonly port?: number } = {}) {
  const program = programPath("alertmanager")
  const folder = yield* temporaryFolder
  const port = options.port ?? (yield* Effect.promise(freePort))
  const url = `http://127.0.0.1:${port}`
  yield* writeFiles(folder, { "config.yml": { route: { receiver: "nobody" }, receivers: [{ name: "nobody" }] } })
  const server = yield* launchProgram(
    [
      program,
      "--config.file=config.yml",
      "--storage.path=data",
      `--web.listen-address=127.0.0.1:${port}`,
      "--cluster.listen-address=",
    ],
    { cwd: folder, env: {} },
  )
  yield* server.waitUntil("Alertmanager listens", () => server.output.stderr.includes("Listening on"))
  const list = (query: string) =>
    Effect.promise(
      async () => (await (await fetch(`${url}/api/v2/alerts${query}`)).json()) as ReadonlyArray<ListedAlert>,
    )
  return {
    server,
    port,
    url,
    /** The alerts that have not ended. */
    open: list(""),
    find: (key: string) => list(`?filter=alert_id="${key}"`),
    config: { urls: [url] },
  }
})
